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

export interface ApplierOptions<Command, Query, Result> {
  readonly machine: StateMachine<Command, Query, Result, Uint8Array>;
  readonly store: LogStore<Command>;
  readonly clock: Clock;
  readonly observer?: Observer;
}

export type OnResult<Command, Result> = (entry: CommandEntry<Command>, result: Result) => void;

export class Applier<Command, Query, Result> {
  readonly #machine: StateMachine<Command, Query, Result, Uint8Array>;
  readonly #store: LogStore<Command>;
  readonly #clock: Clock;
  readonly #observer: Observer;
  readonly #onFailure: (error: unknown) => void;
  readonly #snapshots: SnapshotWriter;
  /** The work that waits while the applier is paused. Null while it is not. */
  #queuedActions: (() => void)[] | null = null;
  #isStopped = false;

  /** @param onFailure called when the machine has thrown: its state can no longer be trusted */
  constructor(
    options: ApplierOptions<Command, Query, Result>,
    onFailure: (error: unknown) => void,
  ) {
    const { machine, store, clock, observer = {} } = options;
    this.#machine = machine;
    this.#store = store;
    this.#clock = clock;
    this.#observer = observer;
    this.#onFailure = onFailure;
    this.#snapshots = new SnapshotWriter(options, {
      attempt: (action) => this.#attempt(action),
      onMachineError: (error) => this.handleSnapshotError(error),
    });
  }

  /** Applies entries. `onResult` gets the result of each command. */
  apply(
    entries: readonly Entry<Command>[],
    onResult: OnResult<Command, Result>,
    done: () => void,
  ): void {
    this.run(() => {
      const startMs = this.#observer.onApplied === undefined ? 0 : this.#clock.now();
      for (const entry of entries)
        if (entry.kind === 'command') onResult(entry, this.#machine.apply(entry.command));
      this.#observer.onApplied?.(entries.length, this.#clock.now() - startMs);
      done();
    });
  }

  query(query: Query, done: (result: Result) => void): void {
    this.run(() => done(this.#machine.query(query)));
  }

  /** Takes a snapshot of the state after the entries so far, and saves it. */
  takeSnapshot(meta: SnapshotMeta, done: (failure: Error | null) => void): void {
    this.run(() => this.beginSnapshot(meta, done));
  }

  protected beginSnapshot(meta: SnapshotMeta, done: (failure: Error | null) => void): void {
    this.#snapshots.begin(meta, done);
  }

  protected handleSnapshotError(error: unknown): void {
    this.#onFailure(error);
  }

  /** Restores a snapshot from the store. `done` gets false when the store cannot read it. */
  restore({ index }: SnapshotMeta, done: (isRestored: boolean) => void): void {
    // Open the snapshot now, because the store may replace it with a newer one while the restore is queued.
    const opening = openSnapshot(this.#store, this.#machine, index);
    if (opening === null) return this.#restoreWhole(index, done);
    // Avoid an unhandled rejection. The failure is handled when the queued restore runs.
    opening.catch(() => {});
    this.run(() => {
      const restoring = opening.then(async (snapshot) => {
        if (snapshot !== null) await restoreParts(this.#machine, snapshot, () => !this.#isStopped);
        return snapshot !== null;
      });
      this.continueAfter(restoring, done);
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
    this.run(() => {
      if (whole !== undefined) return restore();
      const endWait = this.pause();
      resume = () => endWait(restore);
    });
  }

  /** Stops using the state machine. Store reads that complete after this call are ignored. */
  stop(): void {
    this.#isStopped = true;
    this.#snapshots.close();
  }

  /** Runs `action` now, or after the earlier work if the applier is paused. */
  protected run(action: () => void): void {
    if (this.#isStopped) return;
    if (this.#queuedActions === null) this.#attempt(action);
    else this.#queuedActions.push(action);
  }

  /** Pauses the applier, so that later work is queued. The returned function runs `first` and then the queued work. */
  protected pause(): (first: () => void) => void {
    this.#queuedActions = [];
    return (first) => {
      const waiting = this.#queuedActions ?? [];
      this.#queuedActions = null;
      this.run(first);
      for (const next of waiting) this.run(next);
    };
  }

  /** Pauses all effects until the promise settles. A rejection counts as a state machine failure. */
  protected continueAfter<Value>(waiting: Promise<Value>, next: (value: Value) => void): void {
    const resume = this.pause();
    waiting.then(
      (value) => resume(() => next(value)),
      (error) =>
        resume(() => {
          throw error;
        }),
    );
  }

  #attempt(action: () => void): void {
    try {
      action();
    } catch (error) {
      this.#onFailure(error);
    }
  }
}
