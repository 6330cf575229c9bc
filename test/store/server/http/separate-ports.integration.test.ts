import assert from 'node:assert/strict';
import { connect } from '../../../../src/store/client/index.ts';
import { freePort } from '../../../support/free-ports.ts';
import { hangMs } from '../../../support/process.ts';
import { testWithBothStores } from '../../client/stores.ts';

const hasHttp = (url: string): Promise<boolean> =>
  fetch(`${url}/metrics`).then(
    ({ ok }) => ok,
    () => false,
  );

testWithBothStores('--listen-client-http-urls separates HTTP from gRPC', async (start) => {
  const httpUrl = `http://127.0.0.1:${await freePort()}`;
  const grpcUrl = await start({ flags: [`--listen-client-http-urls=${httpUrl}`] });
  using client = connect({ endpoints: [grpcUrl], timeoutMs: hangMs });
  await client.put('key', 'value');
  const range = await fetch(`${httpUrl}/v3/kv/range`, { method: 'POST', body: '{"key":"a2V5"}' });
  assert.match(await range.text(), /"value":"dmFsdWU="/);
  assert.deepEqual([await hasHttp(httpUrl), await hasHttp(grpcUrl)], [true, false]);
  using misdirected = connect({ endpoints: [httpUrl], timeoutMs: 1000 });
  await assert.rejects(misdirected.get('key'));
});
