/**
 * Bounds how long a request has waited before it arrived. It looks new, but its client may be about to time out.
 *
 * A request may be as old as the last moment at which the node found its input empty. The event loop reads all waiting
 * input between two polls of this class, so a process that is paused or starved of CPU time needs no special rule.
 * Maelstrom may need a moment to write what it has queued, so the poll that counts is a few polls back.
 *
 * A request can also wait in Maelstrom, which delivers a node's messages one at a time, and sleeps for the latency of each
 * peer's message (`recv!` in its net.clj). A request that is sent meanwhile arrives right after that message. It was sent
 * after the input before it, because Maelstrom would otherwise have delivered it first.
 */

import type { Cancel, Clock } from '../../replica/clock.ts';

const pollMs = 80;
const pollCount = 4;

/**
 * The longest latency of one message, in round trips and at least in milliseconds. A longer gap comes from a partition,
 * during which no request waits.
 */
const maxLatency = { roundTrips: 10, minMs: 1000 };

export class RequestAge {
  readonly #clock: Clock;
  readonly #roundTripMs: () => number;
  readonly stop: Cancel;
  /** The times of the last polls, oldest first. */
  #polledMs: number[];
  #inputMs: number;

  constructor(clock: Clock, roundTripMs: () => number) {
    this.#clock = clock;
    this.#roundTripMs = roundTripMs;
    this.#inputMs = clock.now();
    this.#polledMs = Array(pollCount).fill(this.#inputMs);
    this.stop = clock.every(pollMs, () => {
      this.#polledMs = [...this.#polledMs.slice(1), clock.now()];
    });
  }

  /** Call this for each incoming message, before it is handled. */
  recordInput(isFromPeer: boolean): void {
    const nowMs = this.#clock.now();
    if (isFromPeer && this.#inputMs < (this.#polledMs.at(-2) as number)) {
      const maxMs = Math.max(maxLatency.minMs, maxLatency.roundTrips * this.#roundTripMs());
      const sleptSinceMs = Math.max(this.#inputMs, nowMs - maxMs);
      this.#polledMs = this.#polledMs.map((atMs) => Math.min(atMs, sleptSinceMs));
    }
    this.#inputMs = nowMs;
  }

  /** The earliest time at which a message that arrives now may have been sent. */
  get earliestSentMs(): number {
    return this.#polledMs[0] as number;
  }
}
