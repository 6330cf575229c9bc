/**
 * Measures the state machine's throughput for requests submitted to this node. Requests from other nodes are excluded,
 * because they may be much slower or faster to apply.
 */

import { requestOverheadBytes } from './in-flight-limit.ts';

/** The window of the moving average, in request bytes. It is wide enough to reflect occasional slow commands. */
const averagingBytes = 64 * 1024;

export class ApplySpeed {
  #bytes = 0;
  #ms = 0;

  /** The average throughput, or 0 before the first request. */
  get bytesPerMs(): number {
    return this.#bytes === 0 ? 0 : this.#bytes / this.#ms;
  }

  record(bytes: number, tookMs: number): void {
    const cost = bytes + requestOverheadBytes;
    const decay = averagingBytes / (averagingBytes + cost);
    this.#bytes = decay * this.#bytes + cost;
    this.#ms = decay * this.#ms + tookMs;
  }
}
