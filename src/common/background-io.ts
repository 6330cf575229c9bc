/**
 * Limits the thread pool usage of background I/O: backups, log files, certificates, DNS lookups, password hashing and
 * the scrub (the periodic verification of stored files).
 *
 * Node.js has one pool of four threads for a process and all its workers, and the Raft log writes through it. A call
 * that hangs keeps its thread, and cannot be cancelled. The pool size is fixed at first use, before this code is
 * loaded. So each background call needs one of three slots, and the fourth thread stays free:
 *
 * | work                 | slots   | concurrency         | maximum duration           |
 * |----------------------|---------|---------------------|----------------------------|
 * | an auxiliary volume  | 0, 1    | one call per volume | unbounded                  |
 * | DNS lookups          | 2       | one                 | the timeout in resolv.conf |
 * | passwords, the scrub | 0, 1, 2 | any                 | short                      |
 *
 * So one hanging volume delays no other work, and any number of them delay only other auxiliary volumes.
 */

import { threadId, workerData } from 'node:worker_threads';
import { systemTimers, type Timers } from './system-timers.ts';

export interface Lane {
  readonly slots: readonly number[];
  /** A uint32 that identifies the lane (queue). Calls with the same ID run one at a time, unless the ID is 0. */
  readonly id: number;
}

export const dnsLane: Lane = { slots: [2], id: 0 };
export const shortTaskLane: Lane = { slots: [2, 1, 0], id: 0 };
export const volumeLane = (id: number): Lane => ({ slots: [0, 1], id });

/**
 * Allocates the shared memory that tracks the three thread pool slots. Each slot has a 64-bit cell, which is 0 if the
 * slot is free. Otherwise the upper 32 bits identify the owning thread, and the lower 32 bits hold the lane ID. The
 * two remaining cells hold shared scheduler state, and the constant `cell` gives their indexes.
 */
export const newCells = (): BigUint64Array => new BigUint64Array(new SharedArrayBuffer(5 * 8));
const cell = { hasWorkers: 3, lastWaiter: 4 } as const;
const threadTagOf = (thread: number): bigint => BigInt(thread + 1) << 32n;

/** How often a thread checks whether another one has freed a slot, in milliseconds. */
const pollMs = 2;

/** Schedules one JavaScript thread's background I/O on the thread pool slots that all threads share. */
export class BackgroundIo {
  readonly #timers: Timers;
  readonly #cells: BigUint64Array;
  readonly #threadTag: bigint;
  /** The calls that are waiting for a thread pool slot, oldest first. */
  readonly #waiting = new Set<{ readonly lane: Lane; readonly begin: (slot: number) => void }>();
  #cancelPoll = (): void => {};
  #isYielding = false;

  /** @param cells the shared memory from `newCells`; all threads of a process must pass the same array */
  constructor(timers: Timers, cells: BigUint64Array = newCells(), thread = 0) {
    this.#timers = timers;
    this.#cells = cells;
    this.#threadTag = threadTagOf(thread);
    if (thread !== 0) Atomics.store(cells, cell.hasWorkers, 1n);
  }

  /** @param work must use one thread of the pool at a time, and must not wait for other background I/O */
  async run<Result>(lane: Lane, work: () => Promise<Result>): Promise<Result> {
    const slot = await new Promise<number>((begin) => {
      this.#waiting.add({ lane, begin });
      this.#admit();
    });
    try {
      return await work();
    } finally {
      Atomics.store(this.#cells, slot, 0n);
      const waiter = Atomics.exchange(this.#cells, cell.lastWaiter, 0n);
      // Let a waiting thread go first. Otherwise this thread would retake the freed slot before the waiting one polls.
      this.#isYielding ||= waiter !== 0n && waiter !== this.#threadTag;
      if (this.#isYielding) this.#pollAfter(2 * pollMs);
      else this.#admit();
    }
  }

  /** Wraps an async iterable, such as a disk scrub, so that each step waits for a free thread pool slot. */
  async *steps<Step>(source: AsyncIterable<Step>): AsyncIterable<Step> {
    const steps = source[Symbol.asyncIterator]();
    const next = () => this.run(shortTaskLane, () => steps.next());
    try {
      for (let step = await next(); !step.done; step = await next()) yield step.value;
    } finally {
      await steps.return?.();
    }
  }

  /** The number of thread pool slots in use by calls with this lane's ID, across all threads. 0 if the ID is 0. */
  heldBy({ slots, id }: Lane): number {
    const idAt = (slot: number): bigint => BigInt.asUintN(32, Atomics.load(this.#cells, slot));
    return id === 0 ? 0 : slots.filter((slot) => idAt(slot) === BigInt(id)).length;
  }

  slotsOf(thread: number): number[] {
    const threadTagAt = (slot: number): bigint => (Atomics.load(this.#cells, slot) >> 32n) << 32n;
    return shortTaskLane.slots.filter((slot) => threadTagAt(slot) === threadTagOf(thread));
  }

  /** Frees the thread pool slots still held by a worker thread that has exited. */
  releaseAll(thread: number): void {
    for (const slot of this.slotsOf(thread)) Atomics.store(this.#cells, slot, 0n);
  }

  #admit(): void {
    if (this.#isYielding) return;
    const full = new Set<Lane>();
    for (const call of this.#waiting) {
      const slot = full.has(call.lane) ? null : this.#take(call.lane);
      if (slot === null) {
        full.add(call.lane);
      } else {
        this.#waiting.delete(call);
        call.begin(slot);
      }
    }
    if (full.size === 0 || Atomics.load(this.#cells, cell.hasWorkers) === 0n) return;
    Atomics.store(this.#cells, cell.lastWaiter, this.#threadTag);
    this.#pollAfter(pollMs);
  }

  #take(lane: Lane): number | null {
    const cellValue = this.#threadTag | BigInt(lane.id);
    const slot = lane.slots.find(
      (it) => Atomics.compareExchange(this.#cells, it, 0n, cellValue) === 0n,
    );
    if (slot === undefined) return null;
    // A lane (queue) with a non-zero ID may hold only one slot. Check this after claiming the slot, so that two racing
    // threads cannot both succeed.
    if (this.heldBy(lane) <= 1) return slot;
    Atomics.store(this.#cells, slot, 0n);
    return null;
  }

  #pollAfter(ms: number): void {
    this.#cancelPoll();
    this.#cancelPoll = this.#timers.after(ms, () => {
      this.#isYielding = false;
      this.#admit();
    });
  }
}

/** The shared memory that tracks thread pool slots. Spread it into the `workerData` of a store member's thread. */
export const sharedBudget: { readonly raftwrightSideWork: BigUint64Array } = {
  raftwrightSideWork: workerData?.raftwrightSideWork ?? newCells(),
};

/**
 * The process-wide background I/O scheduler. Its slots are shared only with worker threads that run store members,
 * because only those threads have their slots released when they exit.
 */
export const backgroundIo: BackgroundIo = new BackgroundIo(
  systemTimers,
  sharedBudget.raftwrightSideWork,
  threadId,
);
