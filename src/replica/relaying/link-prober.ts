/**
 * Schedules link probes (link-probe.ts) and paces their messages.
 *
 * A probe costs a few messages per link. Therefore only small clusters start probes, probe messages are rate-limited,
 * and the interval between probes backs off while their result does not change.
 */

import type { NodeId } from '../../raft/index.ts';
import { smallClusterSize } from '../../raft/settings.ts';
import type { Cancel, Clock } from '../clock.ts';
import { LinkProbe, type ProbeMessage } from './link-probe.ts';

export interface LinkProberOptions {
  readonly id: NodeId;
  /** All nodes of the cluster. The caller may change this list later. */
  readonly nodes: readonly NodeId[];
  readonly clock: Clock;
  readonly send: (to: NodeId, message: ProbeMessage) => void;
  /** Called when the current probe has discovered new links or participants. */
  readonly onUpdate: () => void;
  /** Called just before the next link probe replaces the current one. */
  readonly onEnd: () => void;
  /** Whether any peer is suspected of being unreachable. */
  readonly hasSuspects: () => boolean;
}

/**
 * How long a node batches newly discovered links before broadcasting them, as a fraction of the time since the probe
 * started. The fraction doubles with each batch, because on a congested network updates arrive one by one, and
 * broadcasting each would prolong the congestion.
 */
const linger = { initialFraction: 1 / 8, maxFraction: 2, minMs: 4, maxMs: 1000 };

/** While links are down, the probe interval doubles within this range as long as the result does not change. */
const intervalMs = { first: 1000, max: 16_000 };

/**
 * The minimum time allowed for a link probe to converge. `initialSettlingMs` applies until a round trip is measured.
 */
const minSettlingMs = 100;
const initialSettlingMs = 500;

/** The minimum pause after a probe that found no broken link. */
const pauseAfterHealthyMs = 500;

/**
 * A packet that arrives on a link believed to be down triggers a new probe, at most once per this interval. The limit
 * is needed because many delayed packets may arrive together.
 */
const recheckEveryMs = 500;

/** The maximum count of overlapping link probes. This count determines the exponent of the backoff under congestion. */
const maxOverlaps = 6;

/** Caps the backoff, so that suspected peers are probed again promptly once an overload ends. */
const maxPauseMs = 4000;

/** The rate limit for probe messages: a token bucket that holds `burstMs` worth of messages. */
const rateLimit = { perSecond: 50, burstMs: 2000 };

export class LinkProber {
  readonly probe: LinkProbe;
  readonly #options: LinkProberOptions;
  /** Whether a probe is in progress or links are known to be down. */
  #isProbing = false;
  #startMs = Number.NEGATIVE_INFINITY;
  /** When the current probe last received new information. The pause before the next probe starts at this time. */
  #lastUpdateMs = Number.NEGATIVE_INFINITY;
  /** The number of update batches that this node has sent in the current probe. */
  #batchesSent = 0;
  #intervalMs = intervalMs.first;
  /** The working links found by the previous link probe. */
  #previousLinks = '';
  /**
   * An estimate of network congestion. It is incremented after each probe during which messages from earlier probes
   * were still arriving, and decremented after any other probe.
   */
  #overlaps = 0;
  /** The nodes whose messages from an earlier link probe arrived during the current probe. */
  readonly #laggingNodes = new Set<NodeId>();
  /** The earliest time at which a packet on a supposedly broken link may trigger another probe. */
  #nextRecheckMs = Number.NEGATIVE_INFINITY;
  /** The rate limit allows no further messages until this time. */
  #rateLimitedUntilMs = Number.NEGATIVE_INFINITY;
  /** The time from this node's probe message to the first sign that another node received it. */
  readonly #roundTrip: { meanMs: number | null; isMeasured: boolean } = {
    meanMs: null,
    isMeasured: false,
  };
  #cancelSending: Cancel | null = null;
  #cancelNext: Cancel = () => {};

  constructor(options: LinkProberOptions) {
    this.#options = options;
    this.probe = new LinkProbe(options.id, options.nodes);
  }

  /** Whether the cluster is small enough for this node to start probes. It always joins probes started by others. */
  get initiatesProbes(): boolean {
    return this.#options.nodes.length <= smallClusterSize;
  }

  /** Starts a link probe, now or when enough time has passed since the last one. */
  begin(): void {
    if (!this.initiatesProbes) return;
    const hasBrokenLink = this.#isProbing && !this.probe.isComplete;
    const usualMs = Math.max(this.#settlingMs, hasBrokenLink ? 0 : pauseAfterHealthyMs);
    const pauseMs = Math.min(usualMs * this.#backoff, maxPauseMs);
    const waitMs = Math.max(this.#lastUpdateMs + pauseMs, this.#rateLimitedUntilMs) - this.#now;
    if (waitMs > 0) return this.#schedule(waitMs);
    this.#adapt();
    this.probe.begin();
    this.#join();
  }

  /** Records a packet on the direct link from a node. Starts a probe if that link was believed to be down. */
  recordDirectPacket(from: NodeId): void {
    if (!this.#isProbing || this.probe.isLinkUp(from, this.#options.id)) return;
    if (this.#now < Math.max(this.#startMs + this.#settlingMs, this.#nextRecheckMs)) return;
    this.#nextRecheckMs = this.#now + recheckEveryMs;
    this.begin();
  }

  receive(from: NodeId, message: ProbeMessage): void {
    if (message.number > this.probe.number) this.#adapt();
    const result = this.probe.merge(from, message);
    if (result === 'nothing') return;
    if (result === 'old') return this.#handleLaggingNode(from);
    if (result === 'joined') this.#join();
    this.#measureRoundTrip();
    this.#options.onUpdate();
    this.#lastUpdateMs = this.#now;
    this.#sendAfter(this.#lingerMs);
  }

  /** Handles a message from an earlier probe by replying once, so that its sender can join the current probe. */
  #handleLaggingNode(node: NodeId): void {
    if (this.#laggingNodes.has(node)) return;
    this.#laggingNodes.add(node);
    // Do not reply if the network is congested. In that case every node lags, and the current probe's messages are
    // already in transit.
    if (this.#backoff > 1) return;
    if (this.#cancelSending === null && this.#rateLimitedUntilMs <= this.#now) this.#sendTo(node);
    // The node may have restarted, and the reply may not reach it, so schedule the next probe early.
    if (this.#intervalMs === intervalMs.first) return;
    this.#intervalMs = intervalMs.first;
    this.#schedule(intervalMs.first);
  }

  stop(): void {
    this.#cancelSending?.();
    this.#cancelNext();
  }

  get #now(): number {
    return this.#options.clock.now();
  }

  /**
   * The factor by which probing slows down under congestion. Two probes overlap if messages from the earlier one arrive
   * during the later one. A single overlap causes no slowdown, because every node restart produces one.
   */
  get #backoff(): number {
    return 2 ** Math.max(0, this.#overlaps - 1);
  }

  /** How long this node collects updates before it sends the next batch. */
  get #lingerMs(): number {
    const { initialFraction, maxFraction, minMs, maxMs } = linger;
    const share = Math.min(
      initialFraction * this.#backoff * 2 ** Math.max(0, this.#batchesSent - 1),
      maxFraction,
    );
    return Math.max(minMs, Math.min(share * (this.#now - this.#startMs), maxMs));
  }

  /** How long a probe needs to converge. */
  get #settlingMs(): number {
    const { meanMs } = this.#roundTrip;
    return meanMs === null
      ? initialSettlingMs
      : Math.min(Math.max(minSettlingMs, 3 * meanMs), maxPauseMs);
  }

  /**
   * Finishes the current link probe and adjusts the backoff. The minimum pause between probes grows if messages from an
   * earlier probe were still arriving. The periodic interval grows if the same links are still broken.
   */
  #adapt(): void {
    this.#options.onEnd();
    const { links, isComplete } = this.probe;
    const isUnchanged = links === this.#previousLinks && !isComplete;
    this.#previousLinks = links;
    const change = this.#laggingNodes.size > 0 ? 1 : -1;
    this.#overlaps = Math.max(0, Math.min(this.#overlaps + change, maxOverlaps));
    this.#laggingNodes.clear();
    this.#intervalMs = isUnchanged
      ? Math.min(2 * this.#intervalMs, intervalMs.max)
      : intervalMs.first;
  }

  #join(): void {
    const { id, nodes } = this.#options;
    this.#isProbing = true;
    this.#startMs = this.#now;
    this.#roundTrip.isMeasured = false;
    this.#batchesSent = 0;
    this.#lastUpdateMs = this.#now;
    // Stagger the timers, so that one node starts the next probe and the others join it.
    this.#schedule(this.#intervalMs * (1 + nodes.indexOf(id) / (4 * nodes.length)));
    this.#send();
  }

  #schedule(waitMs: number): void {
    const { clock, hasSuspects } = this.#options;
    this.#cancelNext();
    this.#cancelNext = clock.after(waitMs, () => {
      if (!this.probe.isComplete || hasSuspects()) return this.begin();
      this.#isProbing = false;
      this.#overlaps = 0;
    });
  }

  #sendAfter(waitMs: number): void {
    this.#cancelSending ??= this.#options.clock.after(waitMs, () => {
      this.#cancelSending = null;
      this.#send();
    });
  }

  /** Sends the known links to every node that may lack some of them, as soon as the rate limit allows. */
  #send(): void {
    const waitMs = this.#rateLimitedUntilMs - this.#now;
    if (waitMs > 0) return this.#sendAfter(Math.ceil(waitMs));
    this.#batchesSent++;
    const { id, nodes } = this.#options;
    for (const node of nodes) {
      if (node !== id && !this.probe.isPeerUpToDate(node)) this.#sendTo(node);
    }
  }

  #sendTo(node: NodeId): void {
    const fromMs = Math.max(this.#rateLimitedUntilMs, this.#now - rateLimit.burstMs);
    this.#rateLimitedUntilMs = fromMs + 1000 / rateLimit.perSecond;
    this.#options.send(node, this.probe.message());
  }

  #measureRoundTrip(): void {
    const { id, nodes } = this.#options;
    const roundTrip = this.#roundTrip;
    // The round trip is complete once any peer is known to have received this node's probe message. With one-way links,
    // that confirmation may arrive through another node.
    if (roundTrip.isMeasured || !nodes.some((receiver) => this.probe.isLinkUp(id, receiver)))
      return;
    roundTrip.isMeasured = true;
    const tookMs = this.#now - this.#startMs;
    roundTrip.meanMs =
      roundTrip.meanMs === null ? tookMs : roundTrip.meanMs + (tookMs - roundTrip.meanMs) / 4;
  }
}
