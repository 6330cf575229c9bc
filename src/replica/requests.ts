/**
 * The pending operations of this node's clients, and the attempts made for each.
 *
 * An *attempt* submits an operation to a leader: the local core or another node. It remains *pending* until it succeeds
 * or is definitely rejected, because a command in a leader's log may be committed at any later time, even by another
 * leader. A command may have several pending attempts. They share one session sequence number, so the command takes
 * effect once.
 *
 * An unfinished command **definitely had no effect if none of its attempts is pending**. Only then is a timeout
 * reported as a definite failure. If an attempt is no longer tracked, its outcome remains unknown forever
 * (`hasUnknownAttempt`). A query changes nothing, so it can always be retried.
 */

import { TransientMap } from '../common/transient-map.ts';
import type { SessionCommand } from '../machine/session-command.ts';
import type { NodeId } from '../raft/index.ts';
import type { Operation, Outcome } from './operation.ts';

export interface Attempt {
  /** The node that the attempt was sent to, or this node's own ID if it was submitted to the local core. */
  readonly to: NodeId;
  /** The attempt's ID. It is unique among all attempts sent to the same node, even across restarts of this node. */
  readonly number: number;
}

export interface Request<Command, Query, Result> {
  readonly id: number;
  /** The client's operation, or null for this node's internal `openSession` request. */
  operation: Operation<Command, Query> | null;
  /** The size of the client's command in bytes, or 0 if the request has no such command. */
  readonly bytes: number;
  /** The deadline, on the replica's clock. */
  readonly deadlineMs: number;
  /** The latest time to which the `SendPolicy` may extend the deadline. */
  readonly latestMs: number;
  readonly settle: (outcome: Outcome<Result>) => void;
  /** Called whenever the request is sent to a leader, for metrics. */
  readonly onAttempt?: ((isForwarded: boolean) => void) | undefined;
  /** The command with its session ID and sequence number. Null until a client's command is first sent. */
  command: SessionCommand<Command> | null;
  /** The submissions of this request to a leader that are still unanswered, oldest first. */
  readonly attempts: Attempt[];
  /** Whether an earlier submission of this request may have taken effect without this node ever learning so. */
  hasUnknownAttempt: boolean;
  /** When the request is next retried. `retryDelayMs` is its current retry timeout. */
  retryAtMs: number;
  retryDelayMs: number;
  /** The backoff before retrying the request after a rejection. It doubles with each rejection. */
  refusalDelayMs: number;
}

export type NewRequest<Command, Query, Result> = Pick<
  Request<Command, Query, Result>,
  'operation' | 'bytes' | 'deadlineMs' | 'latestMs' | 'settle' | 'onAttempt'
>;

/** The maximum number of unanswered attempts tracked per request. Older ones are treated as possibly applied. */
const maxAttempts = 8;

export class Requests<Command, Query, Result> {
  readonly #pending = new TransientMap<number, Request<Command, Query, Result>>();
  readonly #onEnded: (request: Request<Command, Query, Result>) => void;
  #nextId = 1;
  /** A lower bound on the deadlines of all pending requests. */
  #earliestDeadlineMs = Number.POSITIVE_INFINITY;

  /** @param onEnded called whenever a request ends, that is, once no client is waiting for it */
  constructor(onEnded: (request: Request<Command, Query, Result>) => void) {
    this.#onEnded = onEnded;
  }

  get size(): number {
    return this.#pending.size;
  }

  /** The earliest time at which a pending request may time out. */
  get dueMs(): number {
    return this.#earliestDeadlineMs;
  }

  open(added: NewRequest<Command, Query, Result>): Request<Command, Query, Result> {
    const { operation, bytes, deadlineMs, latestMs, settle, onAttempt } = added;
    const request: Request<Command, Query, Result> = {
      id: this.#nextId++,
      operation,
      command: null,
      bytes,
      deadlineMs,
      latestMs,
      settle,
      onAttempt,
      attempts: [],
      hasUnknownAttempt: false,
      retryAtMs: 0,
      retryDelayMs: 0,
      refusalDelayMs: 0,
    };
    this.#pending.set(request.id, request);
    this.#earliestDeadlineMs = Math.min(this.#earliestDeadlineMs, deadlineMs);
    return request;
  }

  get(id: number): Request<Command, Query, Result> | null {
    return this.#pending.get(id) ?? null;
  }

  /** Settles a request. Later responses to it are ignored. */
  settle(request: Request<Command, Query, Result>, outcome: Outcome<Result>): void {
    if (this.end(request)) request.settle(outcome);
  }

  /** Removes a request without reporting an outcome to its client. Returns false if it was not pending. */
  end(request: Request<Command, Query, Result>): boolean {
    if (!this.#pending.delete(request.id)) return false;
    this.#onEnded(request);
    return true;
  }

  /** A copy of the list of pending requests, oldest first. */
  get all(): Request<Command, Query, Result>[] {
    return [...this.#pending.values()];
  }

  /**
   * Times out the requests whose deadline has passed.
   *
   * @param extendedMs returns the time to which a request's deadline is extended, if its `latestMs` allows
   */
  expire(nowMs: number, extendedMs: (request: Request<Command, Query, Result>) => number): void {
    this.#earliestDeadlineMs = Number.POSITIVE_INFINITY;
    for (const request of this.all) {
      const endMs = effectiveDeadline(request, extendedMs(request));
      if (endMs <= nowMs) this.settle(request, outcomeAtDeadline(request));
      else this.#earliestDeadlineMs = Math.min(this.#earliestDeadlineMs, endMs);
    }
  }

  /** Settles all requests when the replica stops. */
  stop(): void {
    for (const request of this.all) {
      this.settle(
        request,
        definitelyHadNoEffect(request)
          ? { kind: 'refused', reason: 'stopped' }
          : { kind: 'unknown', reason: 'stopped' },
      );
    }
  }
}

type AnyRequest = Request<unknown, unknown, never>;

/** The time at which a request times out: its deadline, extended to `extendedMs` but never beyond `latestMs`. */
export function effectiveDeadline(
  { deadlineMs, latestMs }: Pick<AnyRequest, 'deadlineMs' | 'latestMs'>,
  extendedMs: number,
): number {
  return Math.min(latestMs, Math.max(deadlineMs, extendedMs));
}

export function definitelyHadNoEffect({
  operation,
  attempts,
  hasUnknownAttempt,
}: AnyRequest): boolean {
  return operation?.kind === 'query' || (attempts.length === 0 && !hasUnknownAttempt);
}

/** Whether this is the node's internal `openSession` request, and not a client's. */
export function opensSession({ operation }: AnyRequest): boolean {
  return operation === null;
}

/** Whether a node has yet to answer an attempt of the request. */
export function isPendingAt({ attempts }: AnyRequest, node: NodeId | null): boolean {
  return attempts.some(({ to }) => to === node);
}

/**
 * How long the leader should keep a forwarded attempt pending. If the request has no deadline, a short time is enough,
 * because this node will soon send another attempt.
 */
export function attemptTimeoutMs({ latestMs, retryDelayMs }: AnyRequest, nowMs: number): number {
  const untilMs = latestMs === Number.POSITIVE_INFINITY ? nowMs + 2 * retryDelayMs : latestMs;
  return Math.max(0, Math.ceil(untilMs - nowMs));
}

/** Records that the request was submitted to a leader, and drops the oldest attempt beyond `maxAttempts`. */
export function beginAttempt(request: AnyRequest, attempt: Attempt): void {
  request.attempts.push(attempt);
  if (request.attempts.length <= maxAttempts) return;
  request.attempts.shift();
  request.hasUnknownAttempt = true;
}

/** Removes an answered attempt from the request's pending attempts. Returns false if it was not pending. */
export function endAttempt({ attempts }: AnyRequest, { to, number }: Attempt): boolean {
  const at = attempts.findIndex((attempt) => attempt.to === to && attempt.number === number);
  if (at === 0) attempts.shift();
  else if (at !== -1) attempts.splice(at, 1);
  return at !== -1;
}

function outcomeAtDeadline(request: AnyRequest): Outcome<never> {
  if (!definitelyHadNoEffect(request)) return { kind: 'unknown', reason: 'timedOut' };
  return { kind: 'refused', reason: request.attempts.length === 0 ? 'noLeader' : 'timedOut' };
}
