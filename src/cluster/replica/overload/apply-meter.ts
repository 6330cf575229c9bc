/** Measures the state machine's queueing delay, and how long it has blocked the event loop. */

import { Fifo } from '../../../common/fifo.ts';
import type { Clock } from '../../../replica/clock.ts';

/** How long the state machine may run before it yields to the event loop. */
const sliceMs = 5;

export class ApplyMeter {
  readonly #clock: Pick<Clock, 'now'>;
  /** When each unfinished task was queued. Tasks finish in this order. */
  readonly #queuedMs = new Fifo<number>();
  #lastDelayMs = 0;
  /**
   * How much of its time slice the state machine has used. Time in the state machine adds to this value, and time
   * outside it is subtracted, down to 0. Yielding to the event loop resets it.
   */
  #busyMs = 0;
  #markMs = 0;
  #lastResultMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
  }

  /** The latency of the last completed task, or the age of the oldest unfinished task if that is greater. */
  get delayMs(): number {
    const { first } = this.#queuedMs;
    return Math.max(this.#lastDelayMs, first === undefined ? 0 : this.#clock.now() - first);
  }

  get mustYield(): boolean {
    return this.#busyMs >= sliceMs;
  }

  recordQueued(): void {
    this.#queuedMs.push(this.#clock.now());
  }

  recordFinished(): void {
    this.#lastDelayMs = this.#clock.now() - (this.#queuedMs.shift() as number);
  }

  /** Counts the time since the last `recordIdle` or `recordWork` call as spent outside the state machine. */
  recordIdle(): void {
    this.#busyMs = Math.max(0, this.#busyMs - this.#lap());
  }

  /** Counts the time since the last `recordIdle` or `recordWork` call as spent in the state machine. */
  recordWork(): void {
    this.#busyMs += this.#lap();
  }

  /** Returns how long the command or query that just finished took, excluding time queued behind earlier ones. */
  recordResult(): number {
    const startMs = Math.max(this.#lastResultMs, this.#queuedMs.first as number);
    this.#lastResultMs = this.#markMs;
    return this.#markMs - startMs;
  }

  recordYield(): void {
    this.#busyMs = 0;
  }

  #lap(): number {
    const lastMs = this.#markMs;
    this.#markMs = this.#clock.now();
    return this.#markMs - lastMs;
  }
}
