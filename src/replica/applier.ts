/**
 * Runs the state machine: applies commands, answers queries, and takes and restores snapshots, in the order of the
 * core's effects. All this is synchronous, except that later work is queued while a snapshot is read from the store.
 */

import type { StateMachine } from '../machine/machine.ts';
import type { LogStore, SnapshotPart } from '../persistence/log-store.ts';
import type { CommandEntry, Entry, LogIndex, SnapshotMeta } from '../raft/index.ts';
import type { Clock } from './clock.ts';
import type { Observer } from './observer.ts';
import { openSnapshot, restoreParts } from './restoring.ts';
import { SnapshotWriter } from './snapshot-writer.ts';
import type { WorkQueue } from './work-queue.ts';

export type OnResult<Command, Result> = (entry: CommandEntry<Command>, result: Result) => void;

export interface Applier<Command, Query, Result> {
  /** Applies entries. `onResult` gets the result of each command. */
  apply(
    entries: readonly Entry<Command>[],
    onResult: OnResult<Command, Result>,
    done: () => void,
  ): void;
  query(query: Query, done: (result: Result) => void): void;
  /** Takes a snapshot of the state after the entries so far, and saves it. */
  takeSnapshot(meta: SnapshotMeta, done: (failure: Error | null) => void): void;
  /** Restores a snapshot from the store. `done` gets false when the store cannot read it. */
  restore(meta: SnapshotMeta, done: (isRestored: boolean) => void): void;
  /** Stops using the state machine. Store reads that complete after this call are ignored. */
  stop(): void;
}

export interface ApplierOptions<Command, Query, Result> {
  readonly machine: StateMachine<Command, Query, Result, Uint8Array>;
  readonly store: LogStore<Command>;
  readonly clock: Clock;
  readonly observer?: Observer;
  /**
   * Called when the machine throws while it produces a snapshot. The log is not compacted until the next snapshot is
   * due. If this function throws, the replica stops. Default: the replica stops.
   */
  readonly onSnapshotError?: (error: unknown) => void;
}

/** Applies all committed entries at once, which suits a machine that is quick and keeps its state in memory. */
export class DirectApplier<Command, Query, Result> implements Applier<Command, Query, Result> {
  readonly #machine: StateMachine<Command, Query, Result, Uint8Array>;
  readonly #store: LogStore<Command>;
  readonly #clock: Clock;
  readonly #observer: Observer;
  readonly #queue: WorkQueue;
  readonly #snapshots: SnapshotWriter;

  constructor(options: ApplierOptions<Command, Query, Result>, queue: WorkQueue) {
    const { machine, store, clock, observer = {}, onSnapshotError = rethrow } = options;
    this.#machine = machine;
    this.#store = store;
    this.#clock = clock;
    this.#observer = observer;
    this.#queue = queue;
    this.#snapshots = new SnapshotWriter(options, {
      attempt: (action) => queue.attempt(action),
      onMachineError: onSnapshotError,
    });
  }

  apply(
    entries: readonly Entry<Command>[],
    onResult: OnResult<Command, Result>,
    done: () => void,
  ): void {
    this.#queue.run(() => {
      const startMs = this.#observer.onApplied === undefined ? 0 : this.#clock.now();
      for (const entry of entries)
        if (entry.kind === 'command') onResult(entry, this.#machine.apply(entry.command));
      this.#observer.onApplied?.(entries.length, this.#clock.now() - startMs);
      done();
    });
  }

  query(query: Query, done: (result: Result) => void): void {
    this.#queue.run(() => done(this.#machine.query(query)));
  }

  takeSnapshot(meta: SnapshotMeta, done: (failure: Error | null) => void): void {
    this.#queue.run(() => this.#snapshots.begin(meta, done));
  }

  restore({ index }: SnapshotMeta, done: (isRestored: boolean) => void): void {
    const queue = this.#queue;
    // Open the snapshot now, because the store may replace it with a newer one while the restore is queued.
    const opening = openSnapshot(this.#store, this.#machine, index);
    if (opening === null) return this.#restoreWhole(index, done);
    // Avoid an unhandled rejection. The failure is handled when the queued restore runs.
    opening.catch(() => {});
    queue.run(() => {
      const restoring = opening.then(async (snapshot) => {
        if (snapshot !== null) await restoreParts(this.#machine, snapshot, () => !queue.isStopped);
        return snapshot !== null;
      });
      queue.continueAfter(restoring, done);
      this.#snapshots.abort();
    });
  }

  #restoreWhole(index: LogIndex, done: (isRestored: boolean) => void): void {
    let whole: SnapshotPart | null | undefined;
    let resume: (() => void) | null = null;
    const restore = (): void => {
      this.#snapshots.abort();
      if (whole) this.#machine.restore(whole.data);
      done(whole !== null);
    };
    this.#store.readSnapshot(index, 0, Number.POSITIVE_INFINITY, (part) => {
      whole = part;
      resume?.();
    });
    this.#queue.run(() => {
      if (whole !== undefined) return restore();
      const endWait = this.#queue.pause();
      resume = () => endWait(restore);
    });
  }

  stop(): void {
    this.#queue.isStopped = true;
    this.#snapshots.close();
  }
}

function rethrow(error: unknown): never {
  throw error;
}
