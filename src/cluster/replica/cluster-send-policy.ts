/**
 * Runs the `beforeSend` hook, and has special rules for large commands, which are too costly to send twice:
 *
 * - Only a few large commands are in flight at a time (send-queues.ts), so that small ones can overtake them.
 * - A large command is not retransmitted to the same node. A `ForwardQuestion` polls its status instead.
 * - A timeout causes no retry while a large message is in transit on the leader's link.
 */

import type { NodeId } from '../../raft/index.ts';
import type { Replica } from '../../replica/index.ts';
import { attemptTimeoutMs, type Request } from '../../replica/requests.ts';
import type { SendPolicy } from '../../replica/send-policy.ts';
import type { ClusterReplicaOptions } from './options.ts';
import { SendQueues, smallCommandBytes } from './send-queues.ts';
import type { SlowTransfers } from './slow-transfers.ts';

export class ClusterSendPolicy<Command, Query, Result>
  implements SendPolicy<Command, Query, Result>
{
  readonly waitsForLeader = false;
  readonly #options: ClusterReplicaOptions<Command, Query, Result>;
  readonly #replica: () => Replica<Command, Query, Result>;
  readonly #transfers: SlowTransfers;
  readonly #sendQueues = new SendQueues<Request<Command, Query, Result>>();
  /** The commands that `beforeSend` has deferred, and those that wait behind them. */
  readonly #deferred = new Set<Request<Command, Query, Result>>();

  constructor(
    options: ClusterReplicaOptions<Command, Query, Result>,
    replica: () => Replica<Command, Query, Result>,
    transfers: SlowTransfers,
  ) {
    this.#options = options;
    this.#replica = replica;
    this.#transfers = transfers;
  }

  maySend(request: Request<Command, Query, Result>): boolean {
    return this.#runBeforeSend(request) && this.#sendQueues.tryAcquire(request);
  }

  /** Runs the `beforeSend` hook on a command before it is first sent. Returns false if the command is deferred. */
  #runBeforeSend(request: Request<Command, Query, Result>): boolean {
    const { beforeSend } = this.#options;
    const { operation } = request;
    if (!beforeSend || operation?.kind !== 'command' || request.command !== null) return true;
    // To preserve their order, a new command waits for the next tick, at which all deferred ones are tried again.
    const isBehind = this.#deferred.size > 0 && !this.#deferred.delete(request);
    const command = isBehind ? null : beforeSend(operation.command);
    if (command === null) this.#deferred.add(request);
    else if (command !== operation.command) request.operation = { kind: 'command', command };
    return command !== null;
  }

  mayResend(request: Request<Command, Query, Result>, to: NodeId, isOverdue: boolean): boolean {
    const { id: from, clock } = this.#options;
    const replica = this.#replica();
    const nowMs = clock.now();
    // The unanswered command, or its result, may be the message in transit, or be queued behind it.
    if (isOverdue && nowMs - this.#transfers.lastWithLeaderMs < replica.responseTimeoutMs())
      return false;
    const { id, command, attempts } = request;
    const attempt = attempts.findLast((attempt) => attempt.to === to)?.number;
    if (!this.isLarge(request) || command?.kind !== 'command' || attempt === undefined) return true;
    const { session, sequence } = command;
    const timeoutMs = attemptTimeoutMs(request, nowMs);
    replica.send({ kind: 'forwardQuestion', from, to, id, attempt, session, sequence, timeoutMs });
    return false;
  }

  /** A status poll is cheap, so it need not wait for the transfer. */
  transferMs(): number {
    return 0;
  }

  isLarge({ bytes }: Request<Command, Query, Result>): boolean {
    return bytes > smallCommandBytes;
  }

  release(request: Request<Command, Query, Result>): void {
    if (this.#deferred.size > 0) this.#deferred.delete(request);
    if (this.isLarge(request)) this.#sendQueues.end(request);
  }

  slowUntilMs(): number {
    return this.#transfers.untilMs(this.#replica().leader);
  }
}
