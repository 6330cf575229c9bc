/**
 * A fast model of a log store on a disk. Writes take time and may fail. A crash loses all unsynced writes, or a suffix
 * of them.
 *
 * A `MemoryStore` (`#medium`) holds the durable data. Writes that are lost never reach that store.
 */

import type {
  LogStore,
  SnapshotPart,
  StoredState,
  StoreWrite,
} from '../../../persistence/log-store.ts';
import { MemoryStore } from '../../../persistence/memory.ts';
import { partsOf } from '../../../persistence/stored-contents.ts';
import type { SnapshotMeta } from '../../../raft/index.ts';
import type { Clock } from '../../../replica/index.ts';
import type { Rng } from '../../model/rng.ts';

/** The faults of a disk. Times are virtual, and probabilities are from 0 to 1. */
export interface DiskFaults {
  /** The mean duration of an fsync. With 0, it completes immediately. */
  readonly diskMs: number;
  /** The chance that a write fails. All later writes then fail, too, until the node restarts. */
  readonly diskFailure: number;
  /** The chance that a crash loses all unsynced writes. Otherwise it loses a part of them. */
  readonly lostWrites: number;
}

/** Observes the data that becomes durable. */
export interface DiskObserver<Command> {
  onDurable(write: StoreWrite<Command>): void;
  /** A snapshot was taken, and is being written. */
  onSnapshot(index: SnapshotMeta['index'], bytes: number): void;
}

/** The error message of an injected write failure. Halting with this error is not a violation. */
export const writeFailure = 'simulated disk write failure';

interface PendingWrite<Command> {
  readonly write: StoreWrite<Command>;
  readonly done: (failure: Error | null) => void;
}

export class SimulatedLogStore<Command> implements LogStore<Command> {
  readonly #clock: Clock;
  readonly #rng: Rng;
  readonly #observer: DiskObserver<Command>;
  readonly #medium = new MemoryStore<Command>();
  #faults: DiskFaults;
  readonly #pending: PendingWrite<Command>[] = [];
  #isSyncing = false;
  #hasFailed = false;
  #isCorrupted = false;
  /** Incremented at each crash, so that operations of earlier incarnations are dropped. */
  #incarnation = 0;

  constructor(clock: Clock, rng: Rng, faults: DiskFaults, observer: DiskObserver<Command>) {
    this.#clock = clock;
    this.#rng = rng;
    this.#faults = faults;
    this.#observer = observer;
  }

  /** Replaces the fault settings. */
  setFaults(faults: DiskFaults): void {
    this.#faults = faults;
  }

  async load(): Promise<StoredState<Command>> {
    if (this.#isCorrupted) throw new Error('the simulated disk is corrupted');
    this.#hasFailed = false;
    return await this.#medium.load();
  }

  write(write: StoreWrite<Command>, done: (failure: Error | null) => void): void {
    const { diskMs, diskFailure } = this.#faults;
    if (diskFailure > 0 && this.#rng.chance(diskFailure)) this.#hasFailed = true;
    if (diskMs === 0 && this.#pending.length === 0 && !this.#hasFailed) {
      this.#commit(write);
      return done(null);
    }
    this.#pending.push({ write, done });
    this.#sync();
  }

  /** Simulates group commit: one fsync covers all writes that were pending when it started. */
  #sync(): void {
    if (this.#isSyncing || this.#pending.length === 0) return;
    this.#isSyncing = true;
    const group = this.#pending.length;
    this.#later(() => {
      this.#isSyncing = false;
      if (this.#hasFailed) return this.#fail();
      const synced = this.#pending.splice(0, group);
      for (const { write } of synced) this.#commit(write);
      const incarnation = this.#incarnation;
      for (const { done } of synced) if (incarnation === this.#incarnation) done(null);
      this.#sync();
    });
  }

  #commit(write: StoreWrite<Command>): void {
    this.#medium.write(write, () => {});
    this.#observer.onDurable(write);
  }

  /** Fails all pending writes. Some of them may still turn out to be durable after a crash. */
  #fail(): void {
    const incarnation = this.#incarnation;
    for (const { done } of [...this.#pending]) {
      if (incarnation === this.#incarnation) done(new Error(writeFailure));
    }
  }

  saveSnapshot(meta: SnapshotMeta, data: Uint8Array, done: (failure: Error | null) => void): void {
    this.#observer.onSnapshot(meta.index, data.length);
    this.#soon(() => {
      if (this.#rng.chance(this.#faults.diskFailure)) {
        return done(new Error('the disk is full'));
      }
      this.#medium.saveSnapshot(meta, data, () => {});
      done(null);
    });
  }

  readSnapshot(
    index: SnapshotMeta['index'],
    offset: number,
    maxBytes: number,
    done: (part: SnapshotPart | null) => void,
  ): void {
    // Read the chunk immediately and delay only the callback, as the `LogStore` contract requires.
    this.#medium.readSnapshot(index, offset, maxBytes, (part) => this.#soon(() => done(part)));
  }

  compact(index: SnapshotMeta['index']): void {
    this.#medium.compact(index);
  }

  /** Marks the disk as corrupted. The node detects this when it next starts. */
  corrupt(): void {
    this.#isCorrupted = true;
  }

  get isCorrupted(): boolean {
    return this.#isCorrupted;
  }

  get isLost(): boolean {
    return this.#isCorrupted;
  }

  /** Simulates a power failure, in which a random prefix of the unsynced writes may survive. */
  crash(): void {
    this.#incarnation++;
    this.#isSyncing = false;
    const unsynced = this.#pending.splice(0).flatMap(({ write }) => partsOf(write));
    if (unsynced.length === 0 || this.#rng.chance(this.#faults.lostWrites)) return;
    const survivingCount = this.#rng.below(unsynced.length + 1);
    for (const part of unsynced.slice(0, survivingCount)) this.#commit(part);
  }

  #soon(action: () => void): void {
    if (this.#faults.diskMs === 0) action();
    else this.#later(action);
  }

  #later(action: () => void): void {
    const incarnation = this.#incarnation;
    this.#clock.after(this.#rng.around(this.#faults.diskMs), () => {
      if (incarnation === this.#incarnation) action();
    });
  }
}
