/**
 * Sends the operations of this node's clients where they can be answered, and retries them until they are. Commands go
 * to the leader: this node's core or another node. Queries go to this node's core, which only asks the leader for a
 * read index. Requests wait while no leader is known, or while the leader or a quorum is unreachable.
 *
 * A command has a number in this node's session, the same in every attempt. So it takes effect
 * once, however many attempts are carried out, and any answer is valid. It is retried when the
 * leader changes, when an attempt is refused, and when no answer comes in time, because messages
 * can be lost. That time doubles with each retry, so that retries do not flood the leader. A large
 * command is not sent twice to the same node: the node is asked about it instead. Only a few large
 * commands are sent at a time (send-queues.ts), so that small ones can pass them.
 */

import type { SessionCommand, SessionResult } from '../machine/session-command.ts';
import type { CommandEntry, LogIndex, NodeId } from '../raft/index.ts';
import { numbersPerLife } from '../raft/life.ts';
import type { Clock } from './clock.ts';
import type { Answer } from './core-requests.ts';
import type { Outcome } from './operation.ts';
import { OwnSession } from './own-session.ts';
import {
  type Attempt,
  beginAttempt,
  endAttempt,
  hasSurelyNotHappened,
  type NewRequest,
  type Request,
  Requests,
} from './requests.ts';
import { lightBytes, SendQueues } from './send-queues.ts';
import type { ForwardQuestion, ForwardRequest, ForwardResponse } from './transport.ts';

export interface DispatcherOptions<Command, Query, Result> {
  readonly id: NodeId;
  readonly clock: Clock;
  /** Identifies this run of the node: see raft/life.ts. */
  readonly life: number;
  /** How long a leader has to answer a command before a retry, in milliseconds. */
  readonly patienceMs: () => number;
  /** See `Replica`. */
  readonly slowUntilMs: () => number;
  /** False when the leader cannot be reached, or cannot reach a quorum. It then gets nothing. */
  readonly canServe: (leader: NodeId) => boolean;
  readonly send: (message: ForwardRequest<SessionCommand<Command>> | ForwardQuestion) => void;
  /** Proposes a command of this size to the own core. */
  readonly propose: (
    command: SessionCommand<Command>,
    bytes: number,
    answer: Answer<Result>,
  ) => void;
  /** Asks the own core to answer a query. */
  readonly read: (query: Query, answer: Answer<Result>) => void;
  readonly onForwarded: (outcome: Outcome<SessionResult<Result>>) => void;
  /** See `ReplicaOptions`. */
  readonly isLargeResult?: ((result: Result) => boolean) | undefined;
  /** See `ReplicaOptions`. */
  readonly beforeSend?: ((command: Command) => Command | null) | undefined;
}

/** The time before a retry grows to at most this many times its first value. */
const maxPatienceFactor = 4;

/** A leader that has stepped down refuses at once, and for as long as no other one is elected. */
const refusalStepMs = 20;

export class Dispatcher<Command, Query, Result> {
  readonly #options: DispatcherOptions<Command, Query, Result>;
  readonly #requests = new Requests<Command, Query, Result>((request) => this.#ended(request));
  readonly #session = new OwnSession();
  readonly #sendQueues = new SendQueues<Request<Command, Query, Result>>();
  #opening: Request<Command, Query, Result> | null = null;
  #leader: NodeId | null = null;
  #nextAttempt: number;
  /** No request is to be retried before this time. */
  #earliestRetryMs = Number.POSITIVE_INFINITY;
  /** When a long message last moved slowly on the link with the leader. */
  #slowAtMs = Number.NEGATIVE_INFINITY;
  /** Whether `beforeSend` has held a command since the last retries. */
  #hasHeldCommands = false;
  /** The log index at which this run first opened a session; infinite until then. */
  firstSessionIndex: number = Number.POSITIVE_INFINITY;

  constructor(options: DispatcherOptions<Command, Query, Result>) {
    this.#options = options;
    this.#nextAttempt = options.life * numbersPerLife;
  }

  /** The leader as far as this node knows, or null. */
  get leader(): NodeId | null {
    return this.#leader;
  }

  /** The number of open requests. */
  get size(): number {
    return this.#requests.size;
  }

  /** `tick` has nothing to do before this time. */
  get dueMs(): number {
    const { dueMs } = this.#requests;
    return this.#leader === null ? dueMs : Math.min(dueMs, this.#earliestRetryMs);
  }

  isOwn(command: SessionCommand<Command>): boolean {
    return command.kind === 'command' && command.session === this.#session.id;
  }

  submit(request: NewRequest<Command, Query, Result>): void {
    const opened = this.#requests.open(request);
    // The next tick sends all commands in order, so that this one does not overtake those that are held.
    if (this.#hasHeldCommands && opened.operation?.kind === 'command') this.#retryAt(opened, 0);
    else this.#dispatch(opened);
  }

  /** Records that a long message to or from `node` is moving slowly. */
  noteSlow(node: NodeId): void {
    if (node === this.#leader) this.#slowAtMs = this.#options.clock.now();
  }

  /** The leader has changed. All requests go to the new one, also those that another node has. */
  follow(leader: NodeId | null): void {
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

  /** A node can be reached, but may have lost requests. If it leads, it gets all of them again. */
  retry(node: NodeId): void {
    if (node === this.#leader) this.follow(node);
  }

  /** Retries requests that have waited long enough, and ends those whose deadline has passed. */
  tick(nowMs: number): void {
    this.#requests.expire(nowMs, this.#options.slowUntilMs);
    if (this.#leader === null || nowMs < this.#earliestRetryMs) return;
    this.#earliestRetryMs = Number.POSITIVE_INFINITY;
    this.#hasHeldCommands = false;
    for (const request of this.#requests.all) {
      if (request.retryAtMs <= nowMs) this.#dispatch(request);
      else this.#retryAt(request, request.retryAtMs);
    }
  }

  stop(): void {
    this.#requests.stop();
  }

  #retryAt(request: Request<Command, Query, Result>, atMs: number): void {
    request.retryAtMs = atMs;
    this.#earliestRetryMs = Math.min(this.#earliestRetryMs, atMs);
  }

  #dispatch(request: Request<Command, Query, Result>): void {
    this.#attempt(request);
    // The attempt has said when the next one is due.
    this.#retryAt(request, request.retryAtMs);
  }

  /** Sends a command to the leader if it can serve, or a query to the own core. */
  #attempt(request: Request<Command, Query, Result>): void {
    const leader = this.#leader;
    const { id, canServe, read, propose } = this.#options;
    if (leader === null || !canServe(leader)) return;
    const { operation, bytes } = request;
    if (operation?.kind === 'query') {
      return this.#giveToCore(request, (answer) => read(operation.query, answer));
    }
    if (!this.#finalize(request)) return;
    if (!this.#sendQueues.take(request)) return;
    const command = this.#toSessionCommand(request);
    if (command === null) return;
    if (leader !== id) return this.#forward(request, leader, command);
    this.#giveToCore(request, (answer) => propose(command, bytes, answer));
  }

  /** Gives a request to the own core at most once, because the core always answers. */
  #giveToCore(
    request: Request<Command, Query, Result>,
    give: (answer: Answer<Result>) => void,
  ): void {
    const { id } = this.#options;
    request.retryAtMs = Number.POSITIVE_INFINITY;
    if (request.attempts.some(({ to }) => to === id)) return;
    const attempt = { to: id, number: this.#nextAttempt++ };
    beginAttempt(request, attempt);
    give((outcome) => this.#answered(request, attempt, outcome));
  }

  #forward(
    request: Request<Command, Query, Result>,
    to: NodeId,
    command: SessionCommand<Command>,
  ): void {
    const { id, clock, send, patienceMs } = this.#options;
    const nowMs = clock.now();
    const given = request.attempts.findLast((attempt) => attempt.to === to);
    const isOverdue = given !== undefined && request.retryDelayMs > 0;
    request.retryDelayMs = this.#nextDelay(request);
    request.retryAtMs = nowMs + request.retryDelayMs;
    // The command or its result may wait behind a long message, or be one.
    if (isOverdue && nowMs - this.#slowAtMs < patienceMs()) return;
    // A request without a deadline is asked about again soon.
    const isUnlimited = request.latestMs === Number.POSITIVE_INFINITY;
    const untilMs = isUnlimited ? nowMs + 2 * request.retryDelayMs : request.latestMs;
    const timeoutMs = Math.max(0, Math.ceil(untilMs - nowMs));
    if (given !== undefined && request.bytes > lightBytes && command.kind === 'command') {
      const { session, sequence } = command;
      const asked = { id: request.id, attempt: given.number, session, sequence, timeoutMs };
      return send({ kind: 'forwardQuestion', from: id, to, ...asked });
    }
    const attempt = { to, number: this.#nextAttempt++ };
    beginAttempt(request, attempt);
    send({
      kind: 'forwardRequest',
      from: id,
      to,
      id: request.id,
      attempt: attempt.number,
      command,
      timeoutMs,
      bytes: request.bytes,
    });
  }

  /** How long the leader has to answer the next attempt. */
  #nextDelay({ retryDelayMs }: Request<Command, Query, Result>): number {
    const patienceMs = this.#options.patienceMs();
    if (retryDelayMs === 0) return patienceMs;
    return Math.min(2 * retryDelayMs, maxPatienceFactor * patienceMs);
  }

  /**
   * The command to send to the leader; null while there is no session. A command keeps its number
   * as long as an earlier attempt may have taken effect.
   */
  #toSessionCommand(request: Request<Command, Query, Result>): SessionCommand<Command> | null {
    const { operation, command } = request;
    const isOfOldSession = command?.kind === 'command' && command.session !== this.#session.id;
    if (isOfOldSession && hasSurelyNotHappened(request)) this.#releaseNumber(request);
    if (operation?.kind === 'command') request.command ??= this.#session.number(operation.command);
    return request.command;
  }

  /** Applies `beforeSend` to a command that was not sent yet. False if the command is held. */
  #finalize(request: Request<Command, Query, Result>): boolean {
    const { beforeSend } = this.#options;
    const { operation } = request;
    if (!beforeSend || operation?.kind !== 'command' || request.command !== null) return true;
    const command = beforeSend(operation.command);
    if (command === null) this.#hasHeldCommands = true;
    else request.operation = { kind: 'command', command };
    return command !== null;
  }

  #releaseNumber(request: Request<Command, Query, Result>): void {
    if (request.command !== null) this.#session.release(request.command);
    request.command = null;
  }

  #openSession(): void {
    if (this.#session.id !== null || this.#opening !== null) return;
    const { id, life } = this.#options;
    this.#opening = this.#requests.open({
      operation: null,
      command: { kind: 'openSession', owner: { node: id, life } },
      bytes: 0,
      deadlineMs: Number.POSITIVE_INFINITY,
      latestMs: Number.POSITIVE_INFINITY,
      settle: () => {},
    });
    this.#retryAt(this.#opening, 0);
  }

  /** Handles the answer to a forwarded command. */
  receiveResponse(message: ForwardResponse<SessionResult<Result>>): void {
    const { from, id, attempt, outcome } = message;
    const request = this.#requests.get(id);
    if (request === null) return;
    if (outcome.kind === 'done' && this.#isDecidedHere(request, outcome.result)) return;
    const isAwaited = this.#answered(request, { to: from, number: attempt }, outcome);
    if (isAwaited) this.#options.onForwarded(outcome);
  }

  /**
   * Whether this node takes a result from its own machine, and not from the leader. A repeated command
   * may be answered as forgotten, because large results are dropped first. Then the first attempt, which
   * this node has yet to apply, has the result.
   */
  #isDecidedHere(
    { attempts, isDoubtful }: Request<Command, Query, Result>,
    result: SessionResult<Result>,
  ): boolean {
    const { isLargeResult } = this.#options;
    if (isLargeResult === undefined) return false;
    if (result.kind === 'applied') return isLargeResult(result.result);
    return result.kind === 'forgotten' && (attempts.length > 1 || isDoubtful);
  }

  /** This node has applied a command. */
  noteResult(
    { command, index }: CommandEntry<SessionCommand<Command>>,
    result: SessionResult<Result>,
  ): void {
    const { isLargeResult } = this.#options;
    if (isLargeResult === undefined) return;
    // Nearly all results end here.
    if (result.kind === 'applied' && !isLargeResult(result.result)) return;
    if (command.kind !== 'command') return;
    const { session, sequence } = command;
    const isMeant = (request: Request<Command, Query, Result>): boolean =>
      request.command?.kind === 'command' &&
      request.command.session === session &&
      request.command.sequence === sequence &&
      this.#isDecidedHere(request, result);
    for (const request of this.#requests.all.filter(isMeant)) this.#decided(request, result, index);
  }

  /** Handles the answer to an attempt. False when the attempt is not open. */
  #answered(
    request: Request<Command, Query, Result>,
    attempt: Attempt,
    outcome: Outcome<SessionResult<Result>>,
  ): boolean {
    if (this.#requests.get(request.id) !== request) return false;
    if (!endAttempt(request, attempt)) return false;
    switch (outcome.kind) {
      case 'done':
        this.#decided(request, outcome.result, outcome.index);
        break;
      case 'refused':
        this.#refused(request, attempt, outcome);
        break;
      case 'unknown':
        // The next attempt may find out.
        request.isDoubtful = true;
        this.#retrySoon(request);
        break;
    }
    return true;
  }

  /** An attempt was refused, and surely had no effect. */
  #refused(
    request: Request<Command, Query, Result>,
    { to }: Attempt,
    outcome: Extract<Outcome<never>, { kind: 'refused' }>,
  ): void {
    const isOverloaded = outcome.reason === 'overloaded';
    // A leader that is handing over would refuse it again. This node will learn who leads next.
    const isFutile = to === this.#leader && request.bytes > lightBytes;
    if (!isOverloaded && !isFutile) return this.#retrySoon(request);
    const isOwn = request.operation === null;
    if (isOverloaded && !isOwn && hasSurelyNotHappened(request)) {
      return this.#requests.settle(request, outcome);
    }
    const { clock, patienceMs } = this.#options;
    this.#retryAt(request, clock.now() + patienceMs());
  }

  /** Retries soon, but later each time, unless the current leader already has the request. */
  #retrySoon(request: Request<Command, Query, Result>): void {
    if (request.attempts.some(({ to }) => to === this.#leader)) return;
    const { clock, patienceMs } = this.#options;
    request.retryDelayMs = 0;
    this.#retryAt(request, clock.now() + request.refusalDelayMs);
    request.refusalDelayMs = Math.min(2 * request.refusalDelayMs + refusalStepMs, patienceMs());
  }

  /** A leader has carried out an attempt and returned its result. */
  #decided(
    request: Request<Command, Query, Result>,
    result: SessionResult<Result>,
    index: LogIndex,
  ): void {
    switch (result.kind) {
      case 'applied':
      case 'answered':
        if (request === this.#opening) return;
        return this.#requests.settle(request, { kind: 'done', result: result.result, index });
      case 'opened':
        if (request === this.#opening) return this.#opened(request, result.session, index);
        // No correct leader returns this.
        request.isDoubtful = true;
        return;
      case 'sessionExpired':
        if (request.command?.kind === 'command') this.#expired(request.command.session);
        return this.#hadNoEffect(request);
      case 'forgotten':
        return this.#hadNoEffect(request);
    }
  }

  #opened(request: Request<Command, Query, Result>, session: number, index: LogIndex): void {
    this.firstSessionIndex = Math.min(this.firstSessionIndex, index);
    this.#session.opened(session);
    this.#requests.end(request);
    const isWaiting = ({ operation, command }: Request<Command, Query, Result>): boolean =>
      operation?.kind === 'command' && command === null;
    for (const waiting of this.#requests.all.filter(isWaiting)) this.#dispatch(waiting);
  }

  #expired(session: number): void {
    this.#session.expired(session);
    this.#openSession();
  }

  /** This attempt had no effect. If an earlier one may have had one, the outcome is unknown. */
  #hadNoEffect(request: Request<Command, Query, Result>): void {
    if (!hasSurelyNotHappened(request)) {
      return this.#requests.settle(request, { kind: 'unknown', reason: 'forgotten' });
    }
    this.#releaseNumber(request);
    this.#retryAt(request, 0);
  }

  #ended(request: Request<Command, Query, Result>): void {
    this.#releaseNumber(request);
    this.#sendQueues.end(request);
    if (request === this.#opening) this.#opening = null;
  }
}
