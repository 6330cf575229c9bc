/** Measures the apply throughput for this node's own requests. Other nodes' requests may be much slower or faster. */

import { requestOverheadBytes } from './in-flight-limit.ts';

/** The speed is averaged over about this much work, so that rare slow commands count. */
const averagingBytes = 64 * 1024;

export class ApplySpeed {
  #bytes = 0;
  #ms = 0;

  /** The average throughput, or 0 before the first request. */
  get bytesPerMs(): number {
    return this.#bytes === 0 ? 0 : this.#bytes / this.#ms;
  }

  note(bytes: number, tookMs: number): void {
    const cost = bytes + requestOverheadBytes;
    const decay = averagingBytes / (averagingBytes + cost);
    this.#bytes = decay * this.#bytes + cost;
    this.#ms = decay * this.#ms + tookMs;
  }
}
