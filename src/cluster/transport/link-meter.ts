/**
 * Measures the round-trip time, backlog and throughput of the link to one peer. The meter uses no sockets, so the
 * simulator shares it. docs/internals/protocol/links.md explains the design.
 */

import type { Clock, LinkMeasures } from '../../replica/index.ts';
import { type Pong, SendingMeter } from './lane-meter.ts';
import type { Lane } from './network.ts';
import { pingIntervalMs, silenceMs } from './tcp/options.ts';

/** The number of round-trip samples to keep, which covers one minute. */
const maxSamples = 120;

/** The typical round-trip time is the median of this many recent samples. */
const medianSamples = 7;

/**
 * The longest round trip that one lost packet can explain: TCP detects the loss within two round trips plus Linux's
 * minimum RTO of 200 ms. A longer sample was caused by an outage or a pause, and does not predict future latency.
 */
const withLossMs = (medianMs: number): number => 3 * medianMs + 250;

/** The response timeout, as a multiple of the worst round-trip time. */
const timeoutRoundTrips = 2;

/**
 * The minimum response timeout of a saturated link. Such a link drops packets, and TCP's first retransmission may take
 * this long. (RFC 6298, section 2)
 */
export const slowLinkTimeoutMs = 1000;

const maxTimeoutMs = 10_000;

/** A link counts as slow for this long after a slow transfer was observed, in milliseconds. */
const slowMemoryMs = 10_000;

/** The time constant of the throughput's moving average, in milliseconds. */
const rateWindowMs = 5000;

/**
 * Throughput is measured only while at least this many bytes are unacknowledged. With fewer, the connection may be
 * limited by a lack of data rather than by its bandwidth.
 */
const minBacklogBytes = 1024;

/**
 * Multiplies the silence timeout if only one of the two connections to a peer is silent, because TCP may just be
 * backing off on that connection.
 */
const singleLaneSilenceFactor = 5;

type LaneMeters = { readonly [L in Lane]: SendingMeter };

const createLanes = (): LaneMeters => ({ main: new SendingMeter(), bulk: new SendingMeter() });

export class LinkMeter {
  readonly #clock: Pick<Clock, 'now'>;
  #lanes = createLanes();
  /** The latest round trips. */
  #samples: number[] = [];
  #sampledAtMs = Number.NEGATIVE_INFINITY;
  #medianMs: number | null = null;
  #worstMs = 0;
  #slowAtMs = Number.NEGATIVE_INFINITY;
  /** When the current backlog of the bulk lane was first observed; null if there is none. */
  #backlogSinceMs: number | null = null;
  /** The pong on the bulk connection that began the current throughput sample. Null unless that lane is saturated. */
  #rateSampleStart: { readonly receivedBytes: number; readonly atMs: number } | null = null;
  /** The bytes transferred while the lane was saturated, and the transfer time. Older samples have less weight. */
  readonly #transferred = { bytes: 0, ms: 0 };

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
  }

  /** The lanes of the current connection to the peer. */
  get lanes(): LaneMeters {
    return this.#lanes;
  }

  /**
   * Resets the meter when the connection ends. The estimates are kept until the next connection has its own samples.
   */
  restart(): void {
    this.#lanes = createLanes();
    this.#samples = [];
    this.#backlogSinceMs = null;
    this.#rateSampleStart = null;
  }

  recordRoundTrip(ms: number): void {
    const samples = this.#samples;
    const nowMs = this.#clock.now();
    const isAfterOutage = (samples.at(-1) ?? 0) > withLossMs(this.#medianMs ?? ms);
    // Pings that were delayed by an outage are answered together, and count as one sample.
    if (isAfterOutage && nowMs - this.#sampledAtMs < pingIntervalMs / 2) return;
    this.#sampledAtMs = nowMs;
    samples.push(ms);
    if (samples.length > maxSamples) samples.shift();
    const latest = samples.slice(-medianSamples).sort((a, b) => a - b);
    const medianMs = latest[(latest.length - 1) >> 1] ?? ms;
    this.#medianMs = medianMs;
    const representative = samples.filter((sample) => sample <= withLossMs(medianMs));
    // Ignore the longest sample, because it may be a single stall of a process.
    this.#worstMs = Math.max(medianMs, representative.sort((a, b) => b - a)[1] ?? 0);
  }

  /** Records a pong. Returns true if transfers to the peer are slow. */
  recordPong(lane: Lane, pong: Pong): boolean {
    const roundTripMs = this.#lanes[lane].recordPong(pong, this.#clock.now());
    if (lane === 'main' && roundTripMs !== null) this.recordRoundTrip(roundTripMs);
    const isSlow = (lane === 'bulk' && this.#hasLastingBacklog()) || pong.isSlow;
    if (isSlow) this.recordSlowTransfer();
    if (lane === 'bulk') this.#measureRate(isSlow);
    return isSlow;
  }

  /** Records a slow transfer of a large message to or from the peer. */
  recordSlowTransfer(): void {
    this.#slowAtMs = this.#clock.now();
  }

  /**
   * Whether the bulk connection has a sustained backlog, which indicates saturation even if all messages are small. The
   * backlog after an outage drains too quickly to qualify.
   */
  #hasLastingBacklog(): boolean {
    const nowMs = this.#clock.now();
    this.#backlogSinceMs =
      this.#backlogMs > pingIntervalMs ? (this.#backlogSinceMs ?? nowMs) : null;
    return nowMs - (this.#backlogSinceMs ?? nowMs) >= pingIntervalMs / 2;
  }

  #measureRate(isSlow: boolean): void {
    const { receivedBytes, waitingBytes } = this.#lanes.bulk;
    const [sampleStart, transferred, atMs] = [
      this.#rateSampleStart,
      this.#transferred,
      this.#clock.now(),
    ];
    if (sampleStart !== null) {
      const decay = Math.exp((sampleStart.atMs - atMs) / rateWindowMs);
      transferred.bytes = decay * transferred.bytes + receivedBytes - sampleStart.receivedBytes;
      transferred.ms = decay * transferred.ms + atMs - sampleStart.atMs;
    }
    this.#rateSampleStart =
      isSlow && waitingBytes >= minBacklogBytes ? { receivedBytes, atMs } : null;
  }

  get #backlogMs(): number {
    return Math.max(0, this.#lanes.bulk.waitedMs(this.#clock.now()) - (this.#medianMs ?? 0));
  }

  get #timeoutMs(): number {
    const isSlow = this.#clock.now() - this.#slowAtMs < slowMemoryMs;
    const byRoundTrips = Math.min(timeoutRoundTrips * this.#worstMs, maxTimeoutMs);
    return Math.max(byRoundTrips, isSlow ? slowLinkTimeoutMs : 0);
  }

  /** The peer is considered dead once both connections to it have been silent for this long. */
  get silenceMs(): number {
    return Math.max(silenceMs, 3 * this.#timeoutMs);
  }

  /** Whether the peer is considered dead, given how long each lane has been silent. */
  isPeerDead(mainMs: number, bulkMs: number): boolean {
    const limitMs = this.silenceMs;
    return (
      Math.min(mainMs, bulkMs) >= limitMs ||
      Math.max(mainMs, bulkMs) >= singleLaneSilenceFactor * limitMs
    );
  }

  /**
   * Whether data is stuck on the bulk connection while the main connection still responds, as in an MTU black hole.
   * The arguments are those of `isPeerDead`.
   */
  isBulkStuck(mainMs: number, bulkMs: number): boolean {
    const stuckMs = Math.min(bulkMs, this.#backlogMs);
    return mainMs < this.silenceMs && stuckMs >= this.silenceMs;
  }

  /** Whether to ping on the bulk connection. While it is idle, it needs only occasional keepalive pings. */
  needsBulkPing(silentMs: number): boolean {
    return this.#lanes.bulk.waitingBytes > 0 || silentMs >= silenceMs;
  }

  /** The link's current measurements; null until the first round trip has been measured. */
  get measures(): LinkMeasures | null {
    const roundTripMs = this.#medianMs;
    if (roundTripMs === null) return null;
    const { bytes, ms } = this.#transferred;
    return {
      roundTripMs,
      responseTimeoutMs: this.#timeoutMs,
      waitingBytes: this.#lanes.bulk.waitingBytes,
      backlogMs: this.#backlogMs,
      bytesPerSecond: ms === 0 ? null : (1000 * bytes) / ms,
    };
  }
}
