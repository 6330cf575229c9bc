/** Tests that the store test stops when members report different key hashes for the same revision. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { realClock } from '../../../src/replica/index.ts';
import { HashChecker } from './hash-checker.ts';
import { resolvesInTime } from './sleep.ts';

/** Each member has the hash of its newest revision, and of one earlier revision. */
const members = [
  { newest: 7, hashes: { 7: 'seven', 6: 'six' } },
  { newest: 6, hashes: { 6: 'other' } },
] as const;

test('the store test detects different hashes at one revision, even if a member lags', async (t) => {
  const endpoints: string[] = [];
  for (const { newest, hashes } of members) {
    const server = createServer(async (request, response) => {
      const parts: Buffer[] = [];
      for await (const part of request) parts.push(part);
      const { revision = '0' } = JSON.parse(Buffer.concat(parts).toString());
      const hash = (hashes as { readonly [revision: string]: string })[revision];
      const isHash = request.url === '/v3/maintenance/hashkv';
      response.statusCode = isHash && hash === undefined ? 400 : 200;
      response.end(JSON.stringify({ header: { revision: newest }, hash, compact_revision: '-1' }));
    }).listen(0, '127.0.0.1');
    t.after(() => server.close());
    await once(server, 'listening');
    endpoints.push(`127.0.0.1:${(server.address() as AddressInfo).port}`);
  }
  const checker = new HashChecker({ names: ['n1', 'n2'], endpoints, clock: realClock });
  t.after(() => checker.close());
  await checker.violationDetected;
  assert.match(checker.violations.join(), /different keys at revision 6: n1 .* six, n2 .* other/);
  // Once a divergence is detected, waits use the short timeout.
  const clock = {
    ...realClock,
    after: (_: number, action: () => void) => realClock.after(0, action),
  };
  assert.equal(
    await resolvesInTime(clock, new Promise(() => {}), checker.violationDetected),
    false,
  );
});
