/**
 * Backpressure: limits the work that a node has submitted to Raft. Every node must apply every log entry, even if its
 * client has given up. Excess work is therefore queued before it reaches the log, where it can still be dropped.
 *
 * No fixed limit works, because a command may take microseconds or milliseconds to apply, and a long round trip needs
 * more work in flight. Like a delay-based TCP congestion window, the limit is recomputed from each completed request:
 * the cost that was in flight with it, scaled by the ratio of the target delay to the measured delay.
 */

import type { MachineLoad } from '../observer.ts';

/** A request costs its size in bytes plus this, for the work of applying it. */
export const requestOverheadBytes = 256;

/** The target delay between commit and apply. Linearizable reads incur the same delay. */
const defaultApplyDelayMs = 100;

/** Queues in the network, the disks and the leader may take this fraction of a request's timeout. */
const latencyFraction = 1 / 3;

/** Latency alone never lowers the limit below this, because an election or a distant peer may be its cause. */
const minBytes = 32 * 1024;

/**
 * Each node may always use this fraction of the target delay. A lower limit would not fix delay caused by other nodes.
 */
const guaranteedFraction = 1 / 4;

/** Beyond the measured apply throughput, the limit grows by at most this factor per round trip. */
const maxGrowth = 4;

/** At this latency or above, gradual growth would make a burst miss its deadline, so the limit starts high. */
const highLatency = { latencyMs: 50, initialBytes: 4 * 1024 * 1024 };

/** The measurements of a completed request. */
export interface Sample {
  readonly latencyMs: number;
  readonly timeoutMs: number;
  readonly load: MachineLoad;
}

export class InFlightLimit {
  readonly #targetDelayMs: number;
  #limit: number;
  #inFlight = 0;
  #hasShrunk = false;
  #minLatencyMs = Number.POSITIVE_INFINITY;

  constructor(initial: number, targetDelayMs: number = defaultApplyDelayMs) {
    this.#limit = initial;
    this.#targetDelayMs = targetDelayMs;
  }

  get limit(): number {
    const isHighLatency =
      Number.isFinite(this.#minLatencyMs) && this.#minLatencyMs >= highLatency.latencyMs;
    return isHighLatency && !this.#hasShrunk
      ? Math.max(this.#limit, highLatency.initialBytes)
      : this.#limit;
  }

  /** Whether another request of any cost may begin. */
  get hasCapacity(): boolean {
    return this.#inFlight < this.limit;
  }

  /** Returns the function that ends the request. Its sample is null if the request was rejected. */
  begin(cost: number): (sample: Sample | null) => void {
    this.#inFlight += cost;
    const inFlight = this.#inFlight;
    return (sample) => {
      this.#inFlight -= cost;
      if (sample !== null) this.#adjust(inFlight, sample);
    };
  }

  #adjust(inFlight: number, { latencyMs, timeoutMs, load }: Sample): void {
    if (latencyMs < timeoutMs) this.#minLatencyMs = Math.min(this.#minLatencyMs, latencyMs);
    const baseMs = this.#minLatencyMs < timeoutMs ? this.#minLatencyMs : 0;
    const queuedMs = Math.max(1, latencyMs - baseMs);
    const byLatency = (inFlight * latencyFraction * (timeoutMs - baseMs)) / queuedMs;
    const bySpeed = this.#targetDelayMs * load.ownBytesPerMs;
    const guaranteed = Math.min(minBytes, guaranteedFraction * bySpeed);
    const byDelay = (inFlight * this.#targetDelayMs) / load.delayMs;
    const sustainable = Math.min(Math.max(guaranteed, byDelay), Math.max(minBytes, byLatency));
    if (sustainable < inFlight) {
      // The added constant lets the nodes converge to equal shares.
      this.#limit = sustainable + requestOverheadBytes;
      this.#hasShrunk = true;
      return;
    }
    // An unused limit stays small, because the next burst may have slower commands.
    const wanted = Math.max(maxGrowth * inFlight, 2 * inFlight >= this.#limit ? bySpeed : 0);
    this.#limit = Math.max(this.#limit, Math.min(sustainable, wanted));
  }
}
