import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readRange } from '../../../src/store/mvcc/ranges.ts';
import { runSync } from '../../../src/store/mvcc/steps.ts';
import { defaultThresholds } from '../../../src/store/tuning/thresholds.ts';
import { keyspaceInMemory } from './in-memory.ts';
import { putOf, rangeOf } from './requests.ts';

test('a historical read of a deleted range scans the tombstones once, rather than once per batch', (t) => {
  const keyspace = keyspaceInMemory({ ...defaultThresholds, firstPairs: 4, stepPairs: 4 });
  const keys = ['a', ...Array.from({ length: 50 }, (_, at) => `k${100 + at}`), 'z'];
  for (const key of keys) runSync(keyspace.put(putOf(key)));
  const { revision } = keyspace;
  runSync(keyspace.delete({ key: 'k', rangeEnd: 'l', prevKv: false }));
  const view = keyspace.view();
  const read = t.mock.method(view.live, 'read');

  const { kvs } = runSync(readRange(view, rangeOf('a', '\0', { revision })));

  assert.deepEqual(
    kvs.map(({ key }) => key),
    keys,
  );
  assert.equal(read.mock.callCount(), 1);
});
