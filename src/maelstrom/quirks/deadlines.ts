/**
 * Maelstrom does not tell a node how long its clients wait, but the node must know for two reasons:
 *
 * - If the node replies before the client times out, it can report that the operation definitely failed. If the client
 *   times out first, the outcome is unknown.
 * - In some workloads, though not in lin-kv, a client leaves the network after a timeout. If a node
 *   then replies to it, Maelstrom stops reading that node's output. So a request that has waited gets a shorter
 *   timeout, and late replies are dropped.
 */

import { type Clock, realClock } from '../../replica/index.ts';
import type { Handler, MaelstromNode } from '../node.ts';
import {
  defaultRequestTimeoutMs,
  removesTimedOutClients,
  replyCutoffMs,
} from './client-timeout.ts';
import { RequestAge } from './request-age.ts';

/** The options that determine request timeouts. `ServeOptions` documents each field. */
export interface DeadlineOptions {
  readonly requestTimeoutMs: number | null;
  readonly isUnderMaelstrom: boolean;
  readonly clock?: Clock;
}

/** The time allowed for writing the error reply after a request has timed out, in milliseconds. */
const replyMs = 50;

export class Deadlines {
  readonly #workload: string;
  readonly #options: DeadlineOptions;
  #age: RequestAge | null = null;

  constructor(workload: string, options: DeadlineOptions) {
    this.#workload = workload;
    this.#options = options;
  }

  /** The timeout of the request that is being handled, on a network with this round-trip time. */
  timeoutMs(roundTripMs: number): number {
    const timeoutMs = this.#fullTimeoutMs(roundTripMs);
    if (this.#age === null) return timeoutMs;
    return Math.min(timeoutMs, replyCutoffMs(this.#workload) - replyMs - this.#age.maxMs);
  }

  #fullTimeoutMs(roundTripMs: number): number {
    return (
      this.#options.requestTimeoutMs ?? defaultRequestTimeoutMs(this.#workload, roundTripMs / 2)
    );
  }

  /**
   * How long to wait for pending requests after stdin closes. It allows no time for network latency, because no peer's
   * reply can arrive once stdin is closed.
   */
  get maxDrainMs(): number {
    return this.#fullTimeoutMs(0) + replyMs;
  }

  /** Returns a handler wrapper that drops a reply if Maelstrom may already have removed the timed-out client. */
  lateReplyFilter(node: MaelstromNode, roundTripMs: () => number): (handler: Handler) => Handler {
    const workload = this.#workload;
    const { isUnderMaelstrom, clock = realClock } = this.#options;
    const limitMs = replyCutoffMs(workload);
    // If the configured request timeout reaches the cutoff, assume that the clients wait longer than Maelstrom's
    // clients do, and drop no replies.
    if (limitMs === Number.POSITIVE_INFINITY || this.#fullTimeoutMs(0) >= limitMs)
      return (handler) => handler;
    if (isUnderMaelstrom && removesTimedOutClients(workload))
      this.#trackAge(node, clock, roundTripMs);
    return (handler) => async (body, context) => {
      // Ignore a request that was sent while the node was down, because its client may have timed out long ago.
      if (this.#age !== null && context.isOlderThanInit) return undefined;
      if (this.timeoutMs(0) <= 0) return undefined;
      const sentMs = clock.now() - (this.#age?.maxMs ?? 0);
      const reply = await handler(body, context);
      return clock.now() - sentMs > limitMs ? undefined : reply;
    };
  }

  #trackAge(node: MaelstromNode, clock: Clock, roundTripMs: () => number): void {
    node.onInit(() => {
      const age = new RequestAge(clock, roundTripMs);
      const peers = new Set(node.nodeIds);
      node.onMessage(({ src }) => age.recordInput(peers.has(src)));
      this.#age?.stop();
      this.#age = age;
    });
    node.onEnd(() => this.#age?.stop());
  }
}
