/** Merges tables in the background, until no level is too large. */

import { readWhole, type TableOptions, writeTables } from './compaction.ts';
import { everything } from './cursor.ts';
import type { DurableLevels } from './durable-levels.ts';
import type { Levels } from './levels.ts';
import { MergingCursor } from './merge.ts';
import {
  type Compaction,
  cutsFor,
  levelsAfter,
  type PurgePlace,
  pickCompaction,
  pickForPurge,
  type Shape,
  sorted,
} from './picking.ts';
import { RunCursor } from './run.ts';
import type { TableInfo } from './table-format.ts';

/** By these factors, level 0 may outgrow its usual size before writes slow down, and before they stop. */
const lagging = 4;
const farBehind = 8;

/** A new table overlaps about this many full tables of deeper levels, at most. */
const overlappedTables = 8;

export interface CompactorOptions {
  readonly levels: DurableLevels;
  readonly shape: Shape;
  readonly tables: Omit<TableOptions, 'cuts' | 'mayHide'>;
  /** `isFarBehind` may have ended. */
  onProgress(): void;
  onFailure(error: unknown): void;
}

export class Compactor {
  readonly #options: CompactorOptions;
  #running: Promise<void> | null = null;
  /** How many bytes have to be merged to make up for recent writes. */
  #owedBytes = 0;
  /** How far a purge has come; null if there is none. */
  #purge: PurgePlace | null = null;

  constructor(options: CompactorOptions) {
    this.#options = options;
  }

  get #newestTables(): number {
    return this.#options.levels.current.tables[0]?.length ?? 0;
  }

  /** Whether level 0 grows faster than it is merged. */
  get isLagging(): boolean {
    return this.#newestTables >= lagging * this.#options.shape.newestTables;
  }

  /** Whether writes should wait: they outrun the merging, or level 0 makes reads slow. */
  get isFarBehind(): boolean {
    const { shape, tables } = this.#options;
    if (this.isLagging && this.#owedBytes > tables.tableBytes) return true;
    return this.#newestTables >= farBehind * shape.newestTables;
  }

  /**
   * The more level 0 lags, the more must be merged for each write. So writes wait often and briefly,
   * instead of once for a whole compaction, which can take seconds.
   */
  noteWrite(bytes: number): void {
    const excess = this.#newestTables - lagging * this.#options.shape.newestTables;
    this.#owedBytes = excess > 0 ? this.#owedBytes + excess * bytes : 0;
  }

  readonly #noteMerged = (bytes: number): void => {
    this.#owedBytes = Math.max(0, this.#owedBytes - bytes);
    this.#options.onProgress();
  };

  /** Begins to compact, unless that is under way or not necessary. */
  start(): void {
    this.#running ??= Promise.resolve().then(() => this.#run());
  }

  /** Begins to merge all present tombstones with what they hide. */
  purge(): void {
    this.#purge = { level: 0, after: null };
    this.start();
  }

  /** Resolves when no compaction is under way. */
  async ended(): Promise<void> {
    while (this.#running !== null) await this.#running;
  }

  async #run(): Promise<void> {
    try {
      for (let next = this.#pick(); next !== null; next = this.#pick()) await this.#compact(next);
    } catch (error) {
      this.#options.onFailure(error);
    } finally {
      this.#running = null;
    }
  }

  #pick(): Compaction | null {
    const { tables } = this.#options.levels.current;
    const urgent = pickCompaction(tables, this.#options.shape);
    if (urgent !== null || this.#purge === null) return urgent;
    const step = pickForPurge(tables, this.#purge);
    this.#purge = step?.next ?? null;
    return step?.compaction ?? null;
  }

  async #compact(compaction: Compaction): Promise<void> {
    const { levels } = this.#options;
    if (compaction.isMove) {
      const moved = sorted(compaction.inputs);
      return levels.commit([], (tables) => levelsAfter(tables, compaction, moved));
    }
    const read = levels.current.retain();
    try {
      const outputs = await this.#merge(compaction, read);
      await levels.commit(outputs, (tables, added) => levelsAfter(tables, compaction, added));
    } finally {
      read.release();
    }
  }

  #merge(
    { inputs, target, overlapped }: Compaction,
    levels: Levels,
  ): Promise<readonly TableInfo[]> {
    const getBlock = readWhole();
    const runs = [
      ...inputs.map((table) => [table]),
      ...(overlapped.length > 0 ? [overlapped] : []),
    ];
    const cursors = runs.map((run) => new RunCursor(run, everything, false, getBlock));
    const source = new MergingCursor(cursors, false);
    const { tables } = this.#options;
    // In level 0, every table costs each read. So it is not cut.
    const tableBytes = target === 0 ? Number.POSITIVE_INFINITY : tables.tableBytes;
    return writeTables(source, {
      ...tables,
      tableBytes,
      cuts: cutsFor(levels.tables, target, overlappedTables * tableBytes),
      mayHide: (key) => levels.mayHave(key, target + 1),
      onWritten: this.#noteMerged,
    });
  }
}
