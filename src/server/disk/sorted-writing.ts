/**
 * Writes many changes of a store in memory to the engine. They are sorted first, so that they can go
 * straight to the disk.
 */

import type { Change as StoredChange } from '../../lsm/index.ts';
import type { Change } from '../../mvcc/ordered-map.ts';
import { sortSteps } from '../../mvcc/sorting.ts';
import { type Steps, stepByStep } from '../../mvcc/steps.ts';
import type { EngineMap } from './engine-map.ts';
import type { EngineVersions } from './engine-versions.ts';
import type { VersionChanges } from './memory-versions.ts';

/** So many changes of each map are sorted together. */
const maxSorted = 50_000;
/** So many changes make a step. */
const stepChanges = 500;

/**
 * @param pause is called between two steps, and may wait
 * @throws EngineFault when the disk refuses them. Then some may be written
 */
export async function writeSorted(
  { known, changes, leased, live, old }: VersionChanges,
  target: EngineVersions,
  pause: () => Promise<void> | null,
): Promise<void> {
  const count = Math.max(changes.length, leased.length, live.length, old.length);
  for (let from = 0; from < count; from += maxSorted) {
    const sorted = <Value>(all: readonly Change<Value>[]): Promise<readonly Change<Value>[]> =>
      stepByStep(sort(all.slice(from, from + maxSorted)), pause);
    const newest = await sorted(live);
    await target.writeSorted([
      stored(target.changes, await sorted(changes)),
      stored(target.leased, await sorted(leased)),
      stored(target.keys, target.live.keyChanges(newest, known)),
      stored(target.live, newest),
      stored(target.old, await sorted(old)),
    ]);
  }
}

const byKey = (one: Change<unknown>, other: Change<unknown>): number =>
  one[0] < other[0] ? -1 : one[0] === other[0] ? 0 : 1;

/** The last change of each key, in the order of the keys. */
function* sort<Value>(changes: readonly Change<Value>[]): Steps<readonly Change<Value>[]> {
  // Revisions are sorted already, unless some were compacted meanwhile.
  if (yield* areSorted(changes)) return changes;
  const sorted = yield* sortSteps(changes, byKey);
  const last: Change<Value>[] = [];
  for (let at = 0; at < sorted.length; at++) {
    const change = sorted[at] as Change<Value>;
    if (change[0] !== sorted[at + 1]?.[0]) last.push(change);
    if (at % stepChanges === 0) yield;
  }
  return last;
}

function* areSorted(changes: readonly Change<unknown>[]): Steps<boolean> {
  let last: string | null = null;
  for (const [at, [key]] of changes.entries()) {
    if (last !== null && last >= key) return false;
    last = key;
    if (at % stepChanges === 0) yield;
  }
  return true;
}

function* stored<Value>(
  map: EngineMap<Value>,
  changes: readonly Change<Value>[],
): Iterable<StoredChange> {
  for (const change of changes) yield map.stored(change);
}
