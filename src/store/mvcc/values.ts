/**
 * Large values are kept apart from their keys, as in WiscKey (Lu et al., 2016).
 *
 * A version moves from `live` to `old`, and an engine writes both maps again with each merge. A value in `values` stays
 * where it is: that map is sorted by revision, so it only grows at its end. Counting, filtering and deleting keys read
 * no values. The price is one more lookup for each value that is read.
 */

import { type Entries, oneKey, type View } from './ordered-map.ts';
import type { KeyValue } from './requests.ts';
import type { Steps } from './steps.ts';
import { bytesOf, type Version, type VersionsView, valueKey } from './versions.ts';

/** Whether a version has its value. */
export const isPair = (version: Version): version is KeyValue => typeof version.value === 'string';

/** A version with another value, or with the length of one. */
export function withValue<Value extends Version['value']>(
  { key, createRevision, modRevision, version, lease }: Version,
  value: Value,
): Version & { readonly value: Value } {
  return { key, value, createRevision, modRevision, version, lease };
}

/** A version with its value. It is a promise only if the view must wait for a disk. */
export function findPair(values: View<string>, version: Version): KeyValue | Promise<KeyValue> {
  if (isPair(version)) return version;
  const key = valueKey(version);
  if (values.get !== undefined) return paired(version, values.get(key));
  const found = values.read(oneKey(key), 1);
  const first = (entries: Entries<string>): KeyValue => paired(version, entries[0]?.[1]);
  return found instanceof Promise ? found.then(first) : first(found);
}

/** The same for a map that never waits. */
export const pairIn = (
  values: { get(key: string): string | undefined },
  version: Version,
): KeyValue => (isPair(version) ? version : paired(version, values.get(valueKey(version))));

function paired(version: Version, value: string | undefined): KeyValue {
  if (value === undefined) throw new Error(`a value of revision ${version.modRevision} is missing`);
  return withValue(version, value);
}

export function* pairOf(values: View<string>, version: Version): Steps<KeyValue> {
  const found = findPair(values, version);
  return found instanceof Promise ? ((yield found) as KeyValue) : found;
}

/** Hands versions over with their values, some at a time. The values of one step are read side by side. */
export function* takePairs(
  { values, thresholds: { stepBytes } }: Pick<VersionsView, 'values' | 'thresholds'>,
  versions: readonly Version[],
  take: (kvs: readonly KeyValue[]) => Promise<void> | void,
): Steps<void> {
  for (let at = 0; at < versions.length; ) {
    const found: (KeyValue | Promise<KeyValue>)[] = [];
    if (at > 0) yield;
    for (let left = at === 0 ? stepBytes / 8 : stepBytes; left > 0 && at < versions.length; at++) {
      const version = versions[at] as Version;
      found.push(findPair(values, version));
      if (!isPair(version)) left -= bytesOf(version);
    }
    const isWaiting = found.some((each) => each instanceof Promise);
    const waiting = take((isWaiting ? yield Promise.all(found) : found) as KeyValue[]);
    if (waiting !== undefined) yield waiting;
  }
}
