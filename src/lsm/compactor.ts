/** Merges tables in the background, until no level is too large. */

import { readWhole, type TableOptions, writeTables } from './compaction.ts';
import { everything } from './cursor.ts';
import type { DurableLevels } from './durable-levels.ts';
import { MergingCursor } from './merge.ts';
import { type Compaction, levelsAfter, pickCompaction, type Shape, sorted } from './picking.ts';
import { RunCursor } from './run.ts';
import type { TableInfo } from './table-format.ts';

/** By these factors, level 0 may outgrow its usual size before writes slow down, and before they stop. */
const lagging = 4;
const farBehind = 8;

export interface CompactorOptions {
  readonly levels: DurableLevels;
  readonly shape: Shape;
  readonly tables: Omit<TableOptions, 'dropsDeletions'>;
  /** `isFarBehind` may have ended. */
  onProgress(): void;
  onFailure(error: unknown): void;
}

export class Compactor {
  readonly #options: CompactorOptions;
  #running: Promise<void> | null = null;
  /** How many bytes have to be merged to make up for recent writes. */
  #owedBytes = 0;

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

  /** Resolves when no compaction is under way. */
  async ended(): Promise<void> {
    while (this.#running !== null) await this.#running;
  }

  async #run(): Promise<void> {
    const { levels, shape, onFailure } = this.#options;
    try {
      for (;;) {
        const compaction = pickCompaction(levels.current.tables, shape);
        if (compaction === null) break;
        await this.#compact(compaction);
      }
    } catch (error) {
      onFailure(error);
    } finally {
      this.#running = null;
    }
  }

  async #compact(compaction: Compaction): Promise<void> {
    const { levels } = this.#options;
    if (compaction.isMove) {
      const moved = sorted(compaction.inputs);
      return levels.commit([], (tables) => levelsAfter(tables, compaction, moved));
    }
    const read = levels.current.retain();
    try {
      const outputs = await this.#merge(compaction);
      await levels.commit(outputs, (tables, added) => levelsAfter(tables, compaction, added));
    } finally {
      read.release();
    }
  }

  #merge(compaction: Compaction): Promise<readonly TableInfo[]> {
    const { inputs, target, overlapped, isDeepest } = compaction;
    const getBlock = readWhole();
    const runs = [
      ...inputs.map((table) => [table]),
      ...(overlapped.length > 0 ? [overlapped] : []),
    ];
    const cursors = runs.map((run) => new RunCursor(run, everything, false, getBlock));
    const source = new MergingCursor(cursors, false);
    const { tables } = this.#options;
    // In level 0, every table costs each read.
    const tableBytes = target === 0 ? Number.POSITIVE_INFINITY : tables.tableBytes;
    return writeTables(source, {
      ...tables,
      tableBytes,
      dropsDeletions: isDeepest,
      onWritten: this.#noteMerged,
    });
  }
}
