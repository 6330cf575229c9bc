/** Compares `MemoryMap` with a built-in `Map` as the reference model. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createRandom, nextInteger, type Random } from '../../../src/raft/index.ts';
import { MemoryMap } from '../../../src/store/mvcc/memory-map.ts';
import type { KeyRange, View } from '../../../src/store/mvcc/ordered-map.ts';

const randomKey = (random: Random, max: number): string => {
  const number = nextInteger(random, 0, max);
  return String.fromCharCode(number >>> 8, number & 255).slice(nextInteger(random, 0, 2));
};

function randomRange(random: Random, max: number): KeyRange {
  const to = nextInteger(random, 0, 5) === 0 ? null : randomKey(random, max);
  return { from: randomKey(random, max), to };
}

function readModel(map: ReadonlyMap<string, number>, { from, to }: KeyRange) {
  const keys = [...map.keys()].filter((key) => key >= from && (to === null || key < to)).sort();
  return keys.map((key) => [key, map.get(key)]);
}

function assertSame(view: View<number>, model: ReadonlyMap<string, number>, range: KeyRange): void {
  const all = readModel(model, range);
  assert.deepEqual(view.read(range, 1e9), all);
  assert.deepEqual(view.read(range, 3), all.slice(0, 3));
  assert.deepEqual(view.read(range, 3, true), all.slice(-3).reverse());
  assert.equal(view.count(range), all.length);
}

test('MemoryMap behaves like a plain map, and its views are unaffected by later writes', () => {
  for (const max of [20, 5000]) {
    const random = createRandom(max);
    const map = new MemoryMap<number>();
    const model = new Map<string, number>();
    const views: { view: View<number>; modelCopy: Map<string, number> }[] = [];
    for (let step = 0; step < 20_000; step++) {
      const key = randomKey(random, max);
      // The map grows, shrinks to nothing, and grows again.
      const isDeletion = nextInteger(random, 0, 10) < (step % 10_000 < 6000 ? 3 : 9);
      const value = isDeletion ? undefined : step;
      for (const each of [map, model]) {
        if (value === undefined) each.delete(key);
        else each.set(key, value);
      }
      assert.equal(map.get(key), value);
      if (step % 997 === 0) views.push({ view: map.view(), modelCopy: new Map(model) });
      if (step % 199 === 0) assertSame(map, model, randomRange(random, max));
    }
    assertSame(map, model, { from: '', to: null });
    for (const { view, modelCopy } of views) {
      assertSame(view, modelCopy, { from: '', to: null });
      assertSame(view, modelCopy, randomRange(random, max));
      for (const [key, value] of modelCopy) assert.equal(view.get(key), value);
    }
  }
});

test('MemoryMap counts and reads ranges after 100,000 ascending inserts', () => {
  const map = new MemoryMap<number>();
  for (let number = 0; number < 100_000; number++) {
    map.set(String(number).padStart(8, '0'), number);
  }
  assert.equal(map.count({ from: '00001000', to: '00002000' }), 1000);
  assert.deepEqual(map.read({ from: '00099999', to: null }, 5), [['00099999', 99_999]]);
});
