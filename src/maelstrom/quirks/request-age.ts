/**
 * Bounds how long a request has waited before it arrived. It looks new, but its client may be about to time out:
 *
 * - Maelstrom delivers a node's messages one at a time, and sleeps for the latency of each peer's message (`recv!` in
 *   its net.clj). A request that is sent meanwhile arrives right after that message. It was sent after the input before
 *   it, because Maelstrom would otherwise have delivered it first.
 * - While this process is paused, requests wait in Maelstrom and in the stdin pipe.
 */

import type { Cancel, Clock } from '../../replica/index.ts';

/** The interval at which the process records that it is running. */
const periodMs = 250;

/** If the process has not run for longer than this, it is considered to have been paused. */
const minPauseMs = 1000;

/** The requests that have waited during a gap in the input arrive within this time after it. Shorter gaps are ignored. */
const arrivalMs = 250;

/**
 * The longest latency of one message, in round trips and at least in milliseconds. A longer gap comes from a partition,
 * during which no request waits.
 */
const maxLatency = { roundTrips: 10, minMs: 1000 };

export class RequestAge {
  readonly #clock: Clock;
  readonly #roundTripMs: () => number;
  readonly stop: Cancel;
  #runningMs: number;
  #inputMs: number;
  /** The latest time span during which requests may have waited. */
  #gap = { fromMs: 0, toMs: Number.NEGATIVE_INFINITY };

  constructor(clock: Clock, roundTripMs: () => number) {
    this.#clock = clock;
    this.#roundTripMs = roundTripMs;
    this.#runningMs = clock.now();
    this.#inputMs = this.#runningMs;
    this.stop = clock.every(periodMs, () => this.#recordRunning());
  }

  /** Call this for each incoming message, before it is handled. */
  recordInput(isFromPeer: boolean): void {
    const nowMs = this.#recordRunning();
    if (isFromPeer && nowMs - this.#inputMs > arrivalMs) {
      const maxMs = Math.max(maxLatency.minMs, maxLatency.roundTrips * this.#roundTripMs());
      this.#recordGap(Math.max(this.#inputMs, nowMs - maxMs), nowMs, nowMs);
    }
    this.#inputMs = nowMs;
  }

  /** The longest time that the latest incoming message may have waited, in milliseconds. */
  get maxMs(): number {
    const { fromMs, toMs } = this.#gap;
    return this.#inputMs - toMs > arrivalMs ? 0 : this.#inputMs - fromMs;
  }

  #recordRunning(): number {
    const nowMs = this.#clock.now();
    if (nowMs - this.#runningMs > minPauseMs)
      this.#recordGap(this.#runningMs, nowMs, this.#runningMs);
    this.#runningMs = nowMs;
    return nowMs;
  }

  /** Joins a gap with the one before it, if that one's requests may not all have arrived at `atMs`. */
  #recordGap(fromMs: number, toMs: number, atMs: number): void {
    const isContinued = atMs - this.#gap.toMs <= arrivalMs;
    this.#gap = { fromMs: isContinued ? Math.min(fromMs, this.#gap.fromMs) : fromMs, toMs };
  }
}
