/**
 * Deleting a million keys from a disk takes many seconds, and all later commands would wait. So such a command only
 * notes its range and revision. The keys then leave `live` in the background, in their order.
 *
 * Until that has ended, views show the maps as they will be, and commands that touch the remaining keys wait.
 */

import { deleted, type HistoryState } from './history.ts';
import {
  type Entries,
  intersection,
  isEmpty,
  isIn,
  type KeyRange,
  mayHaveMore,
  type View,
} from './ordered-map.ts';
import {
  bytesOf,
  type ChangeRecord,
  delimited,
  delimitedKeyIn,
  oldKey,
  sortable,
  type Version,
  type Versions,
} from './versions.ts';

export interface DeferredDeletion {
  readonly revision: number;
  /** The deleted keys that are still in `live`. */
  readonly rest: KeyRange;
}

type Entry<Value> = Entries<Value>[number];

export const oldEntry = (version: Version): Entry<Version> => [
  oldKey(version.key, version.modRevision),
  version,
];

/** Only a scan could tell the position of the change in its revision, so its key takes that place. */
const changeEntry = (revision: number, { key, modRevision }: Version): Entry<ChangeRecord> => [
  sortable(revision) + key,
  { key, replaced: modRevision, isDeletion: true },
];

/** Records that these versions are deleted. Returns the size of their tombstones. */
export function writeTombstones(
  { revision }: DeferredDeletion,
  { old, changes }: Versions,
  versions: readonly Version[],
): number {
  const tombstones = versions.map(({ key }) => deleted(key, revision));
  old.write(tombstones.map(oldEntry));
  changes.write(versions.map((version) => changeEntry(revision, version)));
  return tombstones.reduce((sum, tombstone) => sum + bytesOf(tombstone), 0);
}

type Views = Pick<HistoryState, 'live' | 'old' | 'changes'>;

/** The maps as they will be when the deletion is carried out. */
export const viewsAfter = (deletion: DeferredDeletion, { live, old, changes }: Views): Views => ({
  live: liveAfter(deletion, live),
  old: oldAfter(deletion, live, old),
  changes: changesAfter(deletion, live, changes),
});

/** `live` without the remaining keys. */
function liveAfter({ rest }: DeferredDeletion, live: View<Version>): View<Version> {
  const sides = [
    { from: '', to: rest.from },
    ...(rest.to === null ? [] : [{ from: rest.to, to: null }]),
  ];
  return union(sides.map((side) => within(side, live)));
}

const within = <Value>(part: KeyRange, view: View<Value>): View<Value> => ({
  read(range, ...limits) {
    const both = intersection(range, part);
    return isEmpty(both) ? [] : view.read(both, ...limits);
  },
  count(range) {
    const both = intersection(range, part);
    return isEmpty(both) ? 0 : view.count(both);
  },
});

/** `old` with the versions and tombstones of the remaining keys. It counts only ranges of whole keys. */
function oldAfter(
  { revision, rest }: DeferredDeletion,
  live: View<Version>,
  old: View<Version>,
): View<Version> {
  const keysOf = ({ from, to }: KeyRange): KeyRange => {
    const [first] = from === '' ? [''] : delimitedKeyIn(from, 0);
    const [last] = to === null ? [null] : delimitedKeyIn(to, 0);
    // A range may begin behind the last entry of its first key, and end within the entries of its last key.
    return {
      from: from > oldKey(first, revision) ? `${first}\0` : first,
      to: last === null || to === delimited(last) ? last : `${last}\0`,
    };
  };
  const entriesOf = (version: Version): Entries<Version> =>
    [version, deleted(version.key, revision)].map(oldEntry);
  return union([old, derived(within(rest, live), keysOf, 2, entriesOf)]);
}

/** `changes` with those of the remaining keys. */
function changesAfter(
  { revision, rest }: DeferredDeletion,
  live: View<Version>,
  changes: View<ChangeRecord>,
): View<ChangeRecord> {
  const [first, next] = [sortable(revision), sortable(revision + 1)];
  const keysOf = ({ from, to }: KeyRange): KeyRange => ({
    from: from.slice(first.length),
    to: to === null || to === next ? null : to.slice(first.length),
  });
  const added = derived(within(rest, live), keysOf, 1, (kv) => [changeEntry(revision, kv)]);
  return union([changes, within({ from: first, to: next }, added)]);
}

/**
 * A view whose entries follow from versions, in the same order.
 *
 * @param keysOf the keys that have entries in a range
 */
function derived<Value>(
  live: View<Version>,
  keysOf: (range: KeyRange) => KeyRange,
  entriesPerKey: number,
  entriesOf: (version: Version) => Entries<Value>,
): View<Value> {
  return {
    read: (range, limit, isReverse = false, maxBytes) =>
      // The key at either end may have no entry in the range.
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

/** The entries of views that have no key in common. */
function union<Value>(views: readonly View<Value>[]): View<Value> {
  return {
    read(range, limit, isReverse = false, maxBytes) {
      const order = (a: string, b: string): number => (a < b === isReverse ? 1 : -1);
      const reads = views.map((view) => view.read(range, limit, isReverse, maxBytes));
      return whenAll(reads, (parts) => {
        // Behind the last entry of a part that has more, the entries are not all known.
        const ends = parts.flatMap((part) => (mayHaveMore(part, limit) ? part.slice(-1) : []));
        const [end] = ends.sort(([a], [b]) => order(a, b));
        const all = parts.flat().sort(([a], [b]) => order(a, b));
        const known = end === undefined ? all : all.slice(0, all.indexOf(end) + 1);
        return Object.assign(known.slice(0, limit), { isCut: end !== undefined });
      });
    },
    count: (range) =>
      whenAll(
        views.map((view) => view.count(range)),
        (counts) => counts.reduce((sum, count) => sum + count, 0),
      ),
  };
}

/** A promise only if one of the values is. */
function whenAll<Value, Result>(
  values: readonly (Value | Promise<Value>)[],
  next: (values: readonly Value[]) => Result,
): Result | Promise<Result> {
  const isWaiting = values.some((value) => value instanceof Promise);
  return isWaiting ? Promise.all(values).then(next) : next(values as readonly Value[]);
}
