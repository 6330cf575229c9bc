/** Views that present the maps as if all deferred deletions had completed. */

import { type HistoryState, tombstoneOf } from './history.ts';
import type { MemoryView } from './memory-map.ts';
import {
  type Entries,
  intersection,
  isEmpty,
  isIn,
  type KeyRange,
  mayHaveMore,
  oneKey,
  type View,
} from './ordered-map.ts';
import {
  type ChangeRecord,
  changeKey,
  delimited,
  delimitedKeyIn,
  oldKey,
  type Version,
} from './versions.ts';

/** The position of a deletion in the history. */
export interface HistoryPosition {
  readonly revision: number;
  /** The deletion's index among the changes in its revision. A whole range deletion counts as one change. */
  readonly position: number;
}

/** A snapshot of the progress of a `DeferredDeletion`. */
export interface DeletionProgress extends HistoryPosition {
  readonly rest: KeyRange;
  readonly awaitsCompaction: boolean;
  readonly rewritten: MemoryView<true>;
}

type Entry<Value> = Entries<Value>[number];

export const oldEntry = (version: Version): Entry<Version> => [
  oldKey(version.key, version.modRevision),
  version,
];

/**
 * Builds the `changes` entry for one key of a deferred range deletion. Giving each key its own position would require a
 * scan, so all keys share the deletion's position, and are ordered by key.
 */
export const changeEntry = (
  { revision, position }: HistoryPosition,
  { key, modRevision }: Version,
): Entry<ChangeRecord> => [
  changeKey(revision, position) + key,
  { key, replaced: modRevision, isDeletion: true },
];

type Views = Pick<HistoryState, 'live' | 'old' | 'changes'>;

/** Returns views that show the stored maps as if `deletions` were complete. The deleted ranges must not overlap. */
export function viewsAfter(
  deletions: readonly DeletionProgress[],
  stored: Views & Pick<HistoryState, 'thresholds'>,
): Views {
  const { rewrittenKeys } = stored.thresholds;
  let { live } = stored;
  const old: RangeView<Version>[] = [stored.old];
  const changes: RangeView<ChangeRecord>[] = [stored.changes];
  for (const remaining of deletions) {
    const gone = within(remaining.rest, deletedIn(remaining, stored.live, rewrittenKeys));
    live = liveAfter(remaining, live, rewrittenKeys);
    old.push(oldOf(remaining.revision, gone));
    changes.push(changesOf(remaining, gone));
  }
  return { live, old: withGet(union(old)), changes: withGet(union(changes)) };
}

/** A view without point lookups. */
type RangeView<Value> = Omit<View<Value>, 'get'>;

const withGet = <Value>(ranges: RangeView<Value>): View<Value> => ({
  ...ranges,
  get: (key) => whenAll([ranges.read(oneKey(key), 1)], ([found]) => found?.[0]?.[1]),
});

/**
 * Returns the `live` map as it will be after a deferred deletion: the keys outside the deleted range, plus the keys
 * that were put into that range afterwards.
 */
function liveAfter(
  { rest, rewritten }: DeletionProgress,
  live: View<Version>,
  rewrittenKeys: number,
): View<Version> {
  const sides = [
    { from: '', to: rest.from },
    ...(rest.to === null ? [] : [{ from: rest.to, to: null }]),
  ];
  const between: RangeView<Version> = {
    read(range, limit, isReverse, maxBytes) {
      const maxKeys = maxBytes === undefined ? limit : Math.min(limit, rewrittenKeys);
      const keys = rewritten.read(range, maxKeys, isReverse);
      return whenAll(
        keys.map(([key]) => live.read(oneKey(key), 1)),
        (found) => Object.assign(found.flat(), { isCut: mayHaveMore(keys, maxKeys) }),
      );
    },
    count: rewritten.count,
  };
  const ranges = union([...sides.map((side) => within(side, live)), between]);
  const isGone = (key: string): boolean => isIn(rest, key) && rewritten.get(key) === undefined;
  return { ...ranges, get: (key) => (isGone(key) ? undefined : live.get(key)) };
}

/**
 * Returns a view of the versions that a deferred deletion has yet to remove: those in `live` that predate it. The view
 * must only be read within the deleted range.
 */
function deletedIn(
  { revision, rewritten }: DeletionProgress,
  live: View<Version>,
  rewrittenKeys: number,
): RangeView<Version> {
  return {
    read(range, limit, isReverse = false, maxBytes) {
      const readLimit = limit + Math.min(rewrittenKeys, rewritten.count(range));
      const older: Entry<Version>[] = [];
      const readOn = (part: KeyRange): Entries<Version> | Promise<Entries<Version>> =>
        whenAll([live.read(part, readLimit, isReverse, maxBytes)], ([found = []]) => {
          for (const entry of found) if (entry[1].modRevision < revision) older.push(entry);
          const last = mayHaveMore(found, readLimit) ? found.at(-1)?.[0] : undefined;
          // Return at least two keys even if `maxBytes` truncates the read, because the `derived` view may filter out
          // the first key.
          if (last === undefined || older.length >= (found.isCut ? 2 : limit))
            return Object.assign(older.slice(0, limit), { isCut: last !== undefined });
          return readOn(isReverse ? { ...part, to: last } : { ...part, from: `${last}\0` });
        });
      return readOn(range);
    },
    count: (range) => whenAll([live.count(range)], ([keys = 0]) => keys - rewritten.count(range)),
  };
}

const within = <Value>(part: KeyRange, view: RangeView<Value>): RangeView<Value> => ({
  read(range, ...limits) {
    const both = intersection(range, part);
    return isEmpty(both) ? [] : view.read(both, ...limits);
  },
  count(range) {
    const both = intersection(range, part);
    return isEmpty(both) ? 0 : view.count(both);
  },
});

/**
 * Returns the `old` entries that a deferred deletion has yet to write: each remaining key's last version and its
 * tombstone. `count` is only correct for ranges that do not separate a key's two entries.
 */
function oldOf(revision: number, gone: RangeView<Version>): RangeView<Version> {
  const keysOf = ({ from, to }: KeyRange): KeyRange => {
    const [first] = from === '' ? [''] : delimitedKeyIn(from, 0);
    const [last] = to === null ? [null] : delimitedKeyIn(to, 0);
    // Each key has several entries in `old`. Exclude the first key if the range starts after all of its entries, and
    // include the last key if the range ends among its entries.
    return {
      from: from > oldKey(first, revision) ? `${first}\0` : first,
      to: last === null || to === delimited(last) ? last : `${last}\0`,
    };
  };
  const entriesOf = (version: Version): Entries<Version> =>
    [version, tombstoneOf(version.key, revision)].map(oldEntry);
  return derived(gone, keysOf, 2, entriesOf);
}

/** Returns the `changes` entries that a deferred deletion has yet to write. */
function changesOf(origin: HistoryPosition, gone: RangeView<Version>): RangeView<ChangeRecord> {
  const first = changeKey(origin.revision, origin.position);
  const next = changeKey(origin.revision, origin.position + 1);
  const keysOf = ({ from, to }: KeyRange): KeyRange => ({
    from: from.slice(first.length),
    to: to === null || to === next ? null : to.slice(first.length),
  });
  const added = derived(gone, keysOf, 1, (kv) => [changeEntry(origin, kv)]);
  return within({ from: first, to: next }, added);
}

/**
 * Returns a view whose entries are computed from the versions in `live`, preserving their order.
 *
 * @param keysOf maps a range in the returned view to the corresponding key range in `live`
 */
function derived<Value>(
  live: RangeView<Version>,
  keysOf: (range: KeyRange) => KeyRange,
  entriesPerKey: number,
  entriesOf: (version: Version) => Entries<Value>,
): RangeView<Value> {
  return {
    read: (range, limit, isReverse = false, maxBytes) =>
      // Read one extra key, because the entries of the first or last key may fall outside the requested range.
      whenAll([live.read(keysOf(range), limit + 1, isReverse, maxBytes)], ([found = []]) => {
        const entries = found
          .flatMap(([, version]) =>
            isReverse ? entriesOf(version).toReversed() : entriesOf(version),
          )
          .filter(([at]) => isIn(range, at));
        return Object.assign(entries.slice(0, limit), { isCut: mayHaveMore(found, limit + 1) });
      }),
    count: (range) => whenAll([live.count(keysOf(range))], ([keys = 0]) => entriesPerKey * keys),
  };
}

/**
 * Merges views with disjoint keys into one sorted view.
 *
 * The views are read in turn, and each only up to the key at which the earlier ones stopped. A view such as `deletedIn`
 * may skip many keys to find one entry. If it searched the whole range for each page, a scan would take quadratic time.
 */
function union<Value>(views: readonly RangeView<Value>[]): RangeView<Value> {
  return {
    read(range, limit, isReverse = false, maxBytes) {
      const order = (a: Entry<Value>, b: Entry<Value>): number =>
        a[0] < b[0] === isReverse ? 1 : -1;
      const readFrom = (
        at: number,
        part: KeyRange,
        merged: Entries<Value>,
      ): Entries<Value> | Promise<Entries<Value>> => {
        const view = views[at];
        if (view === undefined)
          return Object.assign(merged.slice(0, limit), { isCut: part !== range });
        return whenAll([view.read(part, limit, isReverse, maxBytes)], ([found = []]) => {
          const end = mayHaveMore(found, limit) ? found.at(-1)?.[0] : undefined;
          const covered = end === undefined ? part : upTo(part, end, isReverse);
          const kept = merged.filter(([key]) => isIn(covered, key));
          return readFrom(at + 1, covered, [...kept, ...found].sort(order));
        });
      };
      return readFrom(0, range, []);
    },
    count: (range) =>
      whenAll(
        views.map((view) => view.count(range)),
        (counts) => counts.reduce((sum, count) => sum + count, 0),
      ),
  };
}

/** The part of `range` that a read has covered if its last key is `end`. */
const upTo = (range: KeyRange, end: string, isReverse: boolean): KeyRange =>
  isReverse ? { from: end, to: range.to } : { from: range.from, to: `${end}\0` };

/** Like `Promise.all(values).then(next)`, but synchronous if no value is a promise. */
function whenAll<Value, Result>(
  values: readonly (Value | Promise<Value>)[],
  next: (values: readonly Value[]) => Result | Promise<Result>,
): Result | Promise<Result> {
  const isWaiting = values.some((value) => value instanceof Promise);
  return isWaiting ? Promise.all(values).then(next) : next(values as readonly Value[]);
}
