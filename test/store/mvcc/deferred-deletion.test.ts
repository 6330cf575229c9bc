import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createRandom, nextInteger } from '../../../src/raft/index.ts';
import { readHistory } from '../../../src/store/mvcc/history.ts';
import { Keyspace } from '../../../src/store/mvcc/keyspace.ts';
import {
  type Entries,
  everything,
  type KeyRange,
  restOf,
  type View,
} from '../../../src/store/mvcc/ordered-map.ts';
import { readRange } from '../../../src/store/mvcc/ranges.ts';
import { atOnce } from '../../../src/store/mvcc/steps.ts';
import { oldRange, sortable } from '../../../src/store/mvcc/versions.ts';
import { putOf, rangeOf } from './requests.ts';

const keys = ['\0', 'a', 'a\0', 'a\0\0', 'a\0\xff', 'aa', 'b', 'b\xff', 'c', 'd', '\xff'];

/** All entries of a range, read in parts. */
function paged(view: View<unknown>, range: KeyRange, limit: number): unknown[] {
  const all: unknown[] = [];
  for (let rest: KeyRange | null = range; rest !== null; ) {
    const found = view.read(rest, limit) as Entries<unknown>;
    assert.ok(found.length <= limit);
    all.push(...found);
    rest = restOf(rest, found, limit);
  }
  return all;
}

function drawRange(draw: (below: number) => number): KeyRange {
  const from = draw(keys.length);
  return { from: keys[from] as string, to: keys[from + 1 + draw(keys.length)] ?? null };
}

/** Two keyspaces with the same history. The first has deferred the deletion at its end. */
function drawPair(draw: (below: number) => number): [Keyspace, Keyspace] {
  const [keyspace, direct] = [new Keyspace(), new Keyspace()];
  const rest = drawRange(draw);
  for (const key of [rest.from, ...Array.from({ length: 25 }, () => keys[draw(keys.length)])]) {
    const put = putOf(key as string, 'v'.repeat(draw(2000)));
    for (const each of [keyspace, direct]) {
      each.usesNewForms = true;
      each.put(put);
    }
  }
  atOnce(direct.deleteInSteps({ key: rest.from, rangeEnd: rest.to ?? '\0', prevKv: false }));
  keyspace.restore(direct.revision, 0);
  keyspace.deferred = { revision: direct.revision, rest };
  return [keyspace, direct];
}

test('a compaction during a deferred deletion leaves what it leaves after a direct one', () => {
  for (let seed = 1; seed <= 60; seed++) {
    const random = createRandom(seed);
    const draw = (below: number): number => nextInteger(random, 0, below);
    const [keyspace, direct] = drawPair(draw);
    atOnce(keyspace.deleteDeferredInSteps(1));
    const revision = direct.revision + 1 - draw(4);
    for (const each of [keyspace, direct]) {
      if (revision > each.revision) each.restore(revision, 0);
      each.compact(revision);
    }
    const all = rangeOf('\0', '\0', { revision });
    while (atOnce(keyspace.collectInSteps(1 + draw(3))))
      assert.deepEqual(atOnce(readRange(keyspace.view(), all)), direct.range(all), `seed ${seed}`);
    while (atOnce(direct.collectInSteps()));
    const [found, expected] = [keyspace, direct].map(({ bytes, versions }) => [
      bytes,
      ...[versions.live, versions.old, versions.values].map((map) => map.read(everything, 1000)),
      versions.changes.read(everything, 1000).map(([, change]) => change),
    ]);
    assert.deepEqual(found, expected, `seed ${seed}`);
  }
});

test('garbage collection goes on when a command has finished the deletion meanwhile', () => {
  const [keyspace, direct] = drawPair(() => 0);
  for (const each of [keyspace, direct]) each.compact(each.revision);
  while (atOnce(direct.collectInSteps()));
  const finish = (): void => {
    while (atOnce(keyspace.deleteDeferredInSteps()));
  };
  atOnce(keyspace.collectInSteps());
  const steps = keyspace.collectInSteps();
  let step = steps.next();
  for (finish(); !step.done; ) step = steps.next(step.value);
  assert.equal(step.value, true);
  while (atOnce(keyspace.collectInSteps()));
  assert.equal(keyspace.bytes, direct.bytes);
});

test('at each step of a deferred deletion, views show the maps as they are at its end', () => {
  for (let seed = 1; seed <= 60; seed++) {
    const random = createRandom(seed);
    const draw = (below: number): number => nextInteger(random, 0, below);
    const [keyspace, direct] = drawPair(draw);
    const { revision } = direct;
    const states = [keyspace.historyView()];
    while (atOnce(keyspace.deleteDeferredInSteps(1 + draw(3)))) states.push(keyspace.historyView());
    assert.equal(keyspace.bytes, direct.bytes);
    for (const state of states) {
      assert.deepEqual(atOnce(readHistory(state, 1)), atOnce(readHistory(direct.history, 1)));
      const ranges = {
        live: drawRange(draw),
        old: oldRange(drawRange(draw)),
        changes: { from: sortable(revision - draw(3)), to: null },
      };
      for (const name of ['live', 'old', 'changes'] as const) {
        const [view, end] = [state[name], keyspace.versions[name]];
        for (const range of [ranges[name], everything]) {
          const limit = 1 + draw(4);
          assert.deepEqual(paged(view, range, limit), end.read(range, 1000), `${name}, ${seed}`);
          const last = view.read(range, limit, true) as Entries<unknown>;
          assert.deepEqual([...last], end.read(range, limit, true));
          assert.equal(view.count(range), end.count(range));
        }
      }
    }
  }
});
