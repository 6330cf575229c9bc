/**
 * While a node is paused, requests wait in its pipe and in Maelstrom. They look new when they arrive,
 * although their clients may have left. So this detects pauses, to estimate the age of such requests.
 */

import type { Cancel, Clock } from '../../replica/index.ts';

/** The interval at which the process records that it is running. */
const periodMs = 250;

/** A gap longer than this counts as a pause. */
const minPauseMs = 1000;

/** How long the waiting requests take to arrive, in milliseconds. */
const arrivalMs = 250;

export class PauseDetector {
  readonly #clock: Clock;
  readonly stop: Cancel;
  #runningMs: number;
  /** The last pause, while requests from it may still arrive. */
  #pause: { readonly fromMs: number; readonly toMs: number } | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#runningMs = clock.now();
    this.stop = clock.every(periodMs, () => this.#noteRunning());
  }

  /** The earliest time at which a request that arrives now may have been sent. */
  earliestSentMs(): number {
    this.#noteRunning();
    return this.#pause?.fromMs ?? this.#runningMs;
  }

  #noteRunning(): void {
    const nowMs = this.#clock.now();
    if (nowMs - this.#runningMs > minPauseMs) {
      this.#pause = { fromMs: this.#pause?.fromMs ?? this.#runningMs, toMs: nowMs };
    } else if (this.#pause !== null && nowMs - this.#pause.toMs > arrivalMs) {
      this.#pause = null;
    }
    this.#runningMs = nowMs;
  }
}
