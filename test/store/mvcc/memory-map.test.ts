/** The sorted maps, compared with a plain one. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createRandom, nextInteger, type Random } from '../../../src/raft/index.ts';
import { MemoryMap } from '../../../src/store/mvcc/memory-map.ts';
import type { KeyRange, OrderedMap, View } from '../../../src/store/mvcc/ordered-map.ts';
import { changesBetween } from '../../../src/store/mvcc/tree-changes.ts';

const someKey = (random: Random, most: number): string => {
  const number = nextInteger(random, 0, most);
  return String.fromCharCode(number >>> 8, number & 255).slice(nextInteger(random, 0, 2));
};

function someRange(random: Random, most: number): KeyRange {
  const to = nextInteger(random, 0, 5) === 0 ? null : someKey(random, most);
  return { from: someKey(random, most), to };
}

const changeList = (...trees: Parameters<typeof changesBetween<number>>) =>
  [...changesBetween(...trees)].flatMap(({ keys, values }) =>
    keys.map((key, at) => [key, values[at]] as const),
  );

function plainRead(map: ReadonlyMap<string, number>, { from, to }: KeyRange) {
  const keys = [...map.keys()].filter((key) => key >= from && (to === null || key < to)).sort();
  return keys.map((key) => [key, map.get(key)]);
}

function assertSame(view: View<number>, plain: ReadonlyMap<string, number>, range: KeyRange): void {
  const all = plainRead(plain, range);
  assert.deepEqual(view.read(range, 1e9), all);
  assert.deepEqual(view.read(range, 3), all.slice(0, 3));
  assert.deepEqual(view.read(range, 3, true), all.slice(-3).reverse());
  assert.equal(view.count(range), all.length);
}

function compareWithPlain(create: () => OrderedMap<number>): void {
  for (const most of [20, 5000]) {
    const random = createRandom(most);
    const map = create();
    const plain = new Map<string, number>();
    const views: { view: View<number>; plainThen: Map<string, number> }[] = [];
    for (let step = 0; step < 20_000; step++) {
      const key = someKey(random, most);
      // It grows, shrinks to nothing, and grows again.
      const isDeletion = nextInteger(random, 0, 10) < (step % 10_000 < 6000 ? 3 : 9);
      const value = isDeletion ? undefined : step;
      // A write takes a quicker path after a lookup of its key.
      if (step % 2 === 0) assert.equal(map.get(key), plain.get(key));
      map.write([[key, value]]);
      if (value === undefined) plain.delete(key);
      else plain.set(key, value);
      assert.equal(map.get(key), value);
      if (step % 997 === 0) views.push({ view: map.view(), plainThen: new Map(plain) });
      if (step % 199 === 0) assertSame(map, plain, someRange(random, most));
    }
    assertSame(map, plain, { from: '', to: null });
    for (const { view, plainThen } of views) {
      assertSame(view, plainThen, { from: '', to: null });
      assertSame(view, plainThen, someRange(random, most));
      for (const [key, value] of plainThen) assert.equal(view.get?.(key), value);
    }
  }
}

test('a tree has what a plain map has, and a view what was there', () =>
  compareWithPlain(() => new MemoryMap<number>()));

test('each kind of reader finds new keys in their place', () => {
  const random = createRandom(2);
  const map = new MemoryMap<number>();
  const plain = new Map<string, number>();
  let [tree, plainThen, view] = [map.share(), new Map(plain), map.view()];
  const readers = [
    () => assertSame(map, plain, someRange(random, 20_000)),
    () => assertSame(view, plainThen, { from: '', to: null }),
    () => {
      const range = someRange(random, 20_000);
      assert.equal(map.count(range), plainRead(plain, range).length);
    },
    () => {
      for (const [key, value] of plain) assert.equal(map.get(key), value);
    },
    () => {
      for (const key of [...plain.keys()].slice(0, 20)) map.set(key, plain.get(key) as number);
    },
    // A leaf shrinks, and is merged with an unread one: the first with the next, others with the one before.
    ...[0, 100].map((first) => () => {
      for (const key of [...plain.keys()].sort().slice(first, first + 150)) {
        map.delete(key);
        plain.delete(key);
      }
    }),
    () => {
      const changed = new Map(plainThen);
      for (const [key, value] of changeList(tree, map.share())) {
        if (value === undefined) changed.delete(key);
        else changed.set(key, value);
      }
      assert.deepEqual(changed, plain);
    },
    () => {
      [tree, plainThen, view] = [map.share(), new Map(plain), map.view()];
    },
  ];
  for (let round = 0; round < 150; round++) {
    for (let left = nextInteger(random, 0, 150); left > 0; left--) {
      const key = someKey(random, 20_000);
      if (plain.has(key)) continue;
      map.set(key, round);
      plain.set(key, round);
    }
    readers[nextInteger(random, 0, readers.length)]?.();
  }
  assertSame(map, plain, { from: '', to: null });
});

test('keys in ascending order fill the nodes', () => {
  const map = new MemoryMap<number>();
  for (let number = 0; number < 100_000; number++) {
    map.write([[String(number).padStart(8, '0'), number]]);
  }
  assert.equal(map.count({ from: '00001000', to: '00002000' }), 1000);
  assert.deepEqual(map.read({ from: '00099999', to: null }, 5), [['00099999', 99_999]]);
});

test('a map that begins with the tree of another one keeps the order', () => {
  const first = new MemoryMap<number>();
  for (let at = 100; at < 300; at++) first.set(`k${at}`, at);
  const second = new MemoryMap<number>(first.share());
  for (const key of ['', 'k150x', 'k299', 'l']) second.set(key, 0);
  const keys = second.read({ from: '', to: null }, 1e9).map(([key]) => key);
  assert.deepEqual(keys, [...new Set(keys)].sort());
  assert.equal(keys.length, 203);
});

test('the changes between two trees are those between two plain maps', () => {
  const random = createRandom(1);
  const map = new MemoryMap<number>();
  const plain = new Map<string, number>();
  for (let round = 0; round < 40; round++) {
    const [before, plainBefore] = [map.share(), new Map(plain)];
    for (let left = [0, 1, 30, 3000][round % 4] as number; left > 0; left--) {
      const [key, value] = [someKey(random, 20_000), nextInteger(random, 0, 3)];
      map.set(key, value);
      plain.set(key, value);
    }
    const range = round === 30 ? { from: '', to: null } : someRange(random, 20_000);
    for (const [key] of map.read(range, round % 10 === 0 ? 1e9 : round % 3)) {
      map.delete(key);
      plain.delete(key);
    }
    const expected = [...new Set([...plainBefore.keys(), ...plain.keys()])]
      .filter((key) => plainBefore.get(key) !== plain.get(key))
      .sort()
      .map((key) => [key, plain.get(key)]);
    assert.deepEqual(changeList(before, map.share()), expected, `round ${round}`);
  }
});

test('a comparison skips the nodes that two trees share', () => {
  const map = new MemoryMap<number>();
  for (let at = 0; at < 20_000; at++) map.set(`k${at}`, at);
  const before = map.share();
  map.set('k5000x', 0);
  let compared = 0;
  const changes = changeList(before, map.share(), () => ++compared > 0);
  assert.deepEqual(changes, [['k5000x', 0]]);
  assert.ok(compared <= 128, `${compared} entries`);
});
