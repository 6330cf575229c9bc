/**
 * Detects that this process was paused, in order to estimate the true age of requests. During a pause, requests queue
 * up in the stdin pipe and in Maelstrom. They look new when they arrive, but their clients may have timed out.
 */

import type { Cancel, Clock } from '../../replica/index.ts';

/** The interval at which the process records that it is running. */
const periodMs = 250;

/** If the process has not run for longer than this, it is considered to have been paused. */
const minPauseMs = 1000;

/** For this long after a pause, incoming requests are assumed to have been sent during the pause. In milliseconds. */
const arrivalMs = 250;

export class PauseDetector {
  readonly #clock: Clock;
  readonly stop: Cancel;
  #runningMs: number;
  /** The most recent pause, or null once all requests sent during that pause should have arrived. */
  #pause: { readonly fromMs: number; readonly toMs: number } | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#runningMs = clock.now();
    this.stop = clock.every(periodMs, () => this.#recordRunning());
  }

  /** The earliest time at which a request that arrives now may have been sent. */
  earliestSentMs(): number {
    this.#recordRunning();
    return this.#pause?.fromMs ?? this.#runningMs;
  }

  #recordRunning(): void {
    const nowMs = this.#clock.now();
    if (nowMs - this.#runningMs > minPauseMs) {
      this.#pause = { fromMs: this.#pause?.fromMs ?? this.#runningMs, toMs: nowMs };
    } else if (this.#pause !== null && nowMs - this.#pause.toMs > arrivalMs) {
      this.#pause = null;
    }
    this.#runningMs = nowMs;
  }
}
