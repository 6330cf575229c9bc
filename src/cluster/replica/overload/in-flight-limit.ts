/**
 * Backpressure: limits the work that a node has submitted to Raft. Every node must apply every log entry, even if its
 * client has given up. Excess work is therefore queued before it reaches the log, where it can still be dropped.
 *
 * No fixed limit works, because a command may take microseconds or milliseconds to apply, and a long round trip needs
 * more work in flight. Like a delay-based TCP congestion window, the limit is recomputed whenever a request completes:
 * the total cost that was in flight with that request is scaled by the ratio of the target delay to the measured delay.
 */

/** The current load of a replica's state machine. */
export interface MachineLoad {
  /** How long it takes to apply an entry after its commit, including the wait for earlier ones. */
  readonly delayMs: number;
  /** The state machine's throughput for requests submitted to this node, or 0 before the first request. */
  readonly ownBytesPerMs: number;
}

/** The fixed cost added to each request's size in bytes, to account for the work of applying it. */
export const requestOverheadBytes = 256;

/** The target delay between commit and apply. Linearizable reads incur the same delay. */
const defaultApplyDelayMs = 100;

/** The fraction of a request's timeout that it may spend queued in the network, at the disks and at the leader. */
const latencyFraction = 1 / 3;

/**
 * High latency alone never reduces the in-flight limit below this size, because the cause may be an election or a
 * distant peer rather than overload.
 */
const minBytes = 32 * 1024;

/**
 * Each node may always have enough work in flight to occupy the state machine for this fraction of the target apply
 * delay. Throttling it further would not remove delay caused by other nodes' requests.
 */
const guaranteedFraction = 1 / 4;

/** The maximum growth factor of the in-flight limit per round trip, unless the measured throughput justifies more. */
const maxGrowth = 4;

/**
 * If the minimum request latency is at least `latencyMs`, the in-flight limit starts at `initialBytes`. Ramping up over
 * several slow round trips would make a burst of requests miss its deadline.
 */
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

  /** Whether the work in flight is below the limit. If so, one more request may start, whatever its cost. */
  get hasCapacity(): boolean {
    return this.#inFlight < this.limit;
  }

  /**
   * Counts a request as in flight. Call the returned function with its measurements, or with null if it is rejected.
   */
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
      // Add a constant to the reduced limit, so that nodes that submit requests concurrently converge to equal shares
      // of the throughput.
      this.#limit = sustainable + requestOverheadBytes;
      this.#hasShrunk = true;
      return;
    }
    // Raise the limit only if much of it is in use. A limit far above the work that is in flight would be unsafe,
    // because the next burst may contain slower commands.
    const grownLimit = Math.max(maxGrowth * inFlight, 2 * inFlight >= this.#limit ? bySpeed : 0);
    this.#limit = Math.max(this.#limit, Math.min(sustainable, grownLimit));
  }
}
