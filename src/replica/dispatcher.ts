/**
 * Routes and retries the operations of this node's clients. Commands go to the leader, which is either the local core
 * or another node. Queries go to the local core, which only asks the leader for a read index. Requests wait while no
 * leader is known, or while the leader or a quorum is unreachable.
 *
 * All attempts of a command use the same sequence number in this node's session, so the command takes effect once and
 * the result of any attempt is valid. A command is retried when the leader changes, when an attempt is rejected, and
 * after a timeout, because messages can be lost. The timeout backs off exponentially, so that retries do not flood the
 * leader.
 *
 * The leader sends back the result of a forwarded command, unless it is large. This node then takes the result from its own
 * state machine.
 */

import type { SessionCommand, SessionResult } from '../machine/session-command.ts';
import { randomIncarnation, sequencesPerIncarnation } from '../raft/incarnation.ts';
import {
  type CommandEntry,
  createRandom,
  hasQuorum,
  type LogIndex,
  type NodeId,
} from '../raft/index.ts';
import { LocalSession } from './local-session.ts';
import { done, type Outcome } from './operation.ts';
import type { OnOutcome, RaftAccess } from './raft-access.ts';
import type { ReplicaOptions } from './replica-options.ts';
import {
  type Attempt,
  attemptTimeoutMs,
  beginAttempt,
  definitelyHadNoEffect,
  endAttempt,
  isPendingAt,
  type NewRequest,
  opensSession,
  type Request,
  Requests,
} from './requests.ts';
import type { SendPolicy } from './send-policy.ts';
import type { ForwardResponse } from './transport.ts';

/** The retry timeout backs off to at most this multiple of its initial value. */
const maxBackoffFactor = 4;

/**
 * The backoff increment after a command is rejected. Without backoff, retries would spin, because a former leader
 * rejects each one immediately until a new leader is elected.
 */
const rejectionBackoffStepMs = 20;

/** How often to check whether a leader is still working on a request whose deadline has passed. */
const overrunPollMs = 20;

export class Dispatcher<Command, Query, Result> {
  readonly #options: ReplicaOptions<Command, Query, Result>;
  readonly #raft: RaftAccess<Command, Query, Result>;
  readonly #policy: SendPolicy<Command, Query, Result>;
  readonly #requests = new Requests<Command, Query, Result>((request) => this.#release(request));
  readonly #session: LocalSession<Command, Query, Result>;
  #leader: NodeId | null = null;
  #isStopped = false;
  #nextAttempt: number;
  /** A lower bound on the next retry time of all pending requests. */
  #earliestRetryMs = Number.POSITIVE_INFINITY;

  constructor(
    options: ReplicaOptions<Command, Query, Result>,
    raft: RaftAccess<Command, Query, Result>,
    policy: SendPolicy<Command, Query, Result>,
  ) {
    const incarnation = options.incarnation ?? randomIncarnation(createRandom(options.seed));
    this.#options = options;
    this.#raft = raft;
    this.#policy = policy;
    this.#session = new LocalSession({ node: options.id, life: incarnation });
    this.#nextAttempt = incarnation * sequencesPerIncarnation;
  }

  /** The leader as far as this node knows. Null if there is none, or if the replica has stopped. */
  get leader(): NodeId | null {
    return this.#leader;
  }

  /** Whether requests can make progress: a follower must be able to reach the leader, and a leader a quorum. */
  get hasUsableLeader(): boolean {
    const { leader } = this;
    const raft = this.#raft;
    if (leader !== this.#options.id) return leader !== null && raft.reaches(leader);
    const membership = raft.view.memberships.at(-1)?.membership;
    return membership !== undefined && hasQuorum(membership, (node) => raft.reaches(node));
  }

  /** How long a leader has to answer before a retry. After this time, followers also give up on a silent leader. */
  get #retryTimeoutMs(): number {
    return this.#raft.responseTimeoutMs(this.leader);
  }

  /** The number of open requests. */
  get size(): number {
    return this.#requests.size;
  }

  /** The earliest time at which `tick` may have to retry or expire a request. */
  get dueMs(): number {
    const { dueMs } = this.#requests;
    return this.#leader === null ? dueMs : Math.min(dueMs, this.#earliestRetryMs);
  }

  /** The log index at which this incarnation first opened a session; infinite until then. */
  get firstSessionIndex(): number {
    return this.#session.firstIndex;
  }

  /** Whether a command comes from this node's clients. */
  isOwn(command: SessionCommand<Command>): boolean {
    return this.#session.owns(command);
  }

  submit(request: NewRequest<Command, Query, Result>): void {
    this.#dispatch(this.#requests.open(request));
  }

  /** Handles a leader change by sending all pending requests to the new leader, even those already sent elsewhere. */
  setLeader(leader: NodeId | null): void {
    if (this.#isStopped) return;
    this.#leader = leader;
    if (leader === null) return;
    // Open the session now, so that no client has to wait for it.
    this.#openSession();
    for (const request of this.#requests.all) {
      request.retryDelayMs = 0;
      request.refusalDelayMs = 0;
      this.#dispatch(request);
    }
  }

  /** Handles possible message loss on the link to `node`: if it is the leader, retries all pending requests. */
  retry(node: NodeId): void {
    if (node === this.#leader) this.setLeader(node);
  }

  /** Retries requests that have waited long enough, and ends those whose deadline has passed. */
  tick(nowMs: number): void {
    if (nowMs >= this.#requests.dueMs) this.#expire(nowMs);
    if (this.#leader !== null && nowMs >= this.#earliestRetryMs) this.#retryDue(nowMs);
  }

  #expire(nowMs: number): void {
    const slowUntilMs = this.#policy.slowUntilMs();
    this.#requests.expire(nowMs, (request) =>
      this.#policy.waitsForLeader && this.#isWithLeader(request)
        ? nowMs + overrunPollMs
        : slowUntilMs,
    );
  }

  /** Whether this node has a leader, and the request has been submitted or can be. */
  #isWithLeader({ attempts }: Request<Command, Query, Result>): boolean {
    return this.#leader !== null && (attempts.length > 0 || this.hasUsableLeader);
  }

  #retryDue(nowMs: number): void {
    this.#earliestRetryMs = Number.POSITIVE_INFINITY;
    for (const request of this.#requests.all) {
      if (request.retryAtMs <= nowMs) this.#dispatch(request);
      else this.#retryAt(request, request.retryAtMs);
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.#leader = null;
    this.#requests.stop();
  }

  #retryAt(request: Request<Command, Query, Result>, atMs: number): void {
    request.retryAtMs = atMs;
    this.#earliestRetryMs = Math.min(this.#earliestRetryMs, atMs);
  }

  #dispatch(request: Request<Command, Query, Result>): void {
    if (this.#leader !== null && this.hasUsableLeader) this.#attempt(request, this.#leader);
    // `#attempt` may have changed `retryAtMs`, so update the earliest retry time.
    this.#retryAt(request, request.retryAtMs);
  }

  /** Sends a command to the leader, or a query to the local core. */
  #attempt(request: Request<Command, Query, Result>, leader: NodeId): void {
    const { operation } = request;
    if (operation?.kind === 'query') return this.#submitToCore(request, operation);
    if (!this.#policy.maySend(request)) return;
    const command = this.#session.commandFor(request);
    if (command === null) return;
    if (leader === this.#options.id) this.#submitToCore(request, command);
    else this.#forward(request, leader, command);
  }

  /** Submits a request to the local core, unless it is already pending there. Local requests need no retry timer. */
  #submitToCore(
    request: Request<Command, Query, Result>,
    payload: SessionCommand<Command> | { readonly kind: 'query'; readonly query: Query },
  ): void {
    const { id } = this.#options;
    request.retryAtMs = Number.POSITIVE_INFINITY;
    if (isPendingAt(request, id)) return;
    const attempt = { to: id, number: this.#nextAttempt++ };
    beginAttempt(request, attempt);
    request.onAttempt?.(false);
    const onOutcome: OnOutcome<Result> = (outcome) =>
      this.#handleOutcome(request, attempt, outcome);
    if (payload.kind === 'query') this.#raft.read(payload.query, onOutcome);
    else this.#raft.propose(payload, request.bytes, onOutcome);
  }

  /** Sends a command to the leader on another node, and sets the time of its retry. */
  #forward(
    request: Request<Command, Query, Result>,
    to: NodeId,
    command: SessionCommand<Command>,
  ): void {
    const isOverdue = request.retryDelayMs > 0;
    const nowMs = this.#options.clock.now();
    this.#backOff(request, nowMs);
    if (isPendingAt(request, to) && !this.#policy.mayResend(request, to, isOverdue)) return;
    const attempt = { to, number: this.#nextAttempt++ };
    beginAttempt(request, attempt);
    request.onAttempt?.(true);
    this.#raft.send({
      kind: 'forwardRequest',
      from: this.#options.id,
      to,
      id: request.id,
      attempt: attempt.number,
      command,
      timeoutMs: attemptTimeoutMs(request, nowMs),
      bytes: request.bytes,
    });
  }

  /** Sets the time of the request's next retry. */
  #backOff(request: Request<Command, Query, Result>, nowMs: number): void {
    const retryTimeoutMs = this.#retryTimeoutMs;
    const doubledMs = Math.min(2 * request.retryDelayMs, maxBackoffFactor * retryTimeoutMs);
    request.retryDelayMs = doubledMs === 0 ? retryTimeoutMs : doubledMs;
    request.retryAtMs = nowMs + request.retryDelayMs + this.#policy.transferMs(request);
  }

  #openSession(): void {
    const request = this.#session.beginOpening();
    if (request !== null) this.#retryAt(this.#requests.open(request), 0);
  }

  /** Handles the response to a forwarded command. */
  receiveResponse(message: ForwardResponse<SessionResult<Result>>): void {
    const { from, id, attempt, outcome } = message;
    const request = this.#requests.get(id);
    if (request === null) return;
    if (outcome.kind === 'done' && this.#usesLocalResult(request, outcome.result)) return;
    const isAwaited = this.#handleOutcome(request, { to: from, number: attempt }, outcome);
    if (isAwaited) this.#options.observer?.onForwarded?.(outcome);
  }

  /** Completes the requests that were waiting for the local state machine to apply this command. */
  handleApplied(
    { command, index }: CommandEntry<SessionCommand<Command>>,
    result: SessionResult<Result>,
  ): void {
    const { isLargeResult } = this.#options;
    if (isLargeResult === undefined || command.kind !== 'command' || this.size === 0) return;
    if (result.kind === 'applied' && !isLargeResult(result.result)) return;
    for (const request of this.#requests.all) {
      const sent = request.command?.kind === 'command' ? request.command : null;
      const isSame = sent?.session === command.session && sent.sequence === command.sequence;
      if (isSame && this.#usesLocalResult(request, result))
        this.#handleResult(request, { kind: 'done', result, index });
    }
  }

  /**
   * Whether to ignore the leader's response and take the command's result from the local state machine. This applies to
   * large results, and to a retried command that the leader reports as `forgotten`. Large results are the first to be
   * evicted from the session cache, but this node still computes the result when it applies the original entry.
   */
  #usesLocalResult(
    { attempts, hasUnknownAttempt }: Request<Command, Query, Result>,
    result: SessionResult<Result>,
  ): boolean {
    const { isLargeResult } = this.#options;
    if (isLargeResult === undefined) return false;
    if (result.kind === 'applied') return isLargeResult(result.result);
    return result.kind === 'forgotten' && (attempts.length > 1 || hasUnknownAttempt);
  }

  /** Handles the outcome of one attempt to execute a request. Returns false if that attempt is no longer pending. */
  #handleOutcome(
    request: Request<Command, Query, Result>,
    attempt: Attempt,
    outcome: Outcome<SessionResult<Result>>,
  ): boolean {
    if (this.#requests.get(request.id) !== request) return false;
    if (!endAttempt(request, attempt)) return false;
    switch (outcome.kind) {
      case 'done':
        this.#handleResult(request, outcome);
        break;
      case 'refused':
        this.#handleRejection(request, attempt, outcome);
        break;
      case 'unknown':
        // Retrying is safe: if the command was already applied, the session returns the cached result.
        request.hasUnknownAttempt = true;
        if (outcome.reason === 'stopped') this.#retryElsewhere(request, attempt);
        else this.#retrySoon(request);
        break;
    }
    return true;
  }

  /** Retries or fails a request after one of its attempts was rejected without taking effect. */
  #handleRejection(
    request: Request<Command, Query, Result>,
    attempt: Attempt,
    outcome: Extract<Outcome<never>, { kind: 'refused' }>,
  ): void {
    if (outcome.reason !== 'overloaded') return this.#retryElsewhere(request, attempt);
    if (!opensSession(request) && definitelyHadNoEffect(request)) {
      return this.#requests.settle(request, outcome);
    }
    this.#retryAfterTimeout(request);
  }

  /**
   * Retries a request whose receiver has stopped, or is giving up leadership. A large command waits for the next leader
   * or the timeout, because the same node would not accept it.
   */
  #retryElsewhere(request: Request<Command, Query, Result>, { to }: Attempt): void {
    if (to === this.#leader && this.#policy.isLarge(request)) this.#retryAfterTimeout(request);
    else this.#retrySoon(request);
  }

  #retryAfterTimeout(request: Request<Command, Query, Result>): void {
    this.#retryAt(request, this.#options.clock.now() + this.#retryTimeoutMs);
  }

  /** Schedules a retry of the request with backoff, unless it is already pending at the current leader. */
  #retrySoon(request: Request<Command, Query, Result>): void {
    if (isPendingAt(request, this.#leader)) return;
    request.retryDelayMs = 0;
    this.#retryAt(request, this.#options.clock.now() + request.refusalDelayMs);
    request.refusalDelayMs = Math.min(
      2 * request.refusalDelayMs + rejectionBackoffStepMs,
      this.#retryTimeoutMs,
    );
  }

  /** Handles the state machine's result for a request: completes the request, or reacts to a session change. */
  #handleResult(
    request: Request<Command, Query, Result>,
    { result, index, stageUs }: Extract<Outcome<SessionResult<Result>>, { kind: 'done' }>,
  ): void {
    switch (result.kind) {
      case 'applied':
      case 'answered':
        if (opensSession(request)) return;
        return this.#requests.settle(request, done(result.result, index, stageUs));
      case 'opened':
        if (opensSession(request)) return this.#handleSessionOpened(request, result.session, index);
        // A correct leader returns `opened` only for an `openSession` request. For any other request, this result is
        // invalid, so treat the outcome as unknown.
        request.hasUnknownAttempt = true;
        return;
      case 'sessionExpired':
        if (request.command?.kind === 'command')
          this.#handleSessionExpired(request.command.session);
        return this.#handleNoEffect(request);
      case 'forgotten':
        return this.#handleNoEffect(request);
    }
  }

  #handleSessionOpened(
    request: Request<Command, Query, Result>,
    session: number,
    index: LogIndex,
  ): void {
    this.#session.recordOpened(session, index);
    this.#requests.end(request);
    const isWaiting = ({ operation, command }: Request<Command, Query, Result>): boolean =>
      operation?.kind === 'command' && command === null;
    for (const waiting of this.#requests.all.filter(isWaiting)) this.#dispatch(waiting);
  }

  #handleSessionExpired(session: number): void {
    this.#session.recordExpired(session);
    this.#openSession();
  }

  /**
   * Handles a command that was not applied because its session or cached result was evicted. It is retried with a new
   * sequence number, unless an earlier attempt may have taken effect, in which case its outcome is unknown.
   */
  #handleNoEffect(request: Request<Command, Query, Result>): void {
    if (!definitelyHadNoEffect(request)) {
      return this.#requests.settle(request, { kind: 'unknown', reason: 'forgotten' });
    }
    this.#session.releaseSequence(request);
    this.#retryAt(request, 0);
  }

  /** Called when no client is waiting for the request any more. */
  #release(request: Request<Command, Query, Result>): void {
    this.#session.recordEnded(request);
    this.#policy.release(request);
  }
}
