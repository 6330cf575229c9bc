/** Limits concurrent reads. Each running read holds a slot; other reads wait in a queue until their deadline, if they have one. */

import {
  DeadlineQueue,
  type QueuedRequest,
} from '../../../cluster/replica/overload/deadline-queue.ts';
import type { Clock } from '../../../replica/index.ts';
import type { UnaryCall } from '../../rpc/grpc/server.ts';
import { callBytes, type MemoryAccount } from '../../rpc/memory-shares.ts';

type Caller = Pick<UnaryCall, 'account' | 'timeoutMs' | 'elapsedMs' | 'isOver'>;

/** Frees a slot. */
export type Release = () => void;

interface Waiter extends QueuedRequest {
  readonly call: Caller;
  readonly resolve: (release: Release) => void;
  readonly reject: (error: unknown) => void;
}

/** Concurrency is limited so that each read should finish within this fraction of its timeout. */
const runningFraction = 1 / 4;

export class ReadSlots {
  readonly #maxSlots: number;
  readonly #clock: Pick<Clock, 'after' | 'now'>;
  readonly #isAdaptive: boolean;
  #slots: number;
  /** An estimate of how long the last read would have taken without concurrent reads. */
  #uncontendedMs = 0;
  #running = 0;
  readonly #runningByAccount = new Map<MemoryAccount, number>();
  readonly #waiting: DeadlineQueue<Waiter>;

  /** @param isAdaptive whether fewer slots are used while the reads slow each other down too much */
  constructor(maxSlots: number, clock: Pick<Clock, 'after' | 'now'>, isAdaptive = false) {
    this.#maxSlots = Math.max(2, Math.floor(maxSlots));
    this.#slots = this.#maxSlots;
    this.#clock = clock;
    this.#isAdaptive = isAdaptive;
    this.#waiting = new DeadlineQueue({
      clock,
      onDrop({ call, resolve, reject }) {
        call.account.requests.release(callBytes);
        if (call.isOver) resolve(() => {});
        else reject(call.account.refuse());
      },
    });
  }

  get hasWaiters(): boolean {
    return this.#waiting.size > 0;
  }

  /** Takes a slot, or returns null if none is free. */
  tryAcquire(call: Caller): Release | null {
    return this.#hasSlotFor(call) ? this.#occupy(call) : null;
  }

  /** Waits for a slot, or until the call is over. Rejects with "too many requests" if the read could not finish in time. */
  acquire(call: Caller): Promise<Release> {
    const { account, timeoutMs, elapsedMs = 0 } = call;
    if (!account.requests.take(callBytes)) return Promise.reject(account.refuse());
    const startMs = this.#clock.now() - elapsedMs;
    const deadlineMs = startMs + timeoutMs;
    const times = { startMs, deadlineMs, latestMs: deadlineMs };
    return new Promise((resolve, reject) =>
      this.#waiting.add({ client: account, cost: 1, call, resolve, reject, ...times }),
    );
  }

  /** One connection gets at most half of the slots. */
  #hasSlotFor({ account, timeoutMs }: Caller): boolean {
    // A limit that was lowered by reads with short timeouts must not apply to reads with long ones.
    const slots = Math.max(this.#slots, this.#slotsWithin(timeoutMs));
    return (this.#runningByAccount.get(account) ?? 0) < slots - this.#running;
  }

  #occupy({ account, timeoutMs }: Caller): Release {
    this.#count(account, 1);
    const startMs = this.#clock.now();
    const runningAtStart = this.#running;
    return () => {
      const heldMs = this.#clock.now() - startMs;
      if (this.#isAdaptive) this.#adapt(Math.max(runningAtStart, this.#running), heldMs, timeoutMs);
      this.#count(account, -1);
      this.#waiting.recordServed(heldMs);
      this.#admit();
    };
  }

  /** Adjusts the concurrency limit after a read that took `heldMs` with `running` concurrent reads. */
  #adapt(running: number, heldMs: number, timeoutMs: number): void {
    this.#uncontendedMs = heldMs / running;
    const slots = this.#slotsWithin(timeoutMs);
    this.#slots = slots < running ? slots : Math.max(this.#slots, slots);
  }

  /** How many reads as expensive as the last one can run concurrently and still finish well within `timeoutMs`. */
  #slotsWithin(timeoutMs: number): number {
    const fitting = Math.floor((runningFraction * timeoutMs) / Math.max(1, this.#uncontendedMs));
    return Math.max(1, Math.min(this.#maxSlots, fitting));
  }

  #admit(): void {
    while (this.hasWaiters && this.#running < this.#maxSlots) {
      const next = this.#waiting.take(1, ({ call }) => this.#hasSlotFor(call));
      if (next === null) return;
      next.call.account.requests.release(callBytes);
      next.resolve(this.#occupy(next.call));
    }
  }

  #count(account: MemoryAccount, change: number): void {
    this.#running += change;
    const accountRunning = (this.#runningByAccount.get(account) ?? 0) + change;
    if (accountRunning === 0) this.#runningByAccount.delete(account);
    else this.#runningByAccount.set(account, accountRunning);
  }
}
