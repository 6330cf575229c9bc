/** Tests the database size, to which the storage quota applies. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Keyspace } from '../../../src/store/mvcc/keyspace.ts';
import { runSync } from '../../../src/store/mvcc/steps.ts';
import { keyspaceInMemory } from './in-memory.ts';
import { operationOf, putOf, txnOf } from './requests.ts';

const all = { key: '\0', rangeEnd: '\0', prevKv: false };

function compact(keyspace: Keyspace): void {
  keyspace.compact(keyspace.revision);
  assert.ok(!keyspace.isSizeExact);
  while (runSync(keyspace.collect()));
  assert.ok(keyspace.isSizeExact);
}

test('a key-value pair uses less of the storage quota than it would in etcd', () => {
  const keyspace = keyspaceInMemory();
  runSync(keyspace.put(putOf('k'.repeat(45), 'v'.repeat(16))));
  assert.equal(keyspace.databaseBytes, 101);
});

test('a deletion does not increase the database size, and compacting it frees the deleted keys', () => {
  const keyspace = keyspaceInMemory();
  for (let at = 0; at < 10; at++) runSync(keyspace.put(putOf(`${at}`)));
  runSync(keyspace.delete(all));
  assert.equal(keyspace.databaseBytes, 410);
  compact(keyspace);
  assert.equal(keyspace.databaseBytes, 0);
});

test('a value put and deleted in one transaction counts once towards the database size until it is compacted', () => {
  const keyspace = keyspaceInMemory();
  const put = operationOf({ requestPut: putOf('z', 'v'.repeat(1000)) });
  const request = txnOf({ success: [put, operationOf({ requestDeleteRange: all })] });
  runSync(keyspace.transact(request));
  assert.equal(keyspace.databaseBytes, 1041);
  assert.ok(keyspace.bytes > 1000, 'the deleted value still uses memory');
  compact(keyspace);
  assert.equal(keyspace.databaseBytes, 0);
  runSync(keyspace.put(putOf('a')));
  compact(keyspace);
  assert.equal(keyspace.databaseBytes, 41);
  assert.ok(keyspace.bytes < 1000);
});
