/** Reads the newest versions of a range for a deletion, some in each step. */

import { valueAt } from './history.ts';
import { type Entries, isOneKey, type KeyRange, restOf } from './ordered-map.ts';
import type { KeyValue } from './requests.ts';
import type { Steps } from './steps.ts';
import { takePairs } from './values.ts';
import type { Version, VersionsView } from './versions.ts';

export function* scan(
  { live, thresholds: { stepKeys, stepBytes } }: VersionsView,
  range: KeyRange,
  take: (versions: readonly Version[]) => void,
): Steps<void> {
  // A map on disk has loaded a single key only for a lookup.
  if (isOneKey(range)) {
    const version = yield* valueAt(live, range.from);
    return take(version === undefined ? [] : [version]);
  }
  for (let rest: KeyRange | null = range; rest !== null; ) {
    const found = (yield live.read(rest, stepKeys, false, stepBytes)) as Entries<Version>;
    take(found.map(([, version]) => version));
    rest = restOf(rest, found, stepKeys);
  }
}

/** The versions of a range, with their values. */
export function* pairsIn(state: VersionsView, range: KeyRange): Steps<KeyValue[]> {
  const steps: (readonly Version[])[] = [];
  yield* scan(state, range, (versions) => void steps.push(versions));
  const pairs: KeyValue[] = [];
  for (const versions of steps) {
    yield* takePairs(state, versions, (some) => void pairs.push(...some));
    yield;
  }
  return pairs;
}
