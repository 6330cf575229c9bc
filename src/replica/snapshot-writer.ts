/** Saves a state machine's snapshot chunk by chunk, while the machine continues to apply commands. */

import type { StateMachine } from '../machine/machine.ts';
import type { LogStore } from '../persistence/log-store.ts';
import type { SnapshotMeta } from '../raft/index.ts';
import type { Clock } from './clock.ts';
import type { Observer } from './observer.ts';

type Machine = Pick<StateMachine<never, never, unknown, Uint8Array>, 'snapshot' | 'snapshotParts'>;
type Store = Pick<LogStore<never>, 'saveSnapshot' | 'saveSnapshotParts'>;

interface WriterOptions {
  readonly machine: Machine;
  readonly store: Store;
  readonly clock: Clock;
  readonly observer?: Observer;
}

interface WriterHost {
  /** Runs `action`, and stops the replica if it throws. */
  attempt(action: () => void): void;
  /** The machine has thrown while it produced a chunk. */
  onMachineError(error: unknown): void;
}

/** A snapshot in progress, produced chunk by chunk. */
interface SnapshotTask {
  readonly parts: Iterator<Uint8Array>;
  /** The chunks produced so far. They are buffered only if the log store cannot save a snapshot incrementally. */
  readonly bufferedParts: Uint8Array[];
  readonly meta: SnapshotMeta;
  readonly startMs: number;
  readonly done: (failure: Error | null) => void;
}

export class SnapshotWriter {
  readonly #machine: Machine;
  readonly #store: Store;
  readonly #clock: Clock;
  readonly #observer: Observer;
  readonly #host: WriterHost;
  #task: SnapshotTask | null = null;

  constructor({ machine, store, clock, observer = {} }: WriterOptions, host: WriterHost) {
    this.#machine = machine;
    this.#store = store;
    this.#clock = clock;
    this.#observer = observer;
    this.#host = host;
  }

  /** Takes a snapshot of the current state and saves it. */
  begin(meta: SnapshotMeta, done: (failure: Error | null) => void): void {
    const parts = snapshotPartsOf(this.#machine);
    const task = { parts, bufferedParts: [], meta, startMs: this.#clock.now(), done };
    this.#task = task;
    if (this.#store.saveSnapshotParts === undefined) return this.#takePart(task);
    const first = this.#nextPartOrFail(task);
    if (first !== null) this.#saveParts(task, first);
  }

  /** Streams a snapshot to the store, which pulls each chunk after writing the previous one. */
  #saveParts(task: SnapshotTask, first: IteratorResult<Uint8Array>): void {
    let bytes = 0;
    const allParts = function* (this: SnapshotWriter): Iterable<Uint8Array> {
      // The store may start iterating later, when the snapshot has already been aborted.
      this.#throwIfAborted(task);
      for (let part = first; part.done !== true; part = this.#nextPart(task)) {
        bytes += part.value.length;
        yield part.value;
      }
    };
    this.#store.saveSnapshotParts?.(task.meta, allParts.call(this), (failure) => {
      if (this.#task !== task) return;
      this.close();
      this.#finish(task, bytes, failure);
    });
  }

  #throwIfAborted(task: SnapshotTask): void {
    if (this.#task !== task) throw new Error('the snapshot was aborted');
  }

  #nextPart(task: SnapshotTask): IteratorResult<Uint8Array> {
    this.#throwIfAborted(task);
    try {
      return task.parts.next();
    } catch (error) {
      this.#host.attempt(() => this.#host.onMachineError(error));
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
      this.close();
      task.done(new Error('the state machine failed to produce a snapshot', { cause }));
      return null;
    }
  }

  #finish({ startMs, done }: SnapshotTask, bytes: number, failure: Error | null): void {
    if (failure === null) this.#observer.onSnapshotTaken?.(bytes, this.#clock.now() - startMs);
    else this.#observer.onSnapshotFailed?.(failure);
    done(failure);
  }

  /** Produces one chunk, then yields to the event loop. Saves the snapshot after the last chunk. */
  #takePart(task: SnapshotTask): void {
    if (this.#task !== task) return;
    const { bufferedParts, meta } = task;
    const part = this.#nextPartOrFail(task);
    if (part === null) return;
    if (part.done !== true) {
      bufferedParts.push(part.value);
      this.#clock.after(0, () => this.#host.attempt(() => this.#takePart(task)));
      return;
    }
    this.close();
    const data = Buffer.concat(bufferedParts);
    this.#store.saveSnapshot(meta, data, (failure) => this.#finish(task, data.length, failure));
  }

  /** Aborts the snapshot in progress, because a newer one has been received. */
  abort(): void {
    const task = this.#task;
    this.close();
    task?.done(new Error('a newer snapshot was received'));
  }

  /** Ends the snapshot in progress, and closes the machine's iterator if it has not been read to its end. */
  close(): void {
    const task = this.#task;
    this.#task = null;
    try {
      task?.parts.return?.();
    } catch {
      // The snapshot is discarded, so a failed cleanup must not prevent a stop or a restore.
    }
  }
}

/**
 * Yields the state machine's snapshot chunks. Because this is a generator, an error in the state machine is always
 * thrown by `next()`, never by the call to this function.
 */
function* snapshotPartsOf(machine: Machine): Iterator<Uint8Array> {
  yield* machine.snapshotParts?.() ?? [machine.snapshot()];
}
