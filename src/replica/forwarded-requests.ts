/**
 * Tracks commands forwarded by other nodes while they are pending in the local core.
 *
 * A node that gets no response retransmits its command. If the first attempt is still pending, the retry is not
 * proposed, and both attempts receive the same result. Otherwise the command is appended to the log again, and its
 * session deduplicates it.
 */

import { TransientMap } from '../common/transient-map.ts';
import type { SessionCommand, SessionResult } from '../machine/session-command.ts';
import type { NodeId } from '../raft/index.ts';
import type { Outcome, RefusedReason } from './operation.ts';
import type { RaftAccess } from './raft-access.ts';
import {
  defaultMaxOpenRequests,
  type ReplicaOptions,
  type ReplicaParts,
} from './replica-options.ts';
import type { ForwardRequest } from './transport.ts';

interface ForwardedRequest {
  readonly from: NodeId;
  /** The deduplication key, which is identical for all retries of a command. */
  readonly key: string;
  readonly bytes: number;
  /** The IDs of the original request and its retries, each of which gets a response. Keeps the last `maxAttempts`. */
  readonly attempts: Pick<ForwardRequest<never>, 'id' | 'attempt'>[];
  deadlineMs: number;
}

type Hooks<Command, Query, Result> = Pick<
  ReplicaParts<Command, Query, Result>,
  'refusalOf' | 'onForwardedEnd'
>;

/** Caps the timeout that the sender of a forwarded request may specify, in milliseconds. */
const maxForwardMs = 60_000;

const maxAttempts = 8;

export class ForwardedRequests<Command, Query, Result> {
  readonly #options: ReplicaOptions<Command, Query, Result>;
  readonly #raft: RaftAccess<Command, Query, Result>;
  readonly #hooks: Hooks<Command, Query, Result>;
  readonly #pending = new TransientMap<string, ForwardedRequest>();
  /** A lower bound on the deadlines of all pending forwarded requests. */
  #earliestDeadlineMs = Number.POSITIVE_INFINITY;

  constructor(
    options: ReplicaOptions<Command, Query, Result>,
    raft: RaftAccess<Command, Query, Result>,
    hooks: Hooks<Command, Query, Result>,
  ) {
    this.#options = options;
    this.#raft = raft;
    this.#hooks = hooks;
  }

  get size(): number {
    return this.#pending.size;
  }

  /** The earliest time at which a forwarded request may expire. */
  get dueMs(): number {
    return this.#earliestDeadlineMs;
  }

  /** Proposes a forwarded command to the local core, or merges it with a pending copy of the same command. */
  receive(message: ForwardRequest<SessionCommand<Command>>): void {
    const { from, id, attempt, command, timeoutMs } = message;
    const key = keyOf(from, command);
    const known = this.#pending.get(key);
    // Only a leader is sure to complete the pending copy.
    if (known !== undefined && this.#raft.view.role.kind === 'leader') {
      known.attempts.push({ id, attempt });
      if (known.attempts.length > maxAttempts) known.attempts.shift();
      this.extend(key, timeoutMs);
      return;
    }
    const bytes = this.#sizeOf(message);
    const deadlineMs = this.#deadlineOf(timeoutMs);
    const request = { from, key, bytes, attempts: [{ id, attempt }], deadlineMs };
    const refusal = known === undefined ? this.#refusalOf(message) : 'notLeader';
    if (refusal !== null) return this.#respond(request, { kind: 'refused', reason: refusal });
    this.#pending.set(key, request);
    this.#earliestDeadlineMs = Math.min(this.#earliestDeadlineMs, deadlineMs);
    this.#raft.propose(command, bytes, (outcome) => this.#end(request, outcome));
  }

  #refusalOf(message: ForwardRequest<SessionCommand<Command>>): RefusedReason | null {
    const { refusalOf } = this.#hooks;
    if (refusalOf !== undefined) return refusalOf(message);
    return this.size >= defaultMaxOpenRequests ? 'overloaded' : null;
  }

  /** Keeps a request pending for at least `timeoutMs` more. Returns false if none with this key is pending. */
  extend(key: string, timeoutMs: number): boolean {
    const known = this.#pending.get(key);
    if (known === undefined) return false;
    known.deadlineMs = Math.max(known.deadlineMs, this.#deadlineOf(timeoutMs));
    return true;
  }

  #deadlineOf(timeoutMs: number): number {
    return this.#options.clock.now() + Math.min(timeoutMs, maxForwardMs);
  }

  #sizeOf({ command, bytes }: ForwardRequest<SessionCommand<Command>>): number {
    if (command.kind === 'openSession') return 0;
    return bytes ?? this.#options.sizeOf(command.command);
  }

  /** Times out the forwarded requests whose deadline has passed. */
  expire(nowMs: number): void {
    if (nowMs < this.#earliestDeadlineMs) return;
    this.#earliestDeadlineMs = Number.POSITIVE_INFINITY;
    for (const request of [...this.#pending.values()]) {
      if (request.deadlineMs <= nowMs) this.#abandon(request, 'timedOut');
      else this.#earliestDeadlineMs = Math.min(this.#earliestDeadlineMs, request.deadlineMs);
    }
  }

  /** Ends all requests when the replica stops. */
  stop(): void {
    for (const request of [...this.#pending.values()]) this.#abandon(request, 'stopped');
  }

  /** Ends a request that the core has not answered. It may still take effect. */
  #abandon(request: ForwardedRequest, reason: 'timedOut' | 'stopped'): void {
    this.#end(request, { kind: 'unknown', reason });
  }

  /** Sends a request's outcome to its node, unless the request has already ended. */
  #end(request: ForwardedRequest, outcome: Outcome<SessionResult<Result>>): void {
    if (this.#pending.get(request.key) !== request) return;
    this.#pending.delete(request.key);
    this.#respond(request, outcome);
    this.#hooks.onForwardedEnd?.(request, outcome);
  }

  #respond({ from, attempts }: ForwardedRequest, outcome: Outcome<SessionResult<Result>>): void {
    const { id: localId, isLargeResult } = this.#options;
    const result = outcome.kind === 'done' ? outcome.result : null;
    if (result?.kind === 'applied' && isLargeResult?.(result.result)) return;
    for (const { id, attempt } of attempts) {
      this.#raft.send({ kind: 'forwardResponse', from: localId, to: from, id, attempt, outcome });
    }
  }
}

/** Returns a command's deduplication key, which is identical for all of its retries. */
function keyOf(from: NodeId, command: SessionCommand<unknown>): string {
  if (command.kind === 'command') return sequenceKeyOf(from, command);
  return `${command.owner.life} of ${from}`;
}

export function sequenceKeyOf(
  from: NodeId,
  { session, sequence }: { readonly session: number; readonly sequence: number },
): string {
  return `${session}/${sequence} of ${from}`;
}
