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
import type { Driver } from './driver.ts';
import type { Outcome, RefusedReason } from './operation.ts';
import type { ReplicaOptions } from './replica-options.ts';
import type { ForwardRequest } from './transport.ts';

export interface ForwardedRequest {
  readonly from: NodeId;
  /** The deduplication key, which is identical for all retries of a command. */
  readonly key: string;
  readonly bytes: number;
  /** The IDs of the original request and its retries, each of which gets a response. Keeps the last `maxAttempts`. */
  readonly attempts: Pick<ForwardRequest<never>, 'id' | 'attempt'>[];
  deadlineMs: number;
}

/** Caps the timeout that the sender of a forwarded request may specify, in milliseconds. */
const maxForwardMs = 60_000;

const maxAttempts = 8;

export class ForwardedRequests<Command, Query, Result> {
  readonly #options: ReplicaOptions<Command, Query, Result>;
  readonly #driver: Driver<Command, Query, Result>;
  readonly #pending = new TransientMap<ForwardedRequest, true>();
  readonly #commands = new TransientMap<string, ForwardedRequest>();
  /** A lower bound on the deadlines of all pending forwarded requests. */
  #earliestDeadlineMs = Number.POSITIVE_INFINITY;

  constructor(
    options: ReplicaOptions<Command, Query, Result>,
    driver: Driver<Command, Query, Result>,
  ) {
    this.#options = options;
    this.#driver = driver;
  }

  get size(): number {
    return this.#pending.size;
  }

  /** The earliest time at which a forwarded request may expire. */
  get dueMs(): number {
    return this.#earliestDeadlineMs;
  }

  /**
   * Proposes a forwarded command to the local core, or merges it with a pending copy of the same command.
   *
   * @param isLeading whether this node is the leader; copies are merged only on a leader, because only a leader is sure
   * to complete the pending one
   * @param refusal why new commands are rejected, or null if they are not
   */
  receive(
    message: ForwardRequest<SessionCommand<Command>>,
    nowMs: number,
    isLeading: boolean,
    refusal: RefusedReason | null,
  ): void {
    const { from, id, attempt, command } = message;
    const deadlineMs = deadlineOf(message, nowMs);
    const key = keyOf(command);
    const known = this.#commands.get(key);
    if (known !== undefined && known.from === from && isLeading) {
      known.attempts.push({ id, attempt });
      if (known.attempts.length > maxAttempts) known.attempts.shift();
      known.deadlineMs = Math.max(known.deadlineMs, deadlineMs);
      return;
    }
    const bytes = this.#sizeOf(message);
    const request = { from, key, bytes, attempts: [{ id, attempt }], deadlineMs };
    if (refusal !== null) return this.#respond(request, { kind: 'refused', reason: refusal });
    this.#pending.set(request, true);
    if (known === undefined) this.#commands.set(key, request);
    this.#earliestDeadlineMs = Math.min(this.#earliestDeadlineMs, deadlineMs);
    this.#driver.propose(command, bytes, (outcome) => this.end(request, outcome));
  }

  protected find(key: string): ForwardedRequest | undefined {
    return this.#commands.get(key);
  }

  #sizeOf({ command, bytes }: ForwardRequest<SessionCommand<Command>>): number {
    if (command.kind === 'openSession') return 0;
    return bytes ?? this.#options.sizeOf(command.command);
  }

  /** Times out the forwarded requests whose deadline has passed. */
  expire(nowMs: number): void {
    if (nowMs < this.#earliestDeadlineMs) return;
    this.#earliestDeadlineMs = Number.POSITIVE_INFINITY;
    for (const request of [...this.#pending.keys()]) {
      if (request.deadlineMs <= nowMs) this.#abandon(request, 'timedOut');
      else this.#earliestDeadlineMs = Math.min(this.#earliestDeadlineMs, request.deadlineMs);
    }
  }

  /** Ends all requests when the replica stops. */
  stop(): void {
    for (const request of [...this.#pending.keys()]) this.#abandon(request, 'stopped');
  }

  /** Ends a request that the core has not answered. It may still take effect. */
  #abandon(request: ForwardedRequest, reason: 'timedOut' | 'stopped'): void {
    this.end(request, { kind: 'unknown', reason });
  }

  /** Sends a request's outcome to its node. Returns false if the request had already ended. */
  protected end(request: ForwardedRequest, outcome: Outcome<SessionResult<Result>>): boolean {
    if (!this.#pending.delete(request)) return false;
    const { key } = request;
    if (this.#commands.get(key) === request) this.#commands.delete(key);
    this.#respond(request, outcome);
    return true;
  }

  #respond({ from, attempts }: ForwardedRequest, outcome: Outcome<SessionResult<Result>>): void {
    const { id: localId, isLargeResult } = this.#options;
    const result = outcome.kind === 'done' ? outcome.result : null;
    if (result?.kind === 'applied' && isLargeResult?.(result.result)) return;
    for (const { id, attempt } of attempts) {
      this.#driver.send({ kind: 'forwardResponse', from: localId, to: from, id, attempt, outcome });
    }
  }
}

export function deadlineOf({ timeoutMs }: { readonly timeoutMs: number }, nowMs: number): number {
  return nowMs + Math.min(timeoutMs, maxForwardMs);
}

/** Returns a command's deduplication key, which is identical for all of its retries. */
function keyOf(command: SessionCommand<unknown>): string {
  if (command.kind === 'command') return sequenceKeyOf(command);
  return `${command.owner.life} of ${command.owner.node}`;
}

export function sequenceKeyOf({
  session,
  sequence,
}: {
  readonly session: number;
  readonly sequence: number;
}): string {
  return `${session}/${sequence}`;
}
