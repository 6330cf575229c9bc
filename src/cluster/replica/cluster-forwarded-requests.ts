/** Forwarded requests whose status can be polled, as large commands need, and that a leaving node can wait for. */

import type { Driver } from '../../replica/driver.ts';
import {
  deadlineOf,
  type ForwardedRequest,
  ForwardedRequests,
  sequenceKeyOf,
} from '../../replica/forwarded-requests.ts';
import type {
  ForwardQuestion,
  Outcome,
  ReplicaOptions,
  SessionResult,
} from '../../replica/index.ts';
import { smallCommandBytes } from './send-queues.ts';

/** How long a leaving node waits for forwarded commands. After that, their senders retry them at the next leader. */
const maxDrainMs = 5000;

/**
 * A response is assumed to arrive within this multiple of the response timeout, even if it is large or packets are
 * lost.
 */
const responseTransitFactor = 2;

export class ClusterForwardedRequests<Command, Query, Result> extends ForwardedRequests<
  Command,
  Query,
  Result
> {
  readonly #options: ReplicaOptions<Command, Query, Result>;
  readonly #driver: Driver<Command, Query, Result>;
  /** Maps each recently answered large command to the time by which its response should have arrived. Oldest first. */
  readonly #responseInTransitUntilMs = new Map<string, number>();
  /** Null until `drain` is called. */
  #onDrained: (() => void) | null = null;

  constructor(
    options: ReplicaOptions<Command, Query, Result>,
    driver: Driver<Command, Query, Result>,
  ) {
    super(options, driver);
    this.#options = options;
    this.#driver = driver;
  }

  get isDraining(): boolean {
    return this.#onDrained !== null;
  }

  /**
   * Handles a `ForwardQuestion`, which polls the status of a forwarded command. If the command is pending, the response
   * is sent when the command completes. Otherwise the outcome is reported as unknown, because the poll may have
   * overtaken the command.
   */
  receiveStatusPoll(message: ForwardQuestion, nowMs: number): void {
    const { from, to, id, attempt } = message;
    const known = this.find(sequenceKeyOf(message));
    if (known?.from === from) {
      known.deadlineMs = Math.max(known.deadlineMs, deadlineOf(message, nowMs));
      return;
    }
    // Ignore the poll while the command's response may still be in transit. Replying `unknown` could overtake that
    // response and cause a needless retransmission.
    if (nowMs < (this.#responseInTransitUntilMs.get(sequenceKeyOf(message)) ?? 0)) return;
    const outcome = { kind: 'unknown', reason: 'compacted' } as const;
    this.#driver.send({ kind: 'forwardResponse', from: to, to: from, id, attempt, outcome });
  }

  /** Resolves when the pending requests have ended. The caller must reject new ones while `isDraining` is true. */
  async drain(): Promise<void> {
    const cancel = this.#options.clock.after(maxDrainMs, () => this.stop());
    await new Promise<void>((resolve) => {
      this.#onDrained = resolve;
      if (this.size === 0) resolve();
    });
    cancel();
  }

  protected override end(
    request: ForwardedRequest,
    outcome: Outcome<SessionResult<Result>>,
  ): boolean {
    if (!super.end(request, outcome)) return false;
    if (request.bytes > smallCommandBytes && outcome.kind === 'done') this.#recordAnswered(request);
    if (this.size === 0) this.#onDrained?.();
    return true;
  }

  #recordAnswered({ from, key }: ForwardedRequest): void {
    const nowMs = this.#options.clock.now();
    for (const [old, untilMs] of this.#responseInTransitUntilMs) {
      if (untilMs > nowMs) break;
      this.#responseInTransitUntilMs.delete(old);
    }
    this.#responseInTransitUntilMs.set(
      key,
      nowMs + responseTransitFactor * this.#driver.responseTimeoutMs(from),
    );
  }
}
