/**
 * Maelstrom does not tell a node how long its clients wait, but the node must know for two reasons:
 *
 * - An error that arrives in time can say that the operation did not happen. A client's own timeout cannot.
 * - In some workloads, though not in lin-kv, a client leaves the network after a timeout. If a node
 *   then replies to it, Maelstrom stops reading that node's output. So late replies are dropped.
 */

import { type Clock, realClock } from '../../replica/index.ts';
import { cpuLoadFor } from '../cpu-load.ts';
import type { Handler, MaelstromNode } from '../node.ts';
import { defaultRequestTimeoutMs, hasLeavingClients, replyCutoffMs } from './client-timeout.ts';
import { PauseDetector } from './pause-detector.ts';

/** See `ServeOptions`. */
export interface DeadlineOptions {
  readonly requestTimeoutMs: number | null;
  readonly isUnderMaelstrom: boolean;
  readonly clock?: Clock;
}

/** The time to write a reply after its request has timed out, in milliseconds. */
const replyMs = 50;

export class Deadlines {
  readonly #workload: string;
  readonly #options: DeadlineOptions;

  constructor(workload: string, options: DeadlineOptions) {
    this.#workload = workload;
    this.#options = options;
  }

  /** The timeout of a request, on a network with this round-trip time. */
  timeoutMs(roundTripMs: number): number {
    return (
      this.#options.requestTimeoutMs ?? defaultRequestTimeoutMs(this.#workload, roundTripMs / 2)
    );
  }

  /** How long open requests may take after the input has ended. No peer can respond then, so latency does not count. */
  get maxDrainMs(): number {
    return this.timeoutMs(0) + replyMs;
  }

  /** Returns a wrapper for the node's handlers, which drops replies to clients that may have left. */
  lateReplyFilter(node: MaelstromNode): (handler: Handler) => Handler {
    const workload = this.#workload;
    const { isUnderMaelstrom, clock = realClock } = this.#options;
    const limitMs = replyCutoffMs(workload);
    // If the timeout is beyond the limit, the clients are not Maelstrom's.
    if (limitMs === Number.POSITIVE_INFINITY || this.timeoutMs(0) >= limitMs)
      return (handler) => handler;
    const cpuLoad = isUnderMaelstrom ? cpuLoadFor(clock) : () => 0;
    let pauses: PauseDetector | null = null;
    node.onInit(() => {
      if (isUnderMaelstrom && hasLeavingClients(workload)) pauses = new PauseDetector(clock);
    });
    node.onEnd(() => pauses?.stop());
    return (handler) => async (body, context) => {
      // The node cannot tell for how long it was down.
      if (pauses !== null && context.isOlderThanInit) return undefined;
      const sentMs = pauses?.earliestSentMs() ?? clock.now();
      const reply = await handler(body, context);
      return clock.now() - sentMs > replyCutoffMs(workload, cpuLoad()) ? undefined : reply;
    };
  }
}
