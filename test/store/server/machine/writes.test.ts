import assert from 'node:assert/strict';
import { test } from 'node:test';
import { txnRequest } from '../../../../src/store/api/kv.ts';
import { receivedTxn } from '../../../../src/store/server/machine/writes.ts';
import { compareOf, operationOf, putOf, txnOf } from '../../mvcc/requests.ts';

test('decoding a transaction does not copy its values, even in nested transactions', () => {
  const requestTxn = txnOf({ failure: [operationOf({ requestPut: putOf('b', 'inner') })] });
  const success = [operationOf({ requestPut: putOf('a') }), operationOf({ requestTxn })];
  const bytes = txnRequest.encode(txnOf({ compare: [compareOf('a', {})], success }) as never);
  const received = receivedTxn.decode(bytes);
  assert.deepEqual(receivedTxn.encode(received), bytes);
  bytes.write('INNER', bytes.indexOf('inner'));
  const [empty, nested] = received.success;
  assert.equal(empty?.requestPut?.value.length, 0);
  assert.deepEqual(nested?.requestTxn?.failure[0]?.requestPut?.value, Buffer.from('INNER'));
});
