/**
 * Flushes full memtables and bulk loads to SSTables, oldest first.
 *
 * Keys that sort after all existing keys get their own table. It overlaps no other, so it can skip level 0 and all
 * compactions. Monotonically increasing keys, such as revisions, are therefore written only once.
 */

import { compareKeys } from './bytes.ts';
import { type TableOptions, writeTables } from './compaction.ts';
import { levelsAfterFlush } from './compaction-picker.ts';
import { type Cursor, fullRange } from './cursor.ts';
import type { DurableLevels } from './durable-levels.ts';
import type { Position } from './manifest.ts';
import type { Memtable } from './memtable.ts';
import type { Table } from './table.ts';
import { latestWatermark } from './view.ts';

interface Flush {
  /** The immutable memtable to flush. Null for a bulk load. */
  readonly memtable: Memtable | null;
  readonly source: () => Cursor;
  /** The log position that is durable after this flush. */
  readonly position: Position;
  /** Called when the tables contain exactly the changes up to this flush. */
  readonly onDurable: () => void;
}

export interface FlusherOptions {
  readonly levels: DurableLevels;
  readonly tables: Omit<TableOptions, 'splitKeys' | 'mayShadow'>;
  /** Called when a memtable is not needed any more. */
  onFlushed(): void;
  /** Called when `pendingBytes` has decreased. */
  onProgress(): void;
}

export class Flusher {
  readonly #options: FlusherOptions;
  /** The pending flushes, newest first. */
  #pending: readonly Flush[] = [];
  /** The memtables that are not in tables yet, the newest first. */
  memtables: readonly Memtable[] = [];
  #running: Promise<void> | null = null;
  /** The number of bytes of the oldest memtable that `pendingBytes` treats as already flushed. */
  #flushedBytes = 0;

  constructor(options: FlusherOptions) {
    this.#options = options;
  }

  #setPending(pending: readonly Flush[]): void {
    this.#pending = pending;
    this.memtables = pending.flatMap(({ memtable }) => memtable ?? []);
  }

  /**
   * The number of memtable bytes that remain to be flushed. Half of an entry's size is subtracted when the entry is
   * written, and the other half just before its table is fsynced. Stalled writers can then proceed during the fsync.
   */
  get pendingBytes(): number {
    return this.memtables.reduce((sum, { size }) => sum + size, -this.#flushedBytes);
  }

  add(memtable: Memtable, position: Position, onDurable: () => void = () => {}): void {
    const source = (): Cursor => memtable.cursor(fullRange, latestWatermark, false);
    this.#setPending([{ memtable, source, position, onDurable }, ...this.#pending]);
  }

  /** Queues a bulk load. Unlike a memtable, it is discarded if a flush fails. */
  addSorted(source: Cursor, position: Position, onDurable: () => void): void {
    const flush = { memtable: null, source: () => source, position, onDurable };
    this.#setPending([flush, ...this.#pending]);
  }

  /** Discards all pending flushes. No flush may be in progress. */
  clear(): void {
    this.#setPending([]);
  }

  /**
   * Runs all pending flushes, or joins the run that is in progress.
   *
   * @throws the disk's error. Unflushed memtables stay queued, so the flush can be retried
   */
  flush(): Promise<void> {
    this.#running ??= Promise.resolve().then(() => this.#run());
    return this.#running;
  }

  /** Resolves when no flush is running. Does not reject if a flush fails. */
  async waitForIdle(): Promise<void> {
    await this.#running?.catch(() => {});
  }

  async #run(): Promise<void> {
    try {
      while (this.#pending.length > 0) await this.#flushOldest();
    } catch (error) {
      this.#setPending(this.#pending.filter(({ memtable }) => memtable !== null));
      throw error;
    } finally {
      this.#running = null;
    }
  }

  /** A separate function, because the suspended frame of a loop would keep the previous memtable in memory. */
  async #flushOldest(): Promise<void> {
    const oldest = this.#pending.at(-1) as Flush;
    await this.#flushOne(oldest).finally(() => {
      this.#flushedBytes = 0;
    });
    oldest.onDurable();
    this.#setPending(this.#pending.slice(0, -1));
    this.#options.onFlushed();
  }

  async #flushOne({ memtable, source, position }: Flush): Promise<void> {
    const { levels, tables, onProgress } = this.#options;
    const creditHalf = (bytes: number): void => {
      if (memtable !== null) this.#flushedBytes += bytes / 2;
      onProgress();
    };
    const older = levels.current;
    const { largest } = older;
    const written = await writeTables(source(), {
      ...tables,
      tableBytes: Number.POSITIVE_INFINITY,
      splitKeys: largest === null ? [] : [largest],
      mayShadow: (key) => older.mayContain(key, 0),
      onWritten: creditHalf,
      onTableComplete: creditHalf,
    });
    // Only reasonably large tables may skip level 0, because small tables would never be merged in the deepest level.
    const isAppended = ({ info }: Table): boolean =>
      largest !== null &&
      compareKeys(info.smallest, largest) > 0 &&
      8 * info.bytes >= tables.tableBytes;
    await levels.commit(
      written,
      (all, added) => levelsAfterFlush(all, added, isAppended),
      position,
    );
  }
}
