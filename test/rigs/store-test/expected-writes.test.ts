/** Tests the store test's final checks for lost writes, keys from another cluster, and a changed cluster ID. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkClusterIds, checkKeys, ExpectedWrites } from './expected-writes.ts';

const mapOf = <Value>(values: { readonly [key: string]: Value }) => new Map(Object.entries(values));
const acknowledged = mapOf({ 'kept/0': 2, 'kept/1': 3 });
const check = (keys: { readonly [key: string]: number }): string[] =>
  checkKeys('n1', mapOf(keys), acknowledged, ['stranger/']);

test('the final key check allows writes that were not acknowledged', () => {
  assert.deepEqual(check({ 'kept/0': 2, 'kept/1': 3, 'kept/2': 4 }), []);
});

test('the final key check reports an acknowledged write that is missing or has another revision', () => {
  assert.deepEqual(check({ 'kept/1': 2 }), [
    'n1 has lost an acknowledged write: kept/0 of revision 2, and 1 more',
  ]);
});

test('the final key check requires only the writes that were acknowledged before its read', async (t) => {
  const writes = new ExpectedWrites({ names: ['n1'], endpoints: ['n1'] }, 'own');
  let revision = 1;
  t.mock.method(globalThis, 'fetch', async (url: string) => {
    if (url.endsWith('kv/range')) await writes.write('n1');
    return Response.json({ header: { revision: ++revision, cluster_id: '11' } });
  });
  await writes.write('n1');
  assert.deepEqual(await writes.check(), [
    'n1 has lost an acknowledged write: kept/0 of revision 2',
  ]);
});

test('the final key check reports a key that was written to a different cluster', () => {
  assert.deepEqual(check({ 'kept/0': 2, 'kept/1': 3, 'stranger/7': 4 }), [
    'n1 has a key of the other cluster: stranger/7',
  ]);
});

test('the final key check reports a write that took effect despite NOSPACE', () => {
  const keys = mapOf({ 'kept/0': 2, 'kept/1': 3, 'kept/2': 4 });
  assert.deepEqual(checkKeys('n1', keys, acknowledged, [], new Set(['kept/2', 'kept/3'])), [
    'n1 has applied a write that was refused with NOSPACE: kept/2',
  ]);
});

test('the store test reports a cluster ID that changes', () => {
  assert.deepEqual(checkClusterIds(mapOf({ 11: 'n1' })), []);
  assert.deepEqual(checkClusterIds(mapOf({ 11: 'n1', 22: 'n3' })), [
    'cluster_id has changed: n1 reported 11, then n3 reported 22',
  ]);
});
