/**
 * Levelled compaction: which tables to merge next.
 *
 * A level that has become too large gives a table to the next one. There, the table is merged with
 * all tables whose keys it overlaps. So values that were replaced or deleted disappear, and a read
 * never has many places to search.
 *
 * Tombstones also make a level give tables away, before it is too large, if they delete much of
 * what is below them. So the space of deleted keys comes back by itself.
 *
 * Each entry is written again some times on its way down: "write amplification". To keep that low,
 * the level gives the table that overlaps least, relative to its size.
 */

import { compareKeys } from './bytes.ts';
import { bytesOf, overlapping, sumOf, type Tables } from './levels.ts';
import type { Table } from './table.ts';

/** How large the levels may be. */
export interface Shape {
  /** Level 0 is merged when it has this many tables. */
  readonly newestTables: number;
  /** The size of level 1, in bytes. */
  readonly firstBytes: number;
  /** Each further level may be larger than the one before by this factor. */
  readonly growth: number;
}

export interface Compaction {
  readonly inputs: Tables;
  /** The level to which they go. */
  readonly target: number;
  /** The tables of that level with which they are merged. */
  readonly overlapped: Tables;
  /** No lower level has keys in this range. So tombstones have nothing left to hide. */
  readonly isDeepest: boolean;
  /** Nothing needs to be merged. The tables only change their level. */
  readonly isMove: boolean;
}

/** A merge for the sake of tombstones may write this many entries for each of them. */
const entriesPerDeletion = 4;

/** Level 0 is merged with level 1 when that is at most this much larger. */
const worthwhileRatio = 4;

/** The compaction that is most urgent, or null. */
export function pickCompaction(levels: readonly Tables[], shape: Shape): Compaction | null {
  return pickForSize(levels, shape) ?? pickForDeletions(levels);
}

function pickForDeletions(levels: readonly Tables[]): Compaction | null {
  for (const [level, tables] of levels.entries()) {
    const candidates = level === 0 ? [tables] : tables.map((table) => [table]);
    for (const inputs of candidates) {
      const deletions = sumOf(inputs, ({ info }) => info.deletions);
      if (deletions * entriesPerDeletion < sumOf(inputs, ({ info }) => info.entries)) continue;
      if (deletions === 0) continue;
      const compaction = planned(levels, level, inputs);
      const merged = [...inputs, ...compaction.overlapped];
      if (deletions * entriesPerDeletion < sumOf(merged, ({ info }) => info.entries)) continue;
      return forDeletions(compaction);
    }
  }
  return null;
}

/** A place in the levels, behind which tombstones remain to be purged. */
export interface PurgePlace {
  readonly level: number;
  readonly after: Uint8Array | null;
}

/** The next merge of a purge, which takes all tombstones down to what they hide; null at its end. */
export function pickForPurge(
  levels: readonly Tables[],
  start: PurgePlace,
): { readonly compaction: Compaction; readonly next: PurgePlace } | null {
  for (let { level } = start; level < levels.length; level++) {
    const after = level === start.level ? start.after : null;
    const tables = levels[level] as Tables;
    const table = tables.find(
      ({ info }) => info.deletions > 0 && (after === null || compareKeys(info.largest, after) > 0),
    );
    if (table === undefined) continue;
    const compaction = forDeletions(planned(levels, level, level === 0 ? tables : [table]));
    const next = level === 0 ? { level: 1, after: null } : { level, after: table.info.largest };
    return { compaction, next };
  }
  return null;
}

/** Tombstones that hide nothing any more disappear only if their table is written again. */
const forDeletions = (compaction: Compaction): Compaction => ({
  ...compaction,
  isMove: compaction.isMove && !compaction.isDeepest,
});

/**
 * Where the new tables of a level end: after each `bytes` of the deeper levels. Otherwise a small table, such as one of
 * tombstones, could span them all, and its merge would write everything again.
 */
export function cutsFor(levels: readonly Tables[], level: number, bytes: number): Uint8Array[] {
  const cuts: Uint8Array[] = [];
  let since = 0;
  const deeper = levels.slice(level + 1).flatMap((tables) => tables.map(({ info }) => info));
  for (const info of deeper.sort((a, b) => compareKeys(a.largest, b.largest))) {
    since += info.bytes;
    if (since < bytes) continue;
    cuts.push(info.largest);
    since = 0;
  }
  return cuts;
}

function pickForSize(levels: readonly Tables[], shape: Shape): Compaction | null {
  let urgent = 0;
  let most = 1;
  let isNeeded = false;
  for (const [level, tables] of levels.entries()) {
    const limit = shape.firstBytes * shape.growth ** (level - 1);
    const fill = level === 0 ? tables.length / shape.newestTables : bytesOf(tables) / limit;
    if (fill < most) continue;
    [urgent, most, isNeeded] = [level, fill, true];
  }
  if (!isNeeded) return null;
  const tables = levels[urgent] as Tables;
  const next = levels[urgent + 1] ?? [];
  if (urgent > 0) return planned(levels, urgent, [cheapest(tables, next)]);
  const compaction = planned(levels, 0, tables);
  const isWorthIt = worthwhileRatio * bytesOf(tables) >= bytesOf(compaction.overlapped);
  return isWorthIt ? compaction : withinNewest(tables);
}

/**
 * Small tables come from a `flush` before the memtable was full. They are merged with each other
 * until they are worth a merge with level 1, which may be much larger.
 */
function withinNewest(tables: Tables): Compaction {
  return { inputs: tables, target: 0, overlapped: [], isDeepest: false, isMove: false };
}

/**
 * For a disk without room for the usual merge: the smallest two neighbours in level 0. Otherwise each flush would make
 * reads slower. Null if level 0 is short, or they have more than `maxBytes`.
 */
export function pickNeighbours(
  [newest = []]: readonly Tables[],
  shape: Shape,
  maxBytes: number,
): Compaction | null {
  if (newest.length < shape.newestTables) return null;
  const pairs = newest.slice(1).map((_, at) => newest.slice(at, at + 2));
  const smallest = pairs.reduce((a, b) => (bytesOf(b) < bytesOf(a) ? b : a));
  return bytesOf(smallest) <= maxBytes ? withinNewest(smallest) : null;
}

function planned(levels: readonly Tables[], level: number, inputs: Tables): Compaction {
  const overlapped = overlapping(levels[level + 1] ?? [], ...rangeOf(inputs));
  // Tombstones of all that is merged, and not only of the inputs, may hide something further down.
  const merged = rangeOf([...inputs, ...overlapped]);
  const isDeepest = levels
    .slice(level + 2)
    .every((deeper) => overlapping(deeper, ...merged).length === 0);
  const isMove = overlapped.length === 0 && areApart(inputs);
  return { inputs, target: level + 1, overlapped, isDeepest, isMove };
}

/** The table that overlaps the fewest bytes of the next level, for each of its own. */
function cheapest(tables: Tables, next: Tables): Table {
  const costOf = ({ info }: Table): number =>
    bytesOf(overlapping(next, info.smallest, info.largest)) / info.bytes;
  let best = tables[0] as Table;
  let least = costOf(best);
  for (const table of tables) {
    const cost = costOf(table);
    if (cost < least) [best, least] = [table, cost];
  }
  return best;
}

function rangeOf(tables: Tables): [smallest: Uint8Array, largest: Uint8Array] {
  const [first] = tables as readonly [Table];
  let { smallest, largest } = first.info;
  for (const { info } of tables) {
    if (compareKeys(info.smallest, smallest) < 0) smallest = info.smallest;
    if (compareKeys(info.largest, largest) > 0) largest = info.largest;
  }
  return [smallest, largest];
}

/** Sorted by their keys. */
export function sorted(tables: Tables): Tables {
  return tables.toSorted((a, b) => compareKeys(a.info.smallest, b.info.smallest));
}

function areApart(tables: Tables): boolean {
  return sorted(tables).every((table, at, all) => {
    const before = all[at - 1];
    return before === undefined || compareKeys(before.info.largest, table.info.smallest) < 0;
  });
}

/** The levels after a compaction: its inputs are gone, and `outputs` are in the target level. */
export function levelsAfter(
  levels: readonly Tables[],
  { inputs, target, overlapped }: Compaction,
  outputs: Tables,
): readonly Tables[] {
  const gone = new Set([...inputs, ...overlapped]);
  const left = levels.map((tables) => tables.filter((table) => !gone.has(table)));
  while (left.length <= target) left.push([]);
  return left.map((tables, at) => {
    if (at !== target) return tables;
    if (target > 0) return sorted([...tables, ...outputs]);
    // Level 0 is ordered by age.
    const place = (levels[0] as Tables).findIndex((table) => gone.has(table));
    return tables.toSpliced(place, 0, ...outputs);
  });
}

/**
 * The levels after a flush. An appended table goes to the deepest level. It never goes to level 1, which each merge of
 * level 0 writes again.
 */
export function levelsAfterFlush(
  levels: readonly Tables[],
  added: Tables,
  isAppended: (table: Table) => boolean,
): readonly Tables[] {
  const next = levels.map((tables) => [...tables]);
  const deepest = levels.findLastIndex(({ length }) => length > 0);
  for (const table of added) {
    if (!isAppended(table)) next[0]?.unshift(table);
    else {
      while (next.length <= 2) next.push([]);
      next[Math.max(2, deepest)]?.push(table);
    }
  }
  return next;
}
