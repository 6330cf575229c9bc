/**
 * Writes sorted entries to new tables: those of a memtable in a flush, or merged tables in a
 * compaction.
 *
 * It works in slices of a millisecond or so, and others have their turn in between. A slice is
 * measured in bytes and not in time, so the same input always gives the same steps.
 */

import type { Disk } from '../persistence/disk.ts';
import { compareBytes } from './bytes.ts';
import type { Cursor } from './cursor.ts';
import { leastKeys } from './manifest.ts';
import type { GetBlock } from './run.ts';
import type { Table } from './table.ts';
import { type TableInfo, tableName } from './table-format.ts';
import { TableWriter } from './table-writer.ts';

/** How much is merged without a pause. */
const sliceBytes = 64 * 1024;
/** The work for an entry, besides its bytes, in bytes. */
const entryCost = 100;

export interface TableOptions {
  readonly disk: Disk;
  /** A table ends when it has this many bytes, or more with very long keys. */
  readonly tableBytes: number;
  /** Sorted keys. No table has entries up to one of them, and also behind it. */
  readonly cuts: readonly Uint8Array[];
  /** Whether an older table may have this key. If not, its tombstone has nothing to hide, and is dropped. */
  mayHide(key: Uint8Array): boolean;
  /** Called once for each entry, in order. Default: no entry is left out. */
  isLeftOut?(): boolean;
  createNumber(): number;
  /** Called when the new tables have grown by `bytes`. */
  onWritten?(bytes: number): void;
  /** Called with the size of a table that has all its entries, before the wait for the disk. */
  onEnded?(bytes: number): void;
  /** Lets others have their turn. */
  pause(): Promise<void>;
}

/**
 * Writes all entries from the start of `source`.
 *
 * @returns the new tables, whose contents are durable and whose names are not yet
 * @throws the disk's error. Then the files are removed again
 */
export async function writeTables(
  source: Cursor,
  options: TableOptions,
): Promise<readonly TableInfo[]> {
  const { disk, tableBytes, cuts, createNumber, pause } = options;
  const tables: TableInfo[] = [];
  let writer: TableWriter | null = null;
  let cut: Uint8Array | undefined;
  const finish = async (full: TableWriter): Promise<void> => {
    options.onEnded?.(full.size);
    tables.push(await full.finish(pause));
  };
  try {
    await source.start();
    while (!source.isAtEnd) {
      writer ??= await TableWriter.create(disk, createNumber());
      if (writer.isEmpty) cut = cuts.find((key) => !isBehind(source, key));
      const { size } = writer;
      await addSome(source, writer, cut, options);
      options.onWritten?.(writer.size - size);
      await writer.write();
      const isCut = !source.isAtEnd && isBehind(source, cut);
      const keyBytes = source.isAtEnd ? 0 : source.keyEnd - source.keyStart;
      const isFull = writer.size >= Math.max(tableBytes, leastKeys * keyBytes);
      if (!writer.isEmpty && (isCut || isFull)) {
        await finish(writer);
        writer = null;
      }
      await pause();
    }
    // All that was left may have been tombstones.
    if (writer?.isEmpty) await abandon(disk, writer);
    else if (writer !== null) await finish(writer);
    return tables;
  } catch (error) {
    if (writer !== null) await abandon(disk, writer);
    const numbers = tables.map(({ number }) => number);
    await removeTables(disk, numbers);
    throw error;
  }
}

async function abandon(disk: Disk, writer: TableWriter): Promise<void> {
  await writer.close().catch(() => {});
  await removeTables(disk, [writer.number]);
}

/** Removes tables that nothing needs. What cannot be removed now will be at the next opening. */
export async function removeTables(disk: Disk, numbers: readonly number[]): Promise<void> {
  for (const number of numbers) await disk.remove(tableName(number)).catch(() => {});
}

/** Adds the entries of a slice, or those that come before something must be read. */
function addSome(
  source: Cursor,
  writer: TableWriter,
  cut: Uint8Array | undefined,
  { mayHide, isLeftOut }: TableOptions,
): Promise<void> | null {
  for (let left = sliceBytes; left > 0 && !source.isAtEnd && !isBehind(source, cut); ) {
    left -= entryCost + source.keyEnd - source.keyStart + source.valueEnd - source.valueStart;
    const { isDeletion, key, keyStart, keyEnd } = source;
    const isKept = isLeftOut?.() !== true;
    if (isKept && (!isDeletion || mayHide(key.subarray(keyStart, keyEnd)))) writer.add(source);
    const waiting = source.next();
    if (waiting !== null) return waiting;
  }
  return null;
}

const isBehind = ({ key, keyStart, keyEnd }: Cursor, cut: Uint8Array | undefined): boolean =>
  cut !== undefined && compareBytes(key, keyStart, keyEnd, cut, 0, cut.length) > 0;

/** Reads tables from their first block to the last. What is read once does not go to the cache. */
export function readWhole(): GetBlock {
  const readers = new Map<Table, ReturnType<Table['reader']>>();
  return (table, at) => {
    const reader = readers.get(table) ?? table.reader();
    if (at === 0) readers.set(table, reader);
    if (at === table.blockCount - 1) readers.delete(table);
    return reader(at);
  };
}
