/**
 * Writes full memtables, and changes that come sorted, to tables, the oldest first.
 *
 * Keys behind all earlier ones get a table of their own. It overlaps nothing, so it can skip level 0 and every merge.
 * So keys that only grow, such as revisions, are written once.
 */

import { compareKeys } from './bytes.ts';
import { type TableOptions, writeTables } from './compaction.ts';
import { type Cursor, everything } from './cursor.ts';
import type { DurableLevels } from './durable-levels.ts';
import type { Position } from './manifest.ts';
import type { Memtable } from './memtable.ts';
import { levelsAfterFlush } from './picking.ts';
import type { Table } from './table.ts';
import { always } from './view.ts';

interface Flush {
  /** A memtable that is not written to any more. Null for changes that come sorted. */
  readonly memtable: Memtable | null;
  readonly source: () => Cursor;
  /** Afterwards, the tables have everything up to here. */
  readonly position: Position;
  /** Called when the tables have all up to here, and nothing later. */
  readonly onDurable: () => void;
}

export interface FlusherOptions {
  readonly levels: DurableLevels;
  readonly tables: Omit<TableOptions, 'cuts' | 'mayHide'>;
  /** Called when a memtable is not needed any more. */
  onFlushed(): void;
  /** `owedBytes` has fallen. */
  onProgress(): void;
}

export class Flusher {
  readonly #options: FlusherOptions;
  /** The newest first. */
  #waiting: readonly Flush[] = [];
  /** The memtables that are not in tables yet, the newest first. */
  memtables: readonly Memtable[] = [];
  #running: Promise<void> | null = null;
  /** How much of the oldest memtable counts as flushed. */
  #paidBytes = 0;

  constructor(options: FlusherOptions) {
    this.#options = options;
  }

  #setWaiting(waiting: readonly Flush[]): void {
    this.#waiting = waiting;
    this.memtables = waiting.flatMap(({ memtable }) => memtable ?? []);
  }

  /**
   * The size of the memtables that still has to be flushed. Half of an entry counts when it is written, and the other
   * half when its table ends. So writers that wait for this can go on during the syncs, too.
   */
  get owedBytes(): number {
    return this.memtables.reduce((sum, { size }) => sum + size, -this.#paidBytes);
  }

  add(memtable: Memtable, position: Position, onDurable: () => void = () => {}): void {
    const source = (): Cursor => memtable.cursor(everything, always, false);
    this.#setWaiting([{ memtable, source, position, onDurable }, ...this.#waiting]);
  }

  /** After a failure, these are forgotten. */
  addSorted(source: Cursor, position: Position, onDurable: () => void): void {
    const flush = { memtable: null, source: () => source, position, onDurable };
    this.#setWaiting([flush, ...this.#waiting]);
  }

  /** Forgets everything. No flush may be under way. */
  clear(): void {
    this.#setWaiting([]);
  }

  /**
   * Flushes all, unless that is under way already.
   *
   * @throws the disk's error. A memtable is kept, and can be flushed again
   */
  flush(): Promise<void> {
    this.#running ??= Promise.resolve().then(() => this.#run());
    return this.#running;
  }

  /** Resolves when no flush is under way, also after a failure. */
  async ended(): Promise<void> {
    await this.#running?.catch(() => {});
  }

  async #run(): Promise<void> {
    try {
      for (let oldest = this.#waiting.at(-1); oldest !== undefined; oldest = this.#waiting.at(-1)) {
        await this.#flushOne(oldest).finally(() => {
          this.#paidBytes = 0;
        });
        oldest.onDurable();
        this.#setWaiting(this.#waiting.slice(0, -1));
        this.#options.onFlushed();
      }
    } catch (error) {
      this.#setWaiting(this.#waiting.filter(({ memtable }) => memtable !== null));
      throw error;
    } finally {
      this.#running = null;
    }
  }

  async #flushOne({ memtable, source, position }: Flush): Promise<void> {
    const { levels, tables, onProgress } = this.#options;
    const payHalf = (bytes: number): void => {
      if (memtable !== null) this.#paidBytes += bytes / 2;
      onProgress();
    };
    const older = levels.current;
    const { largest } = older;
    const written = await writeTables(source(), {
      ...tables,
      tableBytes: Number.POSITIVE_INFINITY,
      cuts: largest === null ? [] : [largest],
      mayHide: (key) => older.mayHave(key, 0),
      onWritten: payHalf,
      onEnded: payHalf,
    });
    // A small table would never be merged with others in the deepest level.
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
