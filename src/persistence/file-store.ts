import { randomBytes } from 'node:crypto';
import { deferLogWrite } from '../common/end-of-turn.ts';
import { messageOf } from '../common/message-of.ts';
import { checkOptionTypes, type OptionKinds } from '../common/options.ts';
import type { LogIndex, SnapshotChunk, SnapshotMeta } from '../raft/index.ts';
import { failStopDisk } from './disk/fail-stop-disk.ts';
import { corruptionOf, type FileCorruption, type ScrubStep } from './integrity/file-corruption.ts';
import type { LogUsage } from './log/segment-sizes.ts';
import type { LogWrite, SegmentedLog } from './log/segmented-log.ts';
import type {
  LogStore,
  OpenSnapshot,
  SnapshotPart,
  StoredLog,
  StoredState,
  StoreWrite,
} from './log-store.ts';
import { type FileStoreOptions, type OpenedStore, openStore } from './open-store.ts';
import { StoreRefusal } from './refusal.ts';
import type { SnapshotFiles } from './snapshots/snapshot-files.ts';

const optionKinds: OptionKinds<FileStoreOptions<never>> = {
  disk: 'object',
  node: 'text',
  cluster: 'text',
  format: 'object',
  segmentBytes: 'number',
  segmentLimit: 'function',
  createId: 'function',
  onRepair: 'function',
  onDamage: 'function',
};

type Done = (failure: Error | null) => void;

type LogTask<Command> = LogWrite<Command> & { readonly done: Done };

/** A queued store operation: a log write, a snapshot chunk write, or a snapshot read. */
type Task<Command> =
  | LogTask<Command>
  /** A write that includes a chunk of a snapshot received from the leader. */
  | {
      readonly kind: 'part';
      readonly write: StoreWrite<Command>;
      readonly chunk: SnapshotChunk;
      readonly done: Done;
    }
  | { readonly kind: 'read'; readonly read: () => void };

const defaultSegmentBytes = 8 * 1024 * 1024;

/** Limits on one group commit, which bound the latency of waiting clients. */
const maxGroupEntries = 16_384;
const maxGroupBytes = 64 * 1024 * 1024;

/** The maximum segment size. A record header stores the segment's durable length in 32 bits. */
const maxSegmentBytes = 1024 ** 3;

/**
 * A file-backed log store: a write-ahead log in segments, and snapshots. docs/internals/log-on-disk.md describes each
 * file, the order in which things become durable, and what to do when a store does not open.
 *
 * Writes that arrive during an fsync are batched into the next fsync. After the first failure, every write fails until
 * the store is reopened.
 */
export class FileStore<Command> implements LogStore<Command> {
  readonly #options: FileStoreOptions<Command>;
  #log: SegmentedLog<Command> | null = null;
  #snapshots: SnapshotFiles | null = null;
  #scrub: OpenedStore<Command>['scrub'] | null = null;
  #tasks: Task<Command>[] = [];
  #isBusy = false;
  #failure: Error | null = null;
  /** A repair of the lock file that `checkOwnership` has made, and the next scrub reports. */
  #lockRepair: FileCorruption | null = null;
  #onIdle: (() => void) | null = null;
  /** The locally created snapshots that are still being written to disk. */
  readonly #saves = new Set<Promise<void>>();

  /** @throws TypeError when an option is misspelt */
  constructor(options: FileStoreOptions<Command>) {
    checkOptionTypes('FileStore', options, optionKinds);
    const { segmentBytes = defaultSegmentBytes } = options;
    if (!(segmentBytes <= maxSegmentBytes)) {
      throw new TypeError(
        `segmentBytes must be a number up to ${maxSegmentBytes}: ${segmentBytes}`,
      );
    }
    this.#options = options;
  }

  /**
   * Locks the directory for this process and reads the store. Call it once for each instance.
   *
   * @throws StoreRefusal, or the file system's own error
   */
  async load(): Promise<StoredState<Command>> {
    const { snapshot: meta, hardState, entries } = await this.loadLog();
    const snapshot = meta === null ? null : await this.openSnapshot(meta.index);
    if (meta === null || snapshot === null) return { hardState, entries, snapshot: null };
    try {
      return {
        hardState,
        entries,
        snapshot: { meta, data: await snapshot.read(0, snapshot.bytes) },
      };
    } catch (error) {
      await this.close();
      throw error;
    } finally {
      snapshot.close();
    }
  }

  /**
   * Like `load`, but without the snapshot's data, which `openSnapshot` returns.
   *
   * @throws StoreRefusal, or the file system's own error
   */
  async loadLog(): Promise<StoredLog<Command>> {
    if (this.#log !== null) throw new Error('a FileStore can only be loaded once');
    const { log, snapshots, scrub, state } = await openStore({
      cluster: '',
      segmentBytes: defaultSegmentBytes,
      segmentLimit: () => Number.POSITIVE_INFINITY,
      createId: () => randomBytes(16).toString('hex'),
      onRepair: () => {},
      onDamage: () => {},
      ...this.#options,
      disk: failStopDisk(this.#options.disk),
    });
    this.#log = log;
    this.#snapshots = snapshots;
    this.#scrub = scrub;
    return state;
  }

  /** The disk space that the log uses; null before the store is loaded. */
  get logUsage(): LogUsage | null {
    return this.#log?.usage ?? null;
  }

  /**
   * Verifies all files of the open store by reading them back from disk, about `stepBytes` per iteration. A corrupt
   * `store.json` is rewritten. Stop iterating before you close the store.
   *
   * @throws StoreRefusal at the first corruption in any other file, or the file system's own error
   */
  scrub(stepBytes: number): AsyncIterable<ScrubStep> {
    if (this.#scrub === null) throw new Error('FileStore is not loaded: call load() first');
    return this.#withLockRepair(this.#scrub(stepBytes));
  }

  async *#withLockRepair(steps: AsyncIterable<ScrubStep>): AsyncIterable<ScrubStep> {
    const repaired = this.#lockRepair;
    this.#lockRepair = null;
    if (repaired !== null) yield { bytes: 0, repaired };
    yield* steps;
  }

  /** Verifies the directory lock. @throws StoreRefusal when another process has taken the directory */
  checkOwnership(): void {
    this.#lockRepair = this.#options.disk.checkLock?.() ?? this.#lockRepair;
  }

  write(write: StoreWrite<Command>, done: Done): void {
    const { snapshotChunk: chunk } = write;
    if (chunk !== null) return this.#queue({ kind: 'part', write, chunk, done });
    this.#queue({ kind: 'write', write, installed: null, done });
  }

  saveSnapshot(meta: SnapshotMeta, data: Uint8Array, done: Done): void {
    this.saveSnapshotParts(meta, [data], done);
  }

  saveSnapshotParts(meta: SnapshotMeta, parts: Iterable<Uint8Array>, done: Done): void {
    const { log, snapshots } = this.#requireLoaded();
    const adopt: Done = (failure) => {
      if (failure === null) snapshots.adopt(log.snapshot);
      done(failure);
    };
    const save = snapshots.save(meta, parts).then(
      (snapshot) => this.#queue({ kind: 'snapshotSaved', snapshot, done: adopt }),
      // A failed snapshot save is not fatal: the log still has the entries, and the Raft core retries later.
      (failure) => done(failure as Error),
    );
    this.#saves.add(save);
    void save.finally(() => this.#saves.delete(save));
  }

  readSnapshot(
    index: LogIndex,
    offset: number,
    maxBytes: number,
    done: (part: SnapshotPart | null) => void,
  ): void {
    const { snapshots } = this.#requireLoaded();
    const read = (): void => {
      snapshots.read(index, offset, maxBytes).then(done, (failure) => {
        this.#fail(failure as Error);
        done(null);
      });
    };
    this.#queue({ kind: 'read', read });
  }

  /** Opens the snapshot at `index` for reading. See `LogStore.openSnapshot`. */
  openSnapshot(index: LogIndex): Promise<OpenSnapshot | null> {
    const { snapshots } = this.#requireLoaded();
    return new Promise((resolve) => {
      this.#queue({ kind: 'read', read: () => resolve(snapshots.open(index)) });
    });
  }

  compact(index: LogIndex): void {
    const { log } = this.#requireLoaded();
    const covered = log.snapshot?.meta.index ?? 0;
    log.compact(Math.min(index, covered) as LogIndex);
  }

  /** Finishes all queued writes, then releases the directory lock. Later writes fail. */
  async close(): Promise<void> {
    await Promise.all(this.#saves);
    if (this.#isBusy || this.#tasks.length > 0) {
      await new Promise<void>((resolve) => {
        this.#onIdle = resolve;
      });
    }
    this.#failure ??= new Error(`the store in ${this.#options.disk.path} is closed`);
    try {
      await this.#snapshots?.close();
      await this.#log?.close();
    } finally {
      await this.#options.disk.release();
    }
  }

  /** For `await using`: calls `close`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  #requireLoaded(): { readonly log: SegmentedLog<Command>; readonly snapshots: SnapshotFiles } {
    if (this.#log === null || this.#snapshots === null)
      throw new Error('FileStore is not loaded: call load() first');
    return { log: this.#log, snapshots: this.#snapshots };
  }

  #queue(task: Task<Command>): void {
    this.#requireLoaded();
    this.#tasks.push(task);
    if (this.#isBusy) return;
    this.#isBusy = true;
    // Defer the work, so that all writes in this event loop iteration share one fsync.
    this.#scheduleWork();
  }

  #scheduleWork(): void {
    deferLogWrite(() => this.#work());
  }

  #work(): void {
    for (;;) {
      const [next] = this.#tasks;
      if (next === undefined) break;
      if (next.kind === 'read') {
        this.#tasks.shift();
        next.read();
        continue;
      }
      if (this.#failure !== null || this.#isOutdated(next)) {
        this.#tasks.shift();
        next.done(this.#failure);
        continue;
      }
      return next.kind === 'part' ? this.#writeSnapshotChunk(next) : this.#writeGroup();
    }
    this.#isBusy = false;
    this.#onIdle?.();
  }

  /**
   * Whether `task` refers to a local snapshot that was superseded by a newer snapshot while it was being saved. If so,
   * the outdated snapshot's file is deleted.
   */
  #isOutdated(task: Task<Command>): boolean {
    if (task.kind !== 'snapshotSaved') return false;
    const { log, snapshots } = this.#requireLoaded();
    const { snapshot } = task;
    if (snapshot.meta.index > (log.snapshot?.meta.index ?? 0)) return false;
    snapshots.discard(snapshot);
    return true;
  }

  /**
   * Writes all queued log writes in one sync, up to the next task that needs separate handling. (Group
   * commit; DeWitt and others, "Implementation Techniques for Main Memory Database Systems", 1984)
   */
  #writeGroup(): void {
    const group: LogTask<Command>[] = [];
    let [entries, bytes] = [0, 0];
    for (const task of this.#tasks) {
      if (task.kind === 'part' || task.kind === 'read') break;
      if (entries >= maxGroupEntries || bytes >= maxGroupBytes) break;
      if (task.kind === 'snapshotSaved' && group.length > 0) break;
      group.push(task);
      if (task.kind === 'snapshotSaved') continue;
      for (const entry of task.write.entries) bytes += entry.bytes;
      entries += task.write.entries.length;
    }
    this.#tasks = this.#tasks.slice(group.length);
    this.#append(group, (failure) => {
      for (const { done } of group) done(failure);
    });
  }

  /** Writes a received snapshot chunk before its log records, so the log never references an incomplete snapshot. */
  #writeSnapshotChunk({ write, chunk, done }: Extract<Task<Command>, { kind: 'part' }>): void {
    const { log, snapshots } = this.#requireLoaded();
    this.#tasks.shift();
    snapshots.receive(chunk).then(
      (installed) => {
        this.#append([{ kind: 'write', write, installed }], (failure) => {
          if (failure === null && installed !== null) snapshots.adopt(log.snapshot);
          done(failure);
        });
      },
      (failure) => {
        done(this.#fail(failure as Error));
        this.#work();
      },
    );
  }

  #append(writes: readonly LogWrite<Command>[], done: Done): void {
    const { log } = this.#requireLoaded();
    log.append(writes, (failure) => {
      const corruption = corruptionOf(failure);
      if (corruption !== null) this.#options.onDamage?.(corruption);
      done(failure === null ? null : this.#fail(failure));
      // The completion callbacks may trigger more writes. Defer the next batch, so that they share one fsync.
      this.#scheduleWork();
    });
  }

  /** Records the first failure, after which the disk is not used again: see fail-stop-disk.ts. */
  #fail(failure: Error): Error {
    const { path } = this.#options.disk;
    this.#failure ??=
      failure instanceof StoreRefusal
        ? failure
        : new StoreRefusal('failed', path, messageOf(failure), path, failure);
    return this.#failure;
  }
}
