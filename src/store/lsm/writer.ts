/** The write path of an engine: the memtable, flushes, compactions, and their failures. `Engine` documents the methods. */

import { messageOf } from '../../common/message-of.ts';
import type { Disk } from '../../persistence/disk/disk.ts';
import { corruptionOf } from '../../persistence/integrity/file-corruption.ts';
import { checkChange, checkPosition } from './arguments.ts';
import { hashKey } from './bloom.ts';
import { Compactor } from './compactor.ts';
import { Contents } from './contents.ts';
import type { DurableLevels } from './durable-levels.ts';
import { EngineFault } from './fault.ts';
import { Flusher } from './flusher.ts';
import type { Change, Snapshot } from './handles.ts';
import { type Manifest, minKeysPerTable, type Position } from './manifest.ts';
import { Memtable } from './memtable.ts';
import type { OpenedFiles } from './open-files.ts';
import { type EngineOptions, levelLimitsFor, maxImmutableMemtables } from './options.ts';
import { SortedChanges } from './sorted-changes.ts';
import { WriteStall } from './write-stall.ts';

export class Writer {
  readonly #disk: Disk;
  readonly #levels: DurableLevels;
  readonly #options: Required<EngineOptions>;
  readonly #flusher: Flusher;
  readonly compactor: Compactor;
  readonly contents: Contents;
  #memtable: Memtable;
  position: Position;
  /** Whether more changes of the same log entry will follow. */
  #isWithinEntry = false;
  #failure: EngineFault | null = null;
  #isClosed = false;
  /** Whether a snapshot is replacing all contents. A concurrent write could bring back old data. */
  #isReplacing = false;
  readonly #stall = new WriteStall(() => !this.#isFlushBehind && !this.compactor.mustStallWrites);

  constructor({ disk, cache, levels }: OpenedFiles, options: Required<EngineOptions>) {
    const { tableBytes, pause, space } = options;
    this.#disk = disk;
    this.#levels = levels;
    this.#options = options;
    const pauseOrAbort = async (): Promise<void> => {
      await pause();
      if (this.#isClosed || this.#isReplacing) throw this.#closedError();
    };
    const tables = {
      disk,
      get tableBytes() {
        return Math.min(tableBytes, space.fileBytes);
      },
      createNumber: () => levels.createNumber(),
      pause: pauseOrAbort,
    };
    this.#flusher = new Flusher({
      levels,
      tables,
      onFlushed: () => this.#onFlushed(),
      onProgress: () => this.#stall.check(),
    });
    this.compactor = new Compactor({
      levels,
      limits: levelLimitsFor(options),
      space,
      tables,
      onProgress: () => this.#stall.check(),
      onFailure: (error) => void this.#fail(error),
      isStopped: () => this.#isClosed || this.#isReplacing,
    });
    this.position = levels.position;
    this.#memtable = new Memtable(this.#memtableBytes);
    const memtables = (): readonly Memtable[] => [this.#memtable, ...this.#flusher.memtables];
    this.contents = new Contents({ cache, levels, memtables, pause: options.pauseRead });
    levels.onChange = () => this.#refresh();
    levels.onReadError = (fault) =>
      fault instanceof EngineFault
        ? options.onDamage({ where: fault.where, what: fault.what })
        : options.onReadFailure(fault);
  }

  get unwrittenBytes(): number {
    const { memtables } = this.#flusher;
    return memtables.reduce((sum, { size }) => sum + size, this.#memtable.size);
  }

  get #memtableBytes(): number {
    return Math.min(this.#options.memtableBytes, this.#options.space.fileBytes);
  }

  write(changes: readonly Change[], position: Position | null): void {
    this.#checkWritable();
    if (position !== null) checkPosition(position);
    if (position !== null && !(position.index >= this.position.index)) {
      const last = this.position.index;
      throw new RangeError(
        `position ${position.index} comes before the last written position, ${last}`,
      );
    }
    // Copy an iterable into an array, because the changes are traversed twice.
    const all: readonly Change[] = Array.isArray(changes) ? changes : [...changes];
    for (const change of all) checkChange(change);
    for (const [key, value] of all) {
      this.#memtable.set(key, hashKey(key, 0, key.length), value);
      this.compactor.recordWrite(key.length + (value?.length ?? 0));
    }
    this.#isWithinEntry = position === null;
    if (position === null) return;
    this.position = position;
    const { size, meanKeyBytes } = this.#memtable;
    if (size >= Math.max(this.#memtableBytes, minKeysPerTable * meanKeyBytes))
      this.#rotateMemtable();
  }

  #checkWritable(): void {
    if (this.#failure !== null) throw this.#failure;
    this.#checkOpen();
  }

  #checkOpen(): void {
    if (this.#isClosed || this.#isReplacing) throw this.#closedError();
  }

  #checkEntryComplete(): void {
    if (this.#isWithinEntry)
      throw new Error('a log entry is incomplete: the last write had no position');
  }

  async writeSorted(changes: Iterable<Change>): Promise<void> {
    this.#checkWritable();
    this.#checkEntryComplete();
    if (!this.#memtable.isEmpty) this.#rotateMemtable();
    return new Promise((resolve, reject) => {
      this.#flusher.addSorted(new SortedChanges(changes), this.position, resolve);
      this.#flush().catch(reject);
    });
  }

  waitForCapacity(): Promise<void> | null {
    return this.#failure === null ? this.#stall.wait() : Promise.reject(this.#failure);
  }

  /** Whether writes must stall. Partial flush progress counts, so writers do not wait for a whole flush. */
  get #isFlushBehind(): boolean {
    if (this.#flusher.memtables.length <= maxImmutableMemtables) return false;
    return (
      this.#flusher.pendingBytes + this.#memtable.size >
      (maxImmutableMemtables + 1) * this.#memtableBytes
    );
  }

  get hasBacklog(): boolean {
    const isFlushing = this.#flusher.memtables.length > 0;
    return (
      this.compactor.hasBacklog || (isFlushing && 4 * this.#memtable.size > this.#memtableBytes)
    );
  }

  #refresh(): void {
    this.contents.refresh();
    this.#stall.check();
  }

  /** Begins a new memtable, and flushes the old one. */
  #rotateMemtable(onDurable?: () => void): void {
    this.#flusher.add(this.#memtable, this.position, onDurable);
    this.#beginMemtable();
    // The error can be ignored here, because it is reported to callers of `flush` and to later writes.
    this.#flush().catch(() => {});
  }

  #beginMemtable(): void {
    this.#memtable = new Memtable(this.#memtableBytes);
    this.contents.addMemtable(this.#memtable);
    this.#refresh();
  }

  #flush(): Promise<void> {
    return this.#flusher.flush().catch((error) => {
      throw this.#fail(error);
    });
  }

  #onFlushed(): void {
    this.#refresh();
    this.compactor.start();
  }

  /** @param onDurable called when the tables contain all current changes, and no later ones */
  async flushAll(onDurable?: () => void): Promise<void> {
    this.#checkOpen();
    this.#checkEntryComplete();
    const position = this.position;
    if (this.#failure !== null) {
      // Before retrying, wait for running flushes and compactions, which may still fail with the earlier disk error.
      // Writes are rejected until the retry succeeds.
      await this.#waitForIdle();
      this.#checkOpen();
      await this.#flush();
      this.#checkOpen();
      this.#failure = null;
      this.compactor.start();
    }
    if (onDurable !== undefined || !this.#memtable.isEmpty) this.#rotateMemtable(onDurable);
    await this.#flush();
    if (this.#levels.position.index >= position.index) return;
    // Persist the new log position even though the entries up to it changed no keys.
    await this.#levels
      .commit([], (levels) => levels, position)
      .catch((error) => {
        throw this.#fail(error);
      });
  }

  async compacted(): Promise<void> {
    this.compactor.start();
    await this.compactor.waitForIdle();
    if (this.#failure !== null) throw this.#failure;
  }

  /** @param takeSnapshot called before a compaction can change the new tables */
  async replace(manifest: Manifest, takeSnapshot: () => Snapshot): Promise<Snapshot> {
    this.#checkOpen();
    this.#isReplacing = true;
    try {
      await this.#waitForIdle();
      await this.#levels.replace(manifest, () => {
        this.#flusher.clear();
        this.compactor.clear();
        this.position = manifest.position;
        this.#failure = null;
        this.#beginMemtable();
      });
    } catch (error) {
      this.#isReplacing = false;
      throw this.#fail(error);
    }
    this.#isReplacing = false;
    const snapshot = takeSnapshot();
    this.compactor.start();
    return snapshot;
  }

  /** Resolves when no flush or compaction is running. */
  async #waitForIdle(): Promise<void> {
    await this.#flusher.waitForIdle();
    await this.compactor.waitForIdle();
  }

  #fail(error: unknown): EngineFault {
    if (this.#isClosed || this.#isReplacing) return this.#closedError();
    const what = `${messageOf(error)}. Flushed data is intact. No write is accepted until \`flush\` succeeds`;
    const isKnown = error instanceof EngineFault;
    if (isKnown && corruptionOf(error) !== null) this.#levels.onReadError(error);
    this.#failure = isKnown ? error : new EngineFault('failed', this.#disk.path, what, error);
    this.#stall.fail(this.#failure);
    return this.#failure;
  }

  #closedError(): EngineFault {
    const what = this.#isClosed
      ? 'the engine is closed'
      : 'a snapshot is replacing the contents of the engine';
    return new EngineFault('closed', this.#disk.path, what);
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#stall.fail(this.#closedError());
    await this.#waitForIdle();
    await this.#levels.close();
    await this.#disk.release();
  }
}
