/**
 * Decides when surveys (survey.ts) start and when their messages leave.
 *
 * A survey takes a few messages for each link of the cluster. So only small clusters start them,
 * their messages have a budget, and a survey that finds nothing new is repeated later each time.
 */

import type { NodeId } from '../../raft/index.ts';
import { smallClusterSize } from '../../raft/settings.ts';
import type { Cancel, Clock } from '../clock.ts';
import { Survey, type SurveyWord } from './survey.ts';

export interface SurveyorOptions {
  readonly id: NodeId;
  /** All nodes of the cluster. The caller may change this list later. */
  readonly nodes: readonly NodeId[];
  readonly clock: Clock;
  readonly send: (to: NodeId, word: SurveyWord) => void;
  /** The survey has learned something. */
  readonly onNews: () => void;
  /** Called just before the next survey replaces the current one. */
  readonly onEnd: () => void;
  /** Whether any peer is doubted. */
  readonly hasDoubts: () => boolean;
}

/**
 * A node collects updates for a share of the survey's age. The share doubles with each wave, because on a congested
 * network updates arrive one by one, and a wave for each would keep it congested.
 */
const gathering = { firstShare: 1 / 8, mostShare: 2, leastMs: 4, mostMs: 1000 };

/** While links are missing, the time between surveys with equal results doubles in this range. */
const intervalMs = { first: 1000, most: 16_000 };

/** The settling time on the fastest network, and before anything was measured. */
const minSettlingMs = 100;
const firstSettlingMs = 500;

/** After a survey without a fault, the next one starts at least this much later. */
const pauseAfterNoneMs = 500;

/** Packets over missing links start a survey at most this often, because a backlog has many. */
const recheckEveryMs = 500;

/** The most overtaken surveys that count. */
const maxOvertaken = 6;

/** No pause is longer, so that a doubt ends soon after an overload does. */
const maxPauseMs = 4000;

/** A node sends this many survey messages a second, and may save up those of `savedMs`. */
const budget = { perSecond: 50, savedMs: 2000 };

export class Surveyor {
  readonly survey: Survey;
  readonly #options: SurveyorOptions;
  /** Whether links are missing or being checked. */
  #isSurveying = false;
  #startMs = Number.NEGATIVE_INFINITY;
  /** When this survey last learned something. The pause before the next one counts from here. */
  #newsAtMs = Number.NEGATIVE_INFINITY;
  /** The number of waves of updates that this node has sent in this survey. */
  #waves = 0;
  #intervalMs = intervalMs.first;
  /** The links that the previous survey has found. */
  #previousLinks = '';
  /** Rises with each survey that gets messages of earlier ones, and falls with each other one. */
  #overtaken = 0;
  /** The nodes from which a message of an earlier survey has arrived during this one. */
  readonly #behind = new Set<NodeId>();
  /** See `recheckEveryMs`. */
  #nextRecheckMs = Number.NEGATIVE_INFINITY;
  /** The messages so far use up the budget until this time. */
  #spentUntilMs = Number.NEGATIVE_INFINITY;
  /** The time from this node's survey message to the first sign that another node received it. */
  readonly #trip: { meanMs: number | null; isMeasured: boolean } = {
    meanMs: null,
    isMeasured: false,
  };
  #cancelSending: Cancel | null = null;
  #cancelNext: Cancel = () => {};

  constructor(options: SurveyorOptions) {
    this.#options = options;
    this.survey = new Survey(options.id, options.nodes);
  }

  /** Whether this node starts surveys. In a cluster of any size, it takes part in those of others. */
  get isInCharge(): boolean {
    return this.#options.nodes.length <= smallClusterSize;
  }

  /** Starts a survey, now or when enough time has passed since the last one. */
  begin(): void {
    if (!this.isInCharge) return;
    const hasFoundFault = this.#isSurveying && !this.survey.isComplete;
    const usualMs = Math.max(this.#settlingMs, hasFoundFault ? 0 : pauseAfterNoneMs);
    const pauseMs = Math.min(usualMs * this.#backoff, maxPauseMs);
    const waitMs = Math.max(this.#newsAtMs + pauseMs, this.#spentUntilMs) - this.#now;
    if (waitMs > 0) return this.#schedule(waitMs);
    this.#adapt();
    this.survey.begin();
    this.#join();
  }

  /** A packet came over the link from this node. If the link was missing, it works again. */
  noteDirect(from: NodeId): void {
    if (!this.#isSurveying || this.survey.works(from, this.#options.id)) return;
    if (this.#now < Math.max(this.#startMs + this.#settlingMs, this.#nextRecheckMs)) return;
    this.#nextRecheckMs = this.#now + recheckEveryMs;
    this.begin();
  }

  receive(from: NodeId, word: SurveyWord): void {
    if (word.number > this.survey.number) this.#adapt();
    const news = this.survey.take(from, word);
    if (news === 'nothing') return;
    if (news === 'old') return this.#noteBehind(from);
    if (news === 'joined') this.#join();
    this.#measureTrip();
    this.#options.onNews();
    this.#newsAtMs = this.#now;
    this.#sendAfter(this.#gatheringMs);
  }

  /** A node is late, or does not know the current survey. One answer lets it take part. */
  #noteBehind(node: NodeId): void {
    if (this.#behind.has(node)) return;
    this.#behind.add(node);
    // Behind a backlog all nodes are late, and the current survey is already on its way to them.
    if (this.#backoff > 1) return;
    if (this.#cancelSending === null && this.#spentUntilMs <= this.#now) this.#sendTo(node);
    // The node may have restarted, and the answer may not reach it. The next survey will.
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

  /** A single overtaken survey does not count, because any restart of a node causes one. */
  get #backoff(): number {
    return 2 ** Math.max(0, this.#overtaken - 1);
  }

  /** How long this node collects updates before its next wave. */
  get #gatheringMs(): number {
    const { firstShare, mostShare, leastMs, mostMs } = gathering;
    const share = Math.min(
      firstShare * this.#backoff * 2 ** Math.max(0, this.#waves - 1),
      mostShare,
    );
    return Math.max(leastMs, Math.min(share * (this.#now - this.#startMs), mostMs));
  }

  /** How long a survey needs until its result is complete. */
  get #settlingMs(): number {
    const { meanMs } = this.#trip;
    return meanMs === null
      ? firstSettlingMs
      : Math.min(Math.max(minSettlingMs, 3 * meanMs), maxPauseMs);
  }

  /** Adapts pause and interval to the survey that ends: was it overtaken, and is its result new? */
  #adapt(): void {
    this.#options.onEnd();
    const { links, isComplete } = this.survey;
    const isUnchanged = links === this.#previousLinks && !isComplete;
    this.#previousLinks = links;
    const change = this.#behind.size > 0 ? 1 : -1;
    this.#overtaken = Math.max(0, Math.min(this.#overtaken + change, maxOvertaken));
    this.#behind.clear();
    this.#intervalMs = isUnchanged
      ? Math.min(2 * this.#intervalMs, intervalMs.most)
      : intervalMs.first;
  }

  #join(): void {
    const { id, nodes } = this.#options;
    this.#isSurveying = true;
    this.#startMs = this.#now;
    this.#trip.isMeasured = false;
    this.#waves = 0;
    this.#newsAtMs = this.#now;
    // The nodes wait for different times, so that the first one saves the others theirs.
    this.#schedule(this.#intervalMs * (1 + nodes.indexOf(id) / (4 * nodes.length)));
    this.#send();
  }

  #schedule(waitMs: number): void {
    const { clock, hasDoubts } = this.#options;
    this.#cancelNext();
    this.#cancelNext = clock.after(waitMs, () => {
      if (!this.survey.isComplete || hasDoubts()) return this.begin();
      this.#isSurveying = false;
      this.#overtaken = 0;
    });
  }

  #sendAfter(waitMs: number): void {
    this.#cancelSending ??= this.#options.clock.after(waitMs, () => {
      this.#cancelSending = null;
      this.#send();
    });
  }

  /** Sends what is known to the nodes that may not know it, as soon as the budget allows. */
  #send(): void {
    const waitMs = this.#spentUntilMs - this.#now;
    if (waitMs > 0) return this.#sendAfter(Math.ceil(waitMs));
    this.#waves++;
    const { id, nodes } = this.#options;
    for (const node of nodes) {
      if (node !== id && !this.survey.hasNoNewsFor(node)) this.#sendTo(node);
    }
  }

  #sendTo(node: NodeId): void {
    const fromMs = Math.max(this.#spentUntilMs, this.#now - budget.savedMs);
    this.#spentUntilMs = fromMs + 1000 / budget.perSecond;
    this.#options.send(node, this.survey.word());
  }

  #measureTrip(): void {
    const { id, nodes } = this.#options;
    const trip = this.#trip;
    // In a ring of one-way links, the news that this node was heard arrives through other nodes.
    if (trip.isMeasured || !nodes.some((hearer) => this.survey.works(id, hearer))) return;
    trip.isMeasured = true;
    const tookMs = this.#now - this.#startMs;
    trip.meanMs = trip.meanMs === null ? tookMs : trip.meanMs + (tookMs - trip.meanMs) / 4;
  }
}
