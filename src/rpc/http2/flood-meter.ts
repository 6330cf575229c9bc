/** Detects a sustained flood of events from a peer, while tolerating a single burst. */

const periodMs = 1000;

export class FloodMeter {
  readonly #most: number;
  #count = 0;
  /** When the count last exceeded the limit, in milliseconds. */
  #fullAtMs = Number.NEGATIVE_INFINITY;

  /** @param maxPerSecond the number of events that are allowed per second */
  constructor(most: number) {
    this.#most = most;
  }

  /** Counts an event. Returns true if the rate limit is exceeded. */
  add(): boolean {
    if (++this.#count <= this.#most) return false;
    const nowMs = performance.now();
    const isFlood = nowMs - this.#fullAtMs < periodMs;
    this.#fullAtMs = nowMs;
    this.#count = 0;
    return isFlood;
  }

  /** Resets the count. Call this when the connection has made progress. */
  clear(): void {
    this.#count = 0;
  }
}
