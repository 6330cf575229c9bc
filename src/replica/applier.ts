/**
 * Applies the core's effects to the state machine, in order. Most complete synchronously. Later effects are queued
 * while a received snapshot is read from the store, and while a busy machine yields to the event loop to keep
 * heartbeats on time.
 */

import { stackOf } from '../common/message-of.ts';
import { isNativePromise } from '../common/realm.ts';
import type { SteppingMachine } from '../machine/machine.ts';
import type { LogStore, SnapshotPart } from '../persistence/log-store.ts';
import type { CommandEntry, Entry, LogIndex, SnapshotMeta } from '../raft/index.ts';
import type { Clock } from './clock.ts';
import type { Observer } from './observer.ts';
import { ApplyMeter } from './overload/apply-meter.ts';
import { openSnapshot, restoreParts } from './restoring.ts';

/** Limits on the entries passed to one `prepare` call, so that the data preloaded for them fits in memory. */
const maxBatchEntries = 50;
const maxBatchBytes = 256 * 1024;

/** The dependencies and hooks of an `Applier`. */
export interface ApplierOptions<Command, Query, Result> {
  readonly machine: SteppingMachine<Command, Query, Result, Uint8Array>;
  readonly store: LogStore<Command>;
  readonly clock: Clock;
  readonly observer?: Observer;
  readonly beforeApply?: (index: LogIndex) => void;
  readonly wantsSnapshot?: (index: LogIndex) => boolean;
  readonly onSnapshotError?: (error: unknown) => void;
}

type OnResult<Command, Result> = (
  entry: CommandEntry<Command>,
  result: Result,
  tookMs: number,
) => void;

/** A snapshot in progress, produced chunk by chunk. */
interface SnapshotTask {
  readonly parts: Iterator<Uint8Array>;
  /** The chunks produced so far. They are buffered only if the log store cannot save a snapshot incrementally. */
  readonly bufferedParts: Uint8Array[];
  readonly meta: SnapshotMeta;
  readonly startMs: number;
  readonly done: (failure: Error | null) => void;
}

export class Applier<Command, Query, Result> {
  readonly #machine: SteppingMachine<Command, Query, Result, Uint8Array>;
  readonly #store: LogStore<Command>;
  readonly #clock: Clock;
  readonly #observer: Observer;
  readonly #beforeApply: ((index: LogIndex) => void) | undefined;
  readonly #wantsSnapshot: (index: LogIndex) => boolean;
  readonly #onSnapshotError: (error: unknown) => void;
  readonly #onFailure: (error: unknown) => void;
  #snapshotTask: SnapshotTask | null = null;
  #queuedActions: (() => void)[] | null = null;
  #isStopped = false;
  readonly #meter: ApplyMeter;

  /** @param onFailure called when the machine has thrown: its state can no longer be trusted */
  constructor(
    options: ApplierOptions<Command, Query, Result>,
    onFailure: (error: unknown) => void,
  ) {
    const { machine, store, clock, observer = {}, wantsSnapshot, onSnapshotError } = options;
    this.#machine = machine;
    this.#store = store;
    this.#clock = clock;
    this.#observer = observer;
    this.#beforeApply = options.beforeApply;
    this.#wantsSnapshot = wantsSnapshot ?? (() => true);
    this.#onSnapshotError = onSnapshotError ?? onFailure;
    this.#onFailure = onFailure;
    this.#meter = new ApplyMeter(clock);
  }

  /** The current latency of applying an entry or running a query, including the time spent queued. */
  get delayMs(): number {
    return this.#meter.delayMs;
  }

  /** Applies entries. `onResult` gets the result of each command. */
  apply(
    entries: readonly Entry<Command>[],
    onResult: OnResult<Command, Result>,
    done: () => void,
  ): void {
    const parts = this.#machine.prepare === undefined ? [entries] : batchesOf(entries);
    const last = parts.pop() ?? [];
    this.#meter.recordQueued();
    for (const part of parts) this.#applyPrepared(part, onResult, () => {});
    this.#applyPrepared(last, onResult, () => {
      this.#meter.recordFinished();
      done();
    });
  }

  /** Like `#run`, but first yields to the event loop if the state machine has used up its time slice. */
  #runInSlice(action: () => void): void {
    this.#run(() => {
      if (!this.#meter.mustYield) return action();
      this.#meter.recordYield();
      const resume = this.#pause();
      this.#clock.after(0, () => resume(action));
    });
  }

  #applyPrepared(
    entries: readonly Entry<Command>[],
    onResult: OnResult<Command, Result>,
    done: () => void,
  ): void {
    this.#runInSlice(() => {
      const preparing = this.#prepare(entries);
      if (preparing === null) return this.#applyNow(entries, onResult, done);
      this.#continueAfter(preparing, () => this.#applyNow(entries, onResult, done));
    });
  }

  /** Pauses all effects until the promise settles. A rejection counts as a state machine failure. */
  #continueAfter<Value>(waiting: Promise<Value>, next: (value: Value) => void): void {
    const resume = this.#pause();
    waiting.then(
      (value) => resume(() => next(value)),
      (error) =>
        resume(() => {
          throw error;
        }),
    );
  }

  #prepare(entries: readonly Entry<Command>[]): Promise<void> | null {
    if (this.#machine.prepare === undefined) return null;
    const commands: Command[] = [];
    for (const entry of entries) if (entry.kind === 'command') commands.push(entry.command);
    return this.#machine.prepare(commands);
  }

  #applyNow(
    entries: readonly Entry<Command>[],
    onResult: OnResult<Command, Result>,
    done: () => void,
  ): void {
    const isTimed = this.#observer.onApplied !== undefined;
    const startMs = isTimed ? this.#clock.now() : 0;
    const end = (applied: number): void => {
      if (isTimed) this.#observer.onApplied?.(applied, this.#clock.now() - startMs);
      if (applied === entries.length) done();
      else this.#applyPrepared(entries.slice(applied), onResult, done);
    };
    this.#meter.recordIdle();
    for (let position = 0; position < entries.length; position++) {
      const entry = entries[position];
      if (entry?.kind !== 'command') continue;
      const machine = this.#machine;
      this.#beforeApply?.(entry.index);
      const result =
        machine.applyInSteps === undefined
          ? machine.apply(entry.command)
          : machine.applyInSteps(entry.command);
      if (isNativePromise(result)) {
        return this.#continueAfter(result, (resolved) => {
          this.#meter.recordIdle();
          onResult(entry, resolved, this.#meter.recordResult());
          end(position + 1);
        });
      }
      this.#meter.recordWork();
      onResult(entry, result, this.#meter.recordResult());
      if (this.#meter.mustYield) return end(position + 1);
    }
    end(entries.length);
  }

  query(query: Query, done: (result: Result, tookMs: number) => void): void {
    const runQuery = (): void => {
      this.#meter.recordIdle();
      const result = this.#machine.query(query);
      this.#meter.recordWork();
      const tookMs = this.#meter.recordResult();
      this.#meter.recordFinished();
      done(result, tookMs);
    };
    this.#meter.recordQueued();
    this.#runInSlice(() => {
      const preparing = this.#machine.prepareQuery?.(query) ?? null;
      if (preparing === null) return runQuery();
      this.#continueAfter(preparing, runQuery);
    });
  }

  /** Takes a snapshot of the current state and saves it. */
  takeSnapshot(meta: SnapshotMeta, done: (failure: Error | null) => void): void {
    this.#run(() => {
      if (!this.#wantsSnapshot(meta.index))
        return done(new Error('the snapshot was declined by wantsSnapshot'));
      const parts = snapshotPartsOf(this.#machine);
      const task = { parts, bufferedParts: [], meta, startMs: this.#clock.now(), done };
      this.#snapshotTask = task;
      if (this.#store.saveSnapshotParts === undefined) return this.#takePart(task);
      const first = this.#nextPartOrFail(task);
      if (first !== null) this.#saveParts(task, first);
    });
  }

  /** Streams a snapshot to the store, which pulls each chunk after writing the previous one. */
  #saveParts(task: SnapshotTask, first: IteratorResult<Uint8Array>): void {
    let bytes = 0;
    const allParts = function* (this: Applier<Command, Query, Result>): Iterable<Uint8Array> {
      // The store may start iterating later, when the snapshot has already been aborted.
      this.#throwIfAborted(task);
      for (let part = first; part.done !== true; part = this.#nextPart(task)) {
        bytes += part.value.length;
        yield part.value;
      }
    };
    this.#store.saveSnapshotParts?.(task.meta, allParts.call(this), (failure) => {
      if (this.#snapshotTask !== task) return;
      this.#closeSnapshot();
      this.#finishSnapshot(task, bytes, failure);
    });
  }

  #throwIfAborted(task: SnapshotTask): void {
    if (this.#snapshotTask !== task) throw new Error('the snapshot was aborted');
  }

  #nextPart(task: SnapshotTask): IteratorResult<Uint8Array> {
    this.#throwIfAborted(task);
    try {
      return task.parts.next();
    } catch (error) {
      this.#try(() => this.#onSnapshotError(error));
      throw error;
    }
  }

  /**
   * Returns the next snapshot chunk. If the state machine throws, fails the snapshot and returns null. Only for use
   * before the log store has started saving.
   */
  #nextPartOrFail(task: SnapshotTask): IteratorResult<Uint8Array> | null {
    try {
      return this.#nextPart(task);
    } catch (cause) {
      this.#closeSnapshot();
      task.done(new Error('the state machine failed to produce a snapshot', { cause }));
      return null;
    }
  }

  #finishSnapshot({ startMs, done }: SnapshotTask, bytes: number, failure: Error | null): void {
    if (failure === null) this.#observer.onSnapshotTaken?.(bytes, this.#clock.now() - startMs);
    done(failure);
  }

  /** Produces one chunk, then yields to the event loop. Saves the snapshot after the last chunk. */
  #takePart(task: SnapshotTask): void {
    if (this.#snapshotTask !== task) return;
    const { bufferedParts, meta } = task;
    const part = this.#nextPartOrFail(task);
    if (part === null) return;
    if (part.done !== true) {
      bufferedParts.push(part.value);
      this.#clock.after(0, () => this.#try(() => this.#takePart(task)));
      return;
    }
    this.#closeSnapshot();
    const data = Buffer.concat(bufferedParts);
    this.#store.saveSnapshot(meta, data, (failure) =>
      this.#finishSnapshot(task, data.length, failure),
    );
  }

  /** Aborts the snapshot in progress, because a newer one has been received. */
  #abortSnapshot(): void {
    const task = this.#snapshotTask;
    this.#closeSnapshot();
    task?.done(new Error('a newer snapshot was received'));
  }

  /** Ends the snapshot in progress, and closes the machine's iterator if it has not been read to its end. */
  #closeSnapshot(): void {
    const task = this.#snapshotTask;
    this.#snapshotTask = null;
    try {
      task?.parts.return?.();
    } catch {
      // The snapshot is discarded, so a failed cleanup must not prevent a stop or a restore.
    }
  }

  /** Restores a snapshot from the store. `done` gets false when the store cannot read it. */
  restore({ index }: SnapshotMeta, done: (isRestored: boolean) => void): void {
    // Open the snapshot now, because the store may replace it with a newer one while the restore is queued.
    const opening = openSnapshot(this.#store, this.#machine, index);
    if (opening === null) return this.#restoreWhole(index, done);
    // Avoid an unhandled rejection. The failure is handled when the queued restore runs.
    opening.catch(() => {});
    this.#run(() => {
      const restoring = opening.then(async (snapshot) => {
        if (snapshot !== null) await restoreParts(this.#machine, snapshot, () => !this.#isStopped);
        return snapshot !== null;
      });
      this.#continueAfter(restoring, done);
      this.#abortSnapshot();
    });
  }

  /** Pauses the applier, so that later work is queued. The returned function runs `first` and then the queued work. */
  #pause(): (first: () => void) => void {
    this.#queuedActions = [];
    return (first) => {
      const waiting = this.#queuedActions ?? [];
      this.#queuedActions = null;
      this.#run(first);
      for (const next of waiting) this.#run(next);
    };
  }

  #restoreWhole(index: LogIndex, done: (isRestored: boolean) => void): void {
    let whole: SnapshotPart | null | undefined;
    let resume: (() => void) | null = null;
    const restore = (): void => {
      this.#abortSnapshot();
      if (whole) this.#machine.restore(whole.data);
      done(whole !== null);
    };
    this.#store.readSnapshot(index, 0, Number.POSITIVE_INFINITY, (part) => {
      whole = part;
      resume?.();
    });
    this.#run(() => {
      if (whole !== undefined) return restore();
      const endWait = this.#pause();
      resume = () => endWait(restore);
    });
  }

  /** Stops using the state machine. Store reads that complete after this call are ignored. */
  stop(): void {
    this.#isStopped = true;
    this.#closeSnapshot();
  }

  #run(action: () => void): void {
    if (this.#isStopped) return;
    if (this.#queuedActions !== null) {
      this.#queuedActions.push(action);
      return;
    }
    this.#try(action);
  }

  #try(action: () => void): void {
    try {
      action();
    } catch (error) {
      this.#onFailure(error);
    }
  }
}

/**
 * Yields the state machine's snapshot chunks. Because this is a generator, an error in the state machine is always
 * thrown by `next()`, never by the call to this function.
 */
function* snapshotPartsOf(
  machine: SteppingMachine<never, never, unknown, Uint8Array>,
): Iterator<Uint8Array> {
  yield* machine.snapshotParts?.() ?? [machine.snapshot()];
}

/** Splits entries into batches for `prepare`. */
export function batchesOf<Command>(entries: readonly Entry<Command>[]): Entry<Command>[][] {
  const parts: Entry<Command>[][] = [];
  let bytes = 0;
  for (const entry of entries) {
    const part = parts.at(-1);
    if (part === undefined || part.length === maxBatchEntries || bytes >= maxBatchBytes) {
      parts.push([entry]);
      bytes = 0;
    } else part.push(entry);
    bytes += entry.bytes;
  }
  return parts;
}

/** Formats an error as the replica's halt reason, including the stack trace if there is one. */
export function haltReasonOf(error: unknown): string {
  return stackOf(error);
}
