/**
 * Limits the work that a node has handed to Raft. An entry in the log must be applied by every node, even if its client
 * has gone. So excess work waits in front of the log, where it can still be dropped.
 *
 * No fixed limit fits, because a command may take microseconds or milliseconds to apply, and a long round trip needs
 * more in flight. Like a delay-based congestion window of TCP, the limit follows from each completed request: the cost
 * that was in flight with it, scaled by how far its delay was from the target.
 */

/** A request costs its size in bytes plus this, for the work of applying it. */
export const requestOverheadBytes = 256;

/** How long committed entries should wait for the state machine. Linearizable reads wait as long. */
const defaultApplyDelayMs = 100;

/** Queues in the network, the disks and the leader may take this fraction of a request's timeout. */
const latencyFraction = 1 / 3;

/** Latency alone never lowers the limit further, because it may come from an election or the distance. */
const minBytes = 32 * 1024;

/** The limit grows by at most this factor in a round trip. */
const maxGrowth = 4;

/** The measurements of a completed request. */
export interface Sample {
  readonly latencyMs: number;
  readonly timeoutMs: number;
  /** See `Replica.applyDelayMs`. */
  readonly applyDelayMs: number;
}

export class InFlightLimit {
  readonly #targetDelayMs: number;
  #limit: number;
  #inFlight = 0;
  #minLatencyMs = Number.POSITIVE_INFINITY;

  constructor(initial: number, targetDelayMs: number = defaultApplyDelayMs) {
    this.#limit = initial;
    this.#targetDelayMs = targetDelayMs;
  }

  get limit(): number {
    return this.#limit;
  }

  /** Whether another request of any cost may begin. */
  get hasRoom(): boolean {
    return this.#inFlight < this.#limit;
  }

  /** Returns the function that ends the request. Its sample is null if the request was refused. */
  begin(cost: number): (sample: Sample | null) => void {
    this.#inFlight += cost;
    const inFlight = this.#inFlight;
    return (sample) => {
      this.#inFlight -= cost;
      if (sample !== null) this.#adjust(inFlight, sample);
    };
  }

  #adjust(inFlight: number, { latencyMs, timeoutMs, applyDelayMs }: Sample): void {
    if (latencyMs < timeoutMs) this.#minLatencyMs = Math.min(this.#minLatencyMs, latencyMs);
    const baseMs = this.#minLatencyMs < timeoutMs ? this.#minLatencyMs : 0;
    const queuedMs = Math.max(1, latencyMs - baseMs);
    const byLatency = (inFlight * latencyFraction * (timeoutMs - baseMs)) / queuedMs;
    const byApplying = (inFlight * this.#targetDelayMs) / applyDelayMs;
    const fitting = Math.min(byApplying, Math.max(minBytes, byLatency));
    // The added constant lets the nodes converge to equal shares.
    if (fitting < inFlight) this.#limit = fitting + requestOverheadBytes;
    else this.#limit = Math.max(this.#limit, Math.min(fitting, maxGrowth * inFlight));
  }
}
