/**
 * Thinning gives space back on a disk that has no room for a merge. It writes one table again, in its place, without
 * the entries that newer tables hide, and without the tombstones that hide nothing. So a step needs at most the space
 * of that table, and none if all of it is garbage.
 *
 *     newer   [ b†  c'      ]        [ b†  c'      ]        [     c'      ]
 *     older   [ a  b  c  d  ]   ->   [ a        d  ]   ->   [ a        d  ]
 *
 * The oldest tables come first, because a tombstone must stay until what it hides is gone.
 */

import { compareKeys } from './bytes.ts';
import { readWhole } from './compaction.ts';
import { everything } from './cursor.ts';
import type { Levels, Tables } from './levels.ts';
import { RunCursor } from './run.ts';
import type { Table } from './table.ts';

/** What a table still needs. */
export interface Survey {
  /** For each entry, 1 if it can be dropped. */
  readonly dropped: Uint8Array;
  /** About the length of the table without those. */
  readonly keptBytes: number;
}

/** A table is written again if at least this share of it is garbage. */
const leastShare = 1 / 32;

/** How much is looked at without a pause, and the work for an entry besides its bytes. In bytes. */
const sliceBytes = 128 * 1024;
const entryCost = 500;

/** What an entry takes in a table besides its key and value, in bytes. */
const entryBytes = 5;

/** The tables that may have garbage. */
export class Thinning {
  /** The tables to thin, each with the least space that it is known to need. */
  readonly #pending = new Map<Table, number>();

  get isDone(): boolean {
    return this.#pending.size === 0;
  }

  add(tables: Tables): void {
    for (const table of tables) this.#pending.set(table, 0);
  }

  /** The oldest table that may fit into the space. */
  next(levels: readonly Tables[], fits: (bytes: number) => boolean): Table | undefined {
    if (this.isDone) return undefined;
    let refusedBytes = Number.POSITIVE_INFINITY;
    for (const table of levels.flat().reverse()) {
      const bytes = this.#pending.get(table);
      if (bytes === undefined || bytes >= refusedBytes) continue;
      if (fits(bytes)) return table;
      refusedBytes = bytes;
    }
    return undefined;
  }

  postpone(table: Table, neededBytes: number): void {
    this.#pending.set(table, neededBytes);
  }

  /** A merge has replaced tables. The new ones may have the garbage of the old ones. */
  noteMerged(inputs: Tables, outputs: Tables): void {
    if (inputs.filter((table) => this.#pending.delete(table)).length > 0) this.add(outputs);
  }

  /** A table has no garbage any more. @param newer if it had some, the tables whose tombstones may have hidden that */
  noteClean(table: Table, newer: Tables = []): void {
    this.#pending.delete(table);
    this.add(newer.filter((other) => other.info.deletions > 0));
  }

  clear(): void {
    this.#pending.clear();
  }
}

/** The newer tables whose keys overlap those of a table. */
export function newerThan(table: Table, levels: readonly Tables[]): Tables {
  const all = levels.flat();
  const { smallest, largest } = table.info;
  return all
    .slice(0, all.indexOf(table))
    .filter(({ info }) => compareKeys(info.smallest, largest) <= 0)
    .filter(({ info }) => compareKeys(info.largest, smallest) >= 0);
}

/** Finds the garbage of a table. Null if there is too little. */
export async function survey(
  table: Table,
  levels: Levels,
  pause: () => Promise<void>,
): Promise<Survey | null> {
  const { bytes, entries, deletions } = table.info;
  if (deletions === 0 && newerThan(table, levels.tables).length === 0) return null;
  const place = levels.placeOf(table);
  const dropped = new Uint8Array(entries);
  const cursor = new RunCursor([table], everything, false, readWhole());
  let [allBytes, droppedBytes, workBytes] = [0, 0, 0];
  await cursor.start();
  for (let at = 0; !cursor.isAtEnd; at++) {
    const key = cursor.key.subarray(cursor.keyStart, cursor.keyEnd);
    const length = entryBytes + key.length + cursor.valueEnd - cursor.valueStart;
    const isUseless = cursor.isDeletion && !levels.mayHaveFrom(key, place + 1);
    const isGarbage = isUseless || levels.hasBefore(key, place);
    allBytes += length;
    if (isGarbage instanceof Promise ? await isGarbage : isGarbage) {
      dropped[at] = 1;
      droppedBytes += length;
    }
    workBytes += entryCost + length;
    if (workBytes >= sliceBytes) {
      workBytes = 0;
      await pause();
    }
    const waiting = cursor.next();
    if (waiting !== null) await waiting;
  }
  const share = droppedBytes / allBytes;
  return share < leastShare ? null : { dropped, keptBytes: Math.ceil((1 - share) * bytes) };
}

/** The levels with `outputs` in the place of a table. */
export const levelsAfterThinning = (
  levels: readonly Tables[],
  table: Table,
  outputs: Tables,
): readonly Tables[] =>
  levels.map((tables) => tables.flatMap((other) => (other === table ? outputs : [other])));
