/**
 * Large values are stored separately from their keys, as in WiscKey (Lu et al., 2016).
 *
 * When a key is overwritten, its version moves from the `live` map to the `old` map, and the storage engine rewrites
 * both maps whenever it merges SSTables. The `values` map avoids this copying: it is sorted by revision, so it is only
 * appended to. Also, counting, filtering and deleting keys need not read the values. The cost is one extra lookup for
 * each value that is read.
 */

import { asBuffer } from '../../common/as-buffer.ts';
import type { View } from './ordered-map.ts';
import type { Bytes, KeyValue } from './requests.ts';
import { awaited, type StepEnd, type Steps } from './steps.ts';
import { bytesOf, type Version, type VersionsView, valueKey } from './versions.ts';

/** Whether a version's value is stored inline. */
export const hasInlineValue = (version: Version): version is KeyValue =>
  typeof version.value === 'string';

/** Copies a version with a new `value` field, which is either the value or the length of a separately stored value. */
export function withValue<Value extends Version['value']>(
  { key, createRevision, modRevision, version, lease }: Version,
  value: Value,
): Version & { readonly value: Value } {
  return { key, value, createRevision, modRevision, version, lease };
}

type Values = Pick<View<Bytes>, 'get'>;

/** Loads a version's value, and returns the key-value pair. Returns a promise only if it must wait for the disk. */
export function findPair(values: Values, version: Version): KeyValue | Promise<KeyValue> {
  if (hasInlineValue(version)) return version;
  const found = values.get(valueKey(version));
  return found instanceof Promise
    ? found.then((value) => toPair(version, value))
    : toPair(version, found);
}

export function toPair(version: Version, value: Bytes | undefined): KeyValue {
  if (value === undefined)
    throw new Error(`a value written at revision ${version.modRevision} is missing`);
  return withValue(version, textOf(value));
}

export const textOf = (bytes: Bytes): string =>
  typeof bytes === 'string' ? bytes : asBuffer(bytes).toString('latin1');

export function* pairOf(values: Values, version: Version): Steps<KeyValue> {
  const found = findPair(values, version);
  return found instanceof Promise ? yield* awaited(found) : found;
}

/**
 * Loads the values of `versions`, and passes the key-value pairs to `take` in batches. The values in a batch are read
 * concurrently.
 */
export function* streamPairs(
  {
    values,
    thresholds: { stepBytes },
    onLong,
  }: Pick<VersionsView, 'values' | 'thresholds' | 'onLong'>,
  versions: readonly Version[],
  take: (kvs: readonly KeyValue[]) => StepEnd,
): Steps<void> {
  for (let at = 0; at < versions.length;) {
    const found: (KeyValue | Promise<KeyValue>)[] = [];
    if (at > 0) yield onLong?.();
    for (
      let remainingBytes = at === 0 ? stepBytes / 8 : stepBytes;
      remainingBytes > 0 && at < versions.length;
      at++
    ) {
      const version = versions[at] as Version;
      found.push(findPair(values, version));
      if (!hasInlineValue(version)) remainingBytes -= bytesOf(version);
    }
    const areRead = found.every((each): each is KeyValue => !(each instanceof Promise));
    const waiting = take(areRead ? found : yield* awaited(Promise.all(found)));
    if (waiting !== undefined) yield waiting;
  }
}
