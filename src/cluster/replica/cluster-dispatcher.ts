/**
 * A dispatcher with the `beforeSend` hook, and with special rules for large commands, which are too costly to send twice:
 *
 * - Only a few large commands are in flight at a time (send-queues.ts), so that small ones can overtake them.
 * - A large command is not retransmitted to the same node. A `ForwardQuestion` polls its status instead.
 * - A timeout causes no retry while a large message is in transit on the leader's link.
 */

import type { NodeId } from '../../raft/index.ts';
import { Dispatcher } from '../../replica/dispatcher.ts';
import type { SessionCommand } from '../../replica/index.ts';
import { type Attempt, isPendingAt, type Request } from '../../replica/requests.ts';
import type { ClusterDriver } from './cluster-driver.ts';
import type { ClusterReplicaOptions } from './options.ts';
import { SendQueues, smallCommandBytes } from './send-queues.ts';

export class ClusterDispatcher<Command, Query, Result> extends Dispatcher<Command, Query, Result> {
  readonly #options: ClusterReplicaOptions<Command, Query, Result>;
  readonly #driver: ClusterDriver<Command, Query, Result>;
  readonly #sendQueues = new SendQueues<Request<Command, Query, Result>>();
  /** The last time that a large message was reported to be in transit to or from the leader. */
  #lastTransferMs = Number.NEGATIVE_INFINITY;
  /** Whether the `beforeSend` hook has deferred a command since the pending requests were last retried. */
  #hasDeferredCommands = false;

  constructor(
    options: ClusterReplicaOptions<Command, Query, Result>,
    driver: ClusterDriver<Command, Query, Result>,
  ) {
    super(options, driver);
    this.#options = options;
    this.#driver = driver;
  }

  /** Records that a large message is still in transit to or from `node`. */
  recordSlowTransfer(node: NodeId): void {
    if (node === this.leader) this.#lastTransferMs = this.#options.clock.now();
  }

  override slowUntilMs(): number {
    return this.#driver.slowUntilMs(this.leader);
  }

  protected override dispatchNew(request: Request<Command, Query, Result>): void {
    // If `beforeSend` has deferred earlier commands, defer this one to the next tick too, to preserve their order.
    if (this.#hasDeferredCommands && request.operation?.kind === 'command')
      this.retryAt(request, 0);
    else super.dispatchNew(request);
  }

  protected override retryDue(nowMs: number): void {
    this.#hasDeferredCommands = false;
    super.retryDue(nowMs);
  }

  protected override attempt(request: Request<Command, Query, Result>, leader: NodeId): void {
    const isQuery = request.operation?.kind === 'query';
    if (isQuery || (this.#runBeforeSend(request) && this.#sendQueues.tryAcquire(request)))
      super.attempt(request, leader);
  }

  /** Runs the `beforeSend` hook on a command before it is first sent. Returns false if the hook defers the command. */
  #runBeforeSend(request: Request<Command, Query, Result>): boolean {
    const { beforeSend } = this.#options;
    const { operation } = request;
    if (!beforeSend || operation?.kind !== 'command' || request.command !== null) return true;
    const command = beforeSend(operation.command);
    if (command === null) this.#hasDeferredCommands = true;
    else if (command !== operation.command) request.operation = { kind: 'command', command };
    return command !== null;
  }

  protected override forward(
    request: Request<Command, Query, Result>,
    to: NodeId,
    command: SessionCommand<Command>,
  ): void {
    const isOverdue = request.retryDelayMs > 0 && isPendingAt(request, to);
    // The unanswered command, or its result, may be the message in transit, or be queued behind it.
    if (isOverdue && this.#options.clock.now() - this.#lastTransferMs < this.retryTimeoutMs)
      return void this.backOff(request);
    const attempt = request.attempts.findLast((attempt) => attempt.to === to)?.number;
    if (!isLarge(request) || command.kind !== 'command' || attempt === undefined)
      return super.forward(request, to, command);
    this.#driver.send({
      kind: 'forwardQuestion',
      from: this.#options.id,
      to,
      id: request.id,
      attempt,
      session: command.session,
      sequence: command.sequence,
      timeoutMs: this.backOff(request),
    });
  }

  /** A status poll is cheap, so it need not wait for the transfer. */
  protected override transferMs(): number {
    return 0;
  }

  /** A large command waits for the next leader or the timeout, because the same node would not accept it. */
  protected override retryElsewhere(
    request: Request<Command, Query, Result>,
    attempt: Attempt,
  ): void {
    if (attempt.to === this.leader && isLarge(request)) this.retryAfterTimeout(request);
    else super.retryElsewhere(request, attempt);
  }

  protected override release(request: Request<Command, Query, Result>): void {
    super.release(request);
    this.#sendQueues.end(request);
  }
}

const isLarge = ({ bytes }: { readonly bytes: number }): boolean => bytes > smallCommandBytes;
