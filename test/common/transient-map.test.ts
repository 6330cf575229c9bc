/** Tests `TransientMap`, a map for short-lived entries. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { TransientMap } from '../../src/common/transient-map.ts';
import { createRandom, nextInteger } from '../../src/raft/index.ts';

test('a TransientMap has the same entries as a Map, in the same order', () => {
  const random = createRandom(1);
  const map = new TransientMap<number, number>();
  const plain = new Map<number, number>();
  for (let step = 0; step < 50_000; step++) {
    const key = nextInteger(random, 0, 100);
    if (nextInteger(random, 0, 2) === 0) {
      map.set(key, step);
      plain.set(key, step);
    } else assert.equal(map.delete(key), plain.delete(key));
    assert.equal(map.get(key), plain.get(key));
    assert.equal(map.has(key), plain.has(key));
    assert.equal(map.size, plain.size);
    if (step % 100 === 0) assert.deepEqual([...map], [...plain]);
  }
  assert.deepEqual([...map.keys()], [...plain.keys()]);
  assert.deepEqual([...map.values()], [...plain.values()]);
  map.clear();
  assert.equal(map.size, 0);
});

test('deleted TransientMap entries are freed without a full garbage collection', () => {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as (options?: { type: 'minor' }) => void;
  const map = new TransientMap<number, number[]>();
  map.set(0, []);
  collect();
  const bytes = (): number => getHeapStatistics().used_heap_size;
  const before = bytes();
  for (let key = 1; key <= 50_000; key++) {
    map.set(key, new Array(100).fill(key));
    map.delete(key - 50);
    if (key % 1000 === 0) collect({ type: 'minor' });
  }
  collect({ type: 'minor' });
  // The deleted entries total 40 MB, of which a plain Map would retain half.
  assert.ok(bytes() - before < 5e6, `the heap grew by ${bytes() - before} bytes`);
});
