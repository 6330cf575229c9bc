/**
 * Maelstrom does not tell a node how long its clients wait, but the node must know for two reasons:
 *
 * - If the node replies before the client times out, it can report that the operation definitely failed. If the client
 *   times out first, the outcome is unknown.
 * - In some workloads, though not in lin-kv, a client leaves the network after a timeout. If a node
 *   then replies to it, Maelstrom stops reading that node's output. So a request that has waited gets a shorter
 *   timeout, and late replies are dropped.
 *
 * Where a late reply does no harm, a request may exceed its timeout while a leader is working on it.
 */

import type { Clock } from '../../replica/clock.ts';
import type { IncomingRequest, MaelstromNode } from '../node.ts';
import { defaultTimeouts, removesTimedOutClients, replyCutoffMs } from './client-timeout.ts';
import { RequestAge } from './request-age.ts';

/** The options that determine request timeouts. `ServeOptions` documents each field. */
export interface DeadlineOptions {
  readonly requestTimeoutMs: number | null;
  readonly isUnderMaelstrom: boolean;
  readonly clock: Clock;
}

/** The time limits of one request, on the node's clock. */
export interface RequestLimits {
  /** When the request arrived. */
  readonly startMs: number;
  /** When it fails, unless a leader is working on it. */
  readonly deadlineMs: number;
  /** When it fails in any case. */
  readonly latestMs: number;
  /** After this time, no reply may be sent. */
  readonly cutoffMs: number;
}

/** The time allowed for writing the error reply after a request has timed out, in milliseconds. */
const replyMs = 50;

export class Deadlines {
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  readonly #limitMs: number;
  readonly #cutoffMs: number;
  readonly #tracksAge: boolean;
  #age: RequestAge | null = null;

  constructor(workload: string, { requestTimeoutMs, isUnderMaelstrom, clock }: DeadlineOptions) {
    const { timeoutMs, limitMs } = defaultTimeouts(workload);
    const cutoffMs = replyCutoffMs(workload);
    this.#clock = clock;
    this.#timeoutMs = requestTimeoutMs ?? timeoutMs;
    this.#limitMs = requestTimeoutMs ?? limitMs;
    // If the configured request timeout reaches the cutoff, assume that the clients wait longer than Maelstrom's
    // clients do, and drop no replies.
    const dropsReplies = this.#timeoutMs < cutoffMs;
    this.#cutoffMs = dropsReplies ? cutoffMs : Number.POSITIVE_INFINITY;
    this.#tracksAge = dropsReplies && isUnderMaelstrom && removesTimedOutClients(workload);
  }

  /** The limits of a request that arrives now. Null if its client may already have left, so that it must be ignored. */
  limitsOf(request: IncomingRequest, nowMs: number): RequestLimits | null {
    // A request that was sent while the node was down or starting may be of any age.
    if (this.#age !== null && (request.isOlderThanInit || request.hasWaitedForInit)) return null;
    const cutoffMs = (this.#age?.earliestSentMs ?? nowMs) + this.#cutoffMs;
    const lastMs = cutoffMs - replyMs;
    if (lastMs <= nowMs) return null;
    return {
      startMs: nowMs,
      deadlineMs: Math.min(nowMs + this.#timeoutMs, lastMs),
      latestMs: Math.min(nowMs + this.#limitMs, lastMs),
      cutoffMs,
    };
  }

  /** How long to wait for pending requests after stdin closes. No peer's reply can arrive then. */
  get maxDrainMs(): number {
    return this.#timeoutMs + replyMs;
  }

  /** Watches a node's input, if a late reply would harm it. */
  trackAge(node: MaelstromNode, roundTripMs: () => number): void {
    if (!this.#tracksAge) return;
    node.onMessage(({ src }) => {
      this.#age ??= new RequestAge(this.#clock, roundTripMs);
      this.#age.recordInput(node.isPeer(src));
    });
    node.onEnd(() => this.#age?.stop());
  }
}
