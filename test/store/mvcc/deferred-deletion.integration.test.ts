import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createRandom, nextInteger } from '../../../src/raft/index.ts';
import { viewsAfter } from '../../../src/store/mvcc/deferred-views.ts';
import { readHistory } from '../../../src/store/mvcc/history.ts';
import type { Keyspace } from '../../../src/store/mvcc/keyspace.ts';
import {
  type Entries,
  everything,
  type KeyRange,
  oneKey,
  restOf,
  type View,
} from '../../../src/store/mvcc/ordered-map.ts';
import { readRange } from '../../../src/store/mvcc/ranges.ts';
import { runSync, stepByStep } from '../../../src/store/mvcc/steps.ts';
import {
  type ChangeRecord,
  oldRange,
  sortable,
  type Version,
} from '../../../src/store/mvcc/versions.ts';
import { defaultThresholds } from '../../../src/store/tuning/thresholds.ts';
import { keyspaceInMemory } from './in-memory.ts';
import { countIn, operationOf, putOf, rangeIn, rangeOf, txnOf } from './requests.ts';

const keys = ['\0', 'a', 'a\0', 'a\0\0', 'a\0\xff', 'aa', 'b', 'b\xff', 'c', 'd', '\xff'];

/** All entries of a range, read in parts. */
function readInPages(view: View<unknown>, range: KeyRange, limit: number): unknown[] {
  const all: unknown[] = [];
  for (let rest: KeyRange | null = range; rest !== null;) {
    const found = view.read(rest, limit, false, defaultThresholds.stepBytes) as Entries<unknown>;
    assert.ok(found.length <= limit);
    all.push(...found);
    rest = restOf(rest, found, limit);
  }
  return all;
}

/** Drops the map keys, because deferred and immediate deletions number their changes differently. */
const valuesOf = (entries: readonly unknown[]): unknown[] =>
  (entries as Entries<Version | ChangeRecord>).map(([, value]) =>
    'replaced' in value ? [value.key, value.replaced, value.isDeletion, value.hidden] : value,
  );

function randomRange(randomBelow: (below: number) => number): KeyRange {
  const from = randomBelow(keys.length);
  return { from: keys[from] as string, to: keys[from + 1 + randomBelow(keys.length)] ?? null };
}

/** Builds two keyspaces with the same random history. The final deletions are deferred only in the first keyspace. */
function randomKeyspacePair(randomBelow: (below: number) => number): [Keyspace, Keyspace] {
  const [keyspace, immediate] = [keyspaceInMemory(), keyspaceInMemory()];
  const rest = randomRange(randomBelow);
  for (const key of [
    rest.from,
    ...Array.from({ length: 25 }, () => keys[randomBelow(keys.length)]),
  ]) {
    const put = putOf(key as string, 'v'.repeat(randomBelow(2000)));
    for (const each of [keyspace, immediate]) runSync(each.put(put));
  }
  for (const range of [
    rest,
    randomRange(randomBelow),
    randomRange(randomBelow),
    randomRange(randomBelow),
  ]) {
    if (keyspace.deferred.overlaps(range) || countIn(immediate, 'live', range) === 0) continue;
    runSync(immediate.delete({ key: range.from, rangeEnd: range.to ?? '\0', prevKv: false }));
    keyspace.restore(immediate.revision, 0);
    keyspace.deferred.add({ revision: immediate.revision, position: 0 }, range);
  }
  return [keyspace, immediate];
}

/** Applies the same few random puts and deletions to both keyspaces. */
function writeSome(
  randomBelow: (below: number) => number,
  keyspace: Keyspace,
  immediate: Keyspace,
): void {
  for (let remaining = randomBelow(4); remaining > 0; remaining--) {
    const key = keys[randomBelow(keys.length)] as string;
    const put =
      randomBelow(4) > 0 ? putOf(key, 'w'.repeat(randomBelow(2000)), { prevKv: true }) : null;
    const [found, expected] = [keyspace, immediate].map((each) =>
      put ? runSync(each.put(put)) : runSync(each.delete({ key, rangeEnd: '', prevKv: true })),
    );
    assert.deepEqual(found, expected);
  }
}

test('compacting during a deferred deletion gives the same state as compacting after an immediate one', () => {
  for (let seed = 1; seed <= 60; seed++) {
    const random = createRandom(seed);
    const randomBelow = (below: number): number => nextInteger(random, 0, below);
    const [keyspace, immediate] = randomKeyspacePair(randomBelow);
    runSync(keyspace.deferred.execute(1));
    writeSome(randomBelow, keyspace, immediate);
    const revision = immediate.revision - randomBelow(4);
    for (const each of [keyspace, immediate]) each.compact(revision);
    const all = rangeOf('\0', '\0', { revision });
    while (runSync(keyspace.collect(1 + randomBelow(3)))) {
      if (randomBelow(3) === 0) writeSome(randomBelow, keyspace, immediate);
      assert.deepEqual(
        runSync(readRange(keyspace.view(), all)),
        rangeIn(immediate, all),
        `seed ${seed}`,
      );
    }
    while (runSync(immediate.collect()));
    const [found, expected] = [keyspace, immediate].map(({ bytes, versions }) => {
      const { live, old, values, changes } = versions.view();
      const maps = [live, old, values].map((map) => map.read(everything, 1000));
      return [bytes, maps, valuesOf(changes.read(everything, 1000) as Entries<unknown>)];
    });
    assert.deepEqual(found, expected, `seed ${seed}`);
  }
});

test('garbage collection continues when a command completes the deferred deletion concurrently', () => {
  const [keyspace, immediate] = randomKeyspacePair(() => 0);
  for (const each of [keyspace, immediate]) each.compact(each.revision);
  while (runSync(immediate.collect()));
  const finish = (): void => {
    while (runSync(keyspace.deferred.execute()));
  };
  runSync(keyspace.collect());
  const steps = keyspace.collect();
  let step = steps.next();
  for (finish(); !step.done;) step = steps.next(step.value);
  assert.equal(step.value, true);
  while (runSync(keyspace.collect()));
  assert.equal(keyspace.bytes, immediate.bytes);
});

test('concurrent steps of a deferred deletion remove each key once, and keep a key that was put again', () => {
  const [keyspace, immediate] = randomKeyspacePair(() => 0);
  const waiting = keyspace.deferred.execute();
  const { value } = waiting.next();
  for (const each of [keyspace, immediate]) runSync(each.put(putOf('\0', 'again')));
  assert.equal(waiting.next(value).done, true);
  assert.deepEqual(rangeIn(keyspace, rangeOf('\0')), rangeIn(immediate, rangeOf('\0')));
  assert.equal(keyspace.bytes, immediate.bytes);
});

test('if a deferred deletion step fails to write, a concurrent step removes its keys', (t) => {
  const [keyspace, immediate] = randomKeyspacePair(() => 0);
  const waiting = keyspace.deferred.prepareForPut('\0');
  const { value } = waiting.next();
  t.mock.method(keyspace.versions.live, 'delete', () => assert.fail('ENOSPC'), { times: 1 });
  assert.throws(() => runSync(keyspace.deferred.execute()), /ENOSPC/);
  waiting.next(value);
  assert.deepEqual(rangeIn(keyspace, rangeOf('\0')), rangeIn(immediate, rangeOf('\0')));
});

test('a deferred deletion stops once a snapshot has replaced the keyspace', () => {
  const [keyspace] = randomKeyspacePair(() => 0);
  const before = keyspace.deferred.remaining[0]?.rest;
  Object.assign(keyspace.versions, { hasEnded: true });
  assert.equal(runSync(keyspace.deferred.execute()), false);
  assert.deepEqual(keyspace.deferred.remaining[0]?.rest, before);
});

test('a deferred deletion releases its storage view if it is aborted between two steps', async (t) => {
  const [keyspace] = randomKeyspacePair(() => 0);
  const release = t.mock.fn();
  const view = { ...keyspace.versions.view(), release };
  t.mock.method(keyspace.versions, 'view', () => view);
  const failing = (): Promise<void> => Promise.reject(new Error('EIO'));
  await assert.rejects(stepByStep(keyspace.deferred.execute(), failing), /EIO/);
  assert.equal(release.mock.callCount(), 1);
});

test('compacted versions are garbage-collected while a later deferred deletion is running', () => {
  const [keyspace] = randomKeyspacePair(() => 0);
  keyspace.compact(keyspace.revision - 1);
  keyspace.deferred.add({ revision: keyspace.revision, position: 0 }, oneKey('z'));
  runSync(keyspace.collect());
  assert.ok(keyspace.collectedBytes > 0 && !keyspace.deferred.isEmpty);
});

test('a deferred range deletion spares keys that are written later, and throttles puts if there are too many', () => {
  // When disk space is low, puts are not throttled.
  const disk = { availableBytesFor: () => -1, fileBytes: 0 };
  const keyspace = keyspaceInMemory(defaultThresholds, disk);
  for (const key of ['a', 'y', 'z']) runSync(keyspace.put(putOf(key)));
  keyspace.restore(5, 0);
  const { deferred } = keyspace;
  deferred.add({ revision: 4, position: 0 }, oneKey('0'));
  deferred.add({ revision: 5, position: 0 }, { from: 'a', to: null });
  for (let at = 0; !deferred.isOverrun; at++) runSync(keyspace.put(putOf(`b${at}`.padEnd(4000))));
  const { changes } = keyspace.view();
  for (const isReverse of [false, true]) {
    const found = changes.read({ from: sortable(5), to: sortable(6) }, 3, isReverse);
    const names = (found as Entries<{ key: string }>).map(([, { key }]) => key);
    assert.equal(names.join(''), isReverse ? 'zya' : 'ayz');
  }
  const { live } = keyspace.view();
  assert.equal(readInPages(live, everything, 1000).length, countIn(keyspace, 'live') - 3);
  disk.availableBytesFor = () => 0;
  runSync(keyspace.put(putOf('b')));
  assert.deepEqual([deferred.isOverrun, deferred.remaining.length], [false, 2]);
});

for (const deferredDeletions of [0, 1])
  test(`on a nearly full disk, a write that reaches a limit of ${deferredDeletions} deferred deletions copies no more than was reserved`, () => {
    const availableBytesFor = (work: string): number => (work === 'merges' ? -1 : 1e6);
    const thresholds = { ...defaultThresholds, deferredDeletions };
    const keyspace = keyspaceInMemory(thresholds, { availableBytesFor, fileBytes: 0 });
    for (const key of ['a1', 'b1', 'c1']) runSync(keyspace.put(putOf(key)));
    const deleteFrom = (...prefixes: string[]): void => {
      const success = prefixes.map((key) =>
        operationOf({ requestDeleteRange: { key, rangeEnd: `${key}9`, prevKv: false } }),
      );
      runSync(keyspace.transact(txnOf({ success })));
    };
    assert.equal(keyspace.copyBytes, 0);
    deleteFrom('a', 'b');
    assert.equal(countIn(keyspace, 'old'), 0);
    // The limit applies to the next write, for which space is reserved.
    assert.equal(keyspace.copyBytes, Number.MAX_SAFE_INTEGER);
    deleteFrom('c');
    assert.deepEqual([keyspace.deferred.remaining.length, countIn(keyspace, 'old')], [2, 2]);
  });

test('many puts into a range whose deletion is deferred make the deletion start early', () => {
  const keyspace = keyspaceInMemory();
  for (let at = 100; at < 200; at++) runSync(keyspace.put(putOf(`a${at}`)));
  const { deferred, revision } = keyspace;
  keyspace.restore(revision + 1, 0);
  deferred.add({ revision: revision + 1, position: 0 }, { from: 'a', to: 'c' }, true);
  const after = (puts: number): unknown[] => {
    for (let at = 0; at < puts; at++) runSync(keyspace.put(putOf(`b${puts} ${at}`.padEnd(10_000))));
    runSync(keyspace.put(putOf('other')));
    return [deferred.isDue, countIn(keyspace, 'live', { from: 'a', to: 'b' })];
  };
  assert.deepEqual(after(10), [false, 100]);
  assert.deepEqual(after(100), [true, 100]);
  assert.deepEqual(after(306), [true, 100]);
  assert.deepEqual(after(2), [true, 80]);
});

test('paging through the history of a deleted and refilled range takes linear time', (t) => {
  const keyspace = keyspaceInMemory();
  const names = Array.from({ length: 500 }, (_, at) => `b${at}`);
  for (const key of names) runSync(keyspace.put(putOf(key)));
  const revision = keyspace.revision + 1;
  keyspace.restore(revision, 0);
  keyspace.deferred.add({ revision, position: 0 }, { from: 'a', to: null });
  for (const key of names) runSync(keyspace.put(putOf(key)));
  const stored = { ...keyspace.versions.view(), thresholds: defaultThresholds };
  const { mock } = t.mock.method(stored.live, 'read');
  const { old } = viewsAfter(keyspace.deferred.remaining, stored);
  // Each key has its first version, and a tombstone.
  assert.equal(readInPages(old, everything, 10).length, 2 * names.length);
  const entriesRead = mock.calls.flatMap(({ result }) => result as Entries<Version>).length;
  assert.ok(entriesRead <= 2 * names.length, `${entriesRead} entries were read`);
});

test('at every stage of a deferred deletion, reads return the same results as after an immediate deletion', () => {
  for (let seed = 1; seed <= 100; seed++) {
    const random = createRandom(seed);
    const randomBelow = (below: number): number => nextInteger(random, 0, below);
    const [keyspace, immediate] = randomKeyspacePair(randomBelow);
    const { revision } = immediate;
    const states = [];
    do {
      writeSome(randomBelow, keyspace, immediate);
      states.push([keyspace.view(), immediate.view()] as const);
    } while (runSync(keyspace.deferred.execute(1 + randomBelow(3))));
    assert.ok(keyspace.deferred.isEmpty);
    assert.equal(keyspace.bytes, immediate.bytes);
    for (const [state, expected] of states) {
      assert.deepEqual(runSync(readHistory(state, 1)), runSync(readHistory(expected, 1)));
      const ranges = {
        live: randomRange(randomBelow),
        old: oldRange(randomRange(randomBelow)),
        changes: { from: sortable(revision - randomBelow(3)), to: null },
      };
      for (const name of ['live', 'old', 'changes'] as const) {
        for (const range of [ranges[name], everything]) {
          const limit = 1 + randomBelow(4);
          const [found, reference] = [state[name], expected[name]].map((view) => [
            valuesOf(readInPages(view, range, limit)),
            valuesOf(view.read(range, limit, true) as Entries<unknown>),
            view.count(range),
          ]);
          assert.deepEqual(found, reference, `${name}, ${seed}`);
        }
      }
    }
  }
});
