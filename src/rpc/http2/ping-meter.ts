/** Detects a client that pings too often, following gRPC's keepalive enforcement policy. */

/** More early pings than this end a connection. */
const maxEarlyPings = 2;

export class PingMeter {
  readonly #minIntervalMs: number;
  #earlyPings = 0;
  #lastMs: number | null = null;

  /** @param minIntervalMs the minimum time between two pings */
  constructor(minIntervalMs: number) {
    this.#minIntervalMs = minIntervalMs;
  }

  /** Counts a ping. Returns whether there were too many. */
  add(): boolean {
    const nowMs = performance.now();
    if (this.#lastMs !== null && nowMs - this.#lastMs < this.#minIntervalMs) this.#earlyPings++;
    this.#lastMs = nowMs;
    return this.#earlyPings > maxEarlyPings;
  }

  /** Called after data was sent. Clients answer data with pings, to measure the network. */
  clear(): void {
    this.#earlyPings = 0;
    this.#lastMs = null;
  }
}
