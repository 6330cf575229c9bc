/** Tests the incremental sort, which periodically yields to other work. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createRandom, nextInteger } from '../../../src/raft/index.ts';
import { readRange } from '../../../src/store/mvcc/ranges.ts';
import { sortTargets } from '../../../src/store/mvcc/requests.ts';
import { sortSteps } from '../../../src/store/mvcc/sorting.ts';
import { runSync } from '../../../src/store/mvcc/steps.ts';
import { keyspaceInMemory } from './in-memory.ts';
import { putOf, rangeOf } from './requests.ts';

test('sortSteps matches Array.sort, and is stable', () => {
  const random = createRandom(1);
  for (const length of [0, 1, 2000, 2001, 11_000]) {
    const items = Array.from({ length }, (_, at) => ({ at, size: nextInteger(random, 0, 100) }));
    const compare = (one: { size: number }, other: { size: number }) => other.size - one.size;
    assert.deepEqual(runSync(sortSteps(items, 2000, compare)), items.toSorted(compare));
    const strings = items.map(({ at, size }) => `${size}/${at}`);
    assert.deepEqual(runSync(sortSteps(strings, 2000)), strings.toSorted());
  }
});

test('sorting a large key range periodically yields to other work', () => {
  const keyspace = keyspaceInMemory();
  const keys = Array.from({ length: 10_000 }, (_, at) => String(at).padStart(4, '0'));
  for (const key of keys) runSync(keyspace.put(putOf(key, 'v')));
  const countSteps = (sortTarget: number): number => {
    const request = rangeOf('0', ':', { sortOrder: 2, sortTarget });
    const steps = readRange(keyspace.view(), request);
    let step = steps.next();
    let count = 0;
    for (; !step.done; count++) step = steps.next(step.value);
    const found = step.value.kvs.map(({ key }) => key);
    assert.deepEqual(found, sortTarget === sortTargets.version ? keys : keys.toReversed());
    return count;
  };
  assert.ok(countSteps(sortTargets.mod) > countSteps(sortTargets.key));
  assert.ok(countSteps(sortTargets.version) > countSteps(sortTargets.key));
});
