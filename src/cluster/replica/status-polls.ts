/** Answers the `ForwardQuestion` with which another node polls the status of a large forwarded command. */

import type { NodeId } from '../../raft/index.ts';
import { sequenceKeyOf } from '../../replica/forwarded-requests.ts';
import type { Clock, ForwardQuestion, Replica } from '../../replica/index.ts';

/**
 * A response is assumed to arrive within this multiple of the response timeout, even if it is large or packets are
 * lost.
 */
const responseTransitFactor = 2;

export class StatusPolls<Command, Query, Result> {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #replica: Replica<Command, Query, Result>;
  /** Maps each recently answered large command to the time by which its response should have arrived. Oldest first. */
  readonly #responseInTransitUntilMs = new Map<string, number>();

  constructor(clock: Pick<Clock, 'now'>, replica: Replica<Command, Query, Result>) {
    this.#clock = clock;
    this.#replica = replica;
  }

  /**
   * If the command is pending, the response is sent when the command completes. Otherwise the outcome is reported as
   * unknown, because the poll may have overtaken the command.
   */
  receive(message: ForwardQuestion): void {
    const { from, to, id, attempt, timeoutMs } = message;
    const key = sequenceKeyOf(from, message);
    if (this.#replica.forwarded.extend(key, timeoutMs)) return;
    // Ignore the poll while the command's response may still be in transit. Replying `unknown` could overtake that
    // response and cause a needless retransmission.
    if (this.#clock.now() < (this.#responseInTransitUntilMs.get(key) ?? 0)) return;
    const outcome = { kind: 'unknown', reason: 'compacted' } as const;
    this.#replica.send({ kind: 'forwardResponse', from: to, to: from, id, attempt, outcome });
  }

  /** Records that the result of a large command was sent to the node that had forwarded it. */
  recordAnswered(from: NodeId, key: string): void {
    const nowMs = this.#clock.now();
    for (const [old, untilMs] of this.#responseInTransitUntilMs) {
      if (untilMs > nowMs) break;
      this.#responseInTransitUntilMs.delete(old);
    }
    const transitMs = responseTransitFactor * this.#replica.responseTimeoutMs(from);
    this.#responseInTransitUntilMs.set(key, nowMs + transitMs);
  }
}
