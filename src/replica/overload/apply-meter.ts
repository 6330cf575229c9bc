/** Measures the state machine's queueing delay, and how long it has blocked the event loop. */

import { Fifo } from '../../common/fifo.ts';
import type { Clock } from '../clock.ts';

/** How long the state machine may run before it yields to the event loop. */
const sliceMs = 5;

export class ApplyMeter {
  readonly #clock: Pick<Clock, 'now'>;
  /** When each unfinished task was queued. Tasks finish in this order. */
  readonly #queuedMs = new Fifo<number>();
  #lastDelayMs = 0;
  /** The time in the machine since it last yielded, less the time outside of it. */
  #busyMs = 0;
  #markMs = 0;
  #lastResultMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
  }

  /** The delay of the last task, or of the current one if that is longer already. */
  get delayMs(): number {
    const { first } = this.#queuedMs;
    return Math.max(this.#lastDelayMs, first === undefined ? 0 : this.#clock.now() - first);
  }

  get mustYield(): boolean {
    return this.#busyMs >= sliceMs;
  }

  noteQueued(): void {
    this.#queuedMs.push(this.#clock.now());
  }

  noteFinished(): void {
    this.#lastDelayMs = this.#clock.now() - (this.#queuedMs.shift() as number);
  }

  /** The time since the last call was spent outside the machine. */
  noteIdle(): void {
    this.#busyMs = Math.max(0, this.#busyMs - this.#lap());
  }

  /** The time since the last call was spent in the machine. */
  noteWork(): void {
    this.#busyMs += this.#lap();
  }

  /** Returns the service time of the result just produced, excluding the time spent queued behind earlier ones. */
  noteResult(): number {
    const startMs = Math.max(this.#lastResultMs, this.#queuedMs.first as number);
    this.#lastResultMs = this.#markMs;
    return this.#markMs - startMs;
  }

  noteYield(): void {
    this.#busyMs = 0;
  }

  #lap(): number {
    const lastMs = this.#markMs;
    this.#markMs = this.#clock.now();
    return this.#markMs - lastMs;
  }
}
