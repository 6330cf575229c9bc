/** The memory limit for leases. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runSync } from '../../../../src/store/mvcc/steps.ts';
import { leaseMemoryCheck } from '../../../../src/store/server/leases/lease-memory.ts';
import { keyspaceInMemory } from '../../mvcc/in-memory.ts';
import { putOf } from '../../mvcc/requests.ts';

test('new leases and leased keys are rejected above the memory limit, until some leases end', () => {
  const keyspace = keyspaceInMemory();
  const problemKeys: string[] = [];
  const check = leaseMemoryCheck(() => keyspace.leases, 2000, {
    note: (key) => problemKeys.push(key),
  });
  const put = (key: string, lease: bigint): unknown =>
    runSync(keyspace.put({ ...putOf(key, ''), lease }));
  for (const id of [1n, 2n]) keyspace.leases.grant(id, 60);
  for (const lease of [1n, 1n, 2n, 1n]) put('a'.repeat(600), lease);
  check();
  put('b'.repeat(600), 2n);
  assert.throws(check, { code: 8, message: /too many leases/ });
  assert.deepEqual(problemKeys, ['leases']);
  runSync(keyspace.revoke(1n));
  check();
  runSync(keyspace.revoke(2n));
  assert.equal(keyspace.leases.bytes, 0);
});
