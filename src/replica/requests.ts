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
  /** The node that the attempt was sent to, which is this node for the local core. */
  readonly to: NodeId;
  /** Unique among all attempts to the same node, including those from before a restart. */
  readonly number: number;
}

export interface Request<Command, Query, Result> {
  readonly id: number;
  /** The client's operation. Null when this node opens its session. */
  operation: Operation<Command, Query> | null;
  /** The size of its command; 0 when it has none. */
  readonly bytes: number;
  /** The deadline, on the replica's clock. */
  readonly deadlineMs: number;
  /** The limit to which the deadline is extended during slow transfers. */
  readonly latestMs: number;
  readonly settle: (outcome: Outcome<Result>) => void;
  /** The command for the leader. A client's command gets its sequence number at the first attempt. */
  command: SessionCommand<Command> | null;
  /** The pending attempts, oldest first. */
  readonly attempts: Attempt[];
  /** Whether there was an attempt whose outcome can no longer be known. */
  hasUnknownAttempt: boolean;
  /** When the next attempt is due, and the delay before the one after that. */
  retryAtMs: number;
  retryDelayMs: number;
  /** The wait before the next attempt if this one is rejected. It doubles with each rejection. */
  refusalDelayMs: number;
}

export type NewRequest<Command, Query, Result> = Pick<
  Request<Command, Query, Result>,
  'operation' | 'command' | 'bytes' | 'deadlineMs' | 'latestMs' | 'settle'
>;

/** The maximum number of tracked attempts. Beyond it, the oldest are dropped and their outcome remains unknown. */
const maxAttempts = 8;

export class Requests<Command, Query, Result> {
  readonly #open = new TransientMap<number, Request<Command, Query, Result>>();
  readonly #onEnded: (request: Request<Command, Query, Result>) => void;
  #nextId = 1;
  /** A lower bound of all deadlines. */
  #earliestDeadlineMs = Number.POSITIVE_INFINITY;

  /** @param onEnded called whenever a request ends, because no client waits for it any more */
  constructor(onEnded: (request: Request<Command, Query, Result>) => void) {
    this.#onEnded = onEnded;
  }

  get size(): number {
    return this.#open.size;
  }

  /** No deadline passes before this time. */
  get dueMs(): number {
    return this.#earliestDeadlineMs;
  }

  open({
    operation,
    command,
    bytes,
    deadlineMs,
    latestMs,
    settle,
  }: NewRequest<Command, Query, Result>): Request<Command, Query, Result> {
    const request: Request<Command, Query, Result> = {
      id: this.#nextId++,
      operation,
      command,
      bytes,
      deadlineMs,
      latestMs,
      settle,
      attempts: [],
      hasUnknownAttempt: false,
      retryAtMs: 0,
      retryDelayMs: 0,
      refusalDelayMs: 0,
    };
    this.#open.set(request.id, request);
    this.#earliestDeadlineMs = Math.min(this.#earliestDeadlineMs, deadlineMs);
    return request;
  }

  get(id: number): Request<Command, Query, Result> | null {
    return this.#open.get(id) ?? null;
  }

  /** Settles a request. Later responses to it are ignored. */
  settle(request: Request<Command, Query, Result>, outcome: Outcome<Result>): void {
    if (this.end(request)) request.settle(outcome);
  }

  /** Ends a request without settling it. False when it was already over. */
  end(request: Request<Command, Query, Result>): boolean {
    if (!this.#open.delete(request.id)) return false;
    this.#onEnded(request);
    return true;
  }

  /** A copy of the list of pending requests, oldest first. */
  get all(): Request<Command, Query, Result>[] {
    return [...this.#open.values()];
  }

  /** Settles the requests whose deadline has passed. @param slowUntilMs see `Replica` */
  expire(nowMs: number, slowUntilMs: () => number): void {
    if (nowMs < this.#earliestDeadlineMs) return;
    this.#earliestDeadlineMs = Number.POSITIVE_INFINITY;
    const untilMs = slowUntilMs();
    for (const request of this.all) {
      const endMs = effectiveDeadline(request, untilMs);
      if (endMs <= nowMs) this.settle(request, outcomeAtDeadline(request));
      else this.#earliestDeadlineMs = Math.min(this.#earliestDeadlineMs, endMs);
    }
  }

  /** Settles all requests, because the replica stops. */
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

/** The time at which a request times out. @param slowUntilMs see `Replica` */
export function effectiveDeadline(
  { deadlineMs, latestMs }: Pick<AnyRequest, 'deadlineMs' | 'latestMs'>,
  slowUntilMs: number,
): number {
  return Math.min(latestMs, Math.max(deadlineMs, slowUntilMs));
}

export function definitelyHadNoEffect({
  operation,
  attempts,
  hasUnknownAttempt: isDoubtful,
}: AnyRequest): boolean {
  return operation?.kind === 'query' || (attempts.length === 0 && !isDoubtful);
}

/** Records a new attempt. */
export function beginAttempt(request: AnyRequest, attempt: Attempt): void {
  request.attempts.push(attempt);
  if (request.attempts.length <= maxAttempts) return;
  request.attempts.shift();
  request.hasUnknownAttempt = true;
}

/** Forgets an attempt, because its outcome is known. False when it is not one of the request's. */
export function endAttempt({ attempts }: AnyRequest, { to, number }: Attempt): boolean {
  const at = attempts.findIndex((attempt) => attempt.to === to && attempt.number === number);
  if (at !== -1) attempts.splice(at, 1);
  return at !== -1;
}

function outcomeAtDeadline(request: AnyRequest): Outcome<never> {
  if (!definitelyHadNoEffect(request)) return { kind: 'unknown', reason: 'timedOut' };
  return { kind: 'refused', reason: request.attempts.length === 0 ? 'noLeader' : 'timedOut' };
}
