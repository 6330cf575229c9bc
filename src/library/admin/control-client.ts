/**
 * Sends administrative requests to the leader, or executes them locally if this node is the leader.
 *
 * A request to a remote leader is retransmitted until it is answered. If that node is no longer leader in the same
 * term, it rejects the request, which is then sent to the next leader. If it stops responding, the outcome is unknown,
 * so the request is not retried elsewhere.
 */

import type { RaftStatus } from '../../raft/index.ts';
import type { Cancel, Clock } from '../../replica/index.ts';
import {
  explainRejection,
  type Failure,
  type failed,
  rejectionMessages,
  unknownOutcomeMessages,
} from '../errors.ts';
import type { Attempt, ControlMessage, ControlRequest } from './control-request.ts';

/** How often to check for a leader, and for requests to retry. */
const pollMs = 100;

export interface ControlClientOptions {
  readonly id: string;
  readonly clock: Clock;
  /** This node's incarnation ID: see `Attempt`. */
  readonly incarnation: number;
  /** The timeout for finding a leader, and for each response from it. */
  readonly timeoutMs: () => number;
  /** The retransmission timeout of the link to a node, in milliseconds. */
  readonly retransmitTimeoutMs: (node: string) => number;
  readonly status: () => RaftStatus;
  readonly reaches: (node: string) => boolean;
  /** See `Connection.rejections`. */
  readonly rejections: () => readonly string[];
  readonly send: (to: string, message: ControlMessage) => void;
  /** Executes a request on this node. */
  readonly execute: (request: ControlRequest) => Promise<Failure | null>;
  /** Creates a `Failure` whose message is prefixed with this node's ID. */
  readonly failed: typeof failed;
}

/** An attempt to execute a request on a remote leader. */
interface RemoteAttempt {
  readonly number: number;
  readonly leader: string;
  readonly term: number;
  /** The time of the leader's last response, or of the first transmission if it has not responded. */
  lastContactMs: number;
  /** When to repeat the request. */
  resendAtMs: number;
}

interface PendingRequest {
  readonly request: ControlRequest;
  readonly startedMs: number;
  /** Where the request is being executed; null while it waits for a leader. */
  attempt: RemoteAttempt | 'here' | null;
  readonly cancel: Cancel;
  readonly settle: (failure: Failure | null) => void;
}

export class ControlClient {
  readonly #options: ControlClientOptions;
  readonly #pending = new Set<PendingRequest>();
  #nextNumber = 1;

  constructor(options: ControlClientOptions) {
    this.#options = options;
  }

  /** Resolves with null when the request is done, and with the failure otherwise. */
  submit(request: ControlRequest): Promise<Failure | null> {
    const { clock } = this.#options;
    return new Promise((settle) => {
      const pending: PendingRequest = {
        request,
        startedMs: clock.now(),
        attempt: null,
        cancel: clock.every(pollMs, () => this.#advance(pending)),
        settle,
      };
      this.#pending.add(pending);
      this.#advance(pending);
    });
  }

  /** Handles a response from a leader. */
  receive(from: string, message: Exclude<ControlMessage, { kind: 'ask' }>): void {
    const pending = [...this.#pending].find(({ attempt }) =>
      matchesAttempt(attempt, from, message, this.#options),
    );
    if (pending === undefined || pending.attempt === null || pending.attempt === 'here') return;
    if (message.kind === 'ended') this.#onAttemptEnded(pending, message.failure);
    else pending.attempt.lastContactMs = this.#options.clock.now();
  }

  /** Fails pending requests when the node stops. Requests that execute locally are ended by the replica. */
  stop(): void {
    const { failed } = this.#options;
    for (const pending of this.#pending) {
      if (pending.attempt === null)
        this.#settle(pending, failed('stopped', false, rejectionMessages.stopped));
      else if (pending.attempt !== 'here')
        this.#settle(pending, failed('stopped', true, unknownOutcomeMessages.stopped));
    }
  }

  #advance(pending: PendingRequest): void {
    const { id, clock, timeoutMs, status, reaches, execute, failed } = this.#options;
    if (pending.attempt === 'here') return;
    const nowMs = clock.now();
    if (pending.attempt !== null) {
      if (nowMs - pending.attempt.lastContactMs < timeoutMs())
        return this.#sendIfDue(pending.request, pending.attempt);
      const what = `the request was sent to leader ${pending.attempt.leader}, which has stopped responding`;
      return this.#settle(pending, failed('leadershipLost', true, what));
    }
    const { leader, currentTerm: term } = status();
    if (leader === id) {
      pending.attempt = 'here';
      void execute(pending.request).then((failure) => this.#onAttemptEnded(pending, failure));
    } else if (nowMs - pending.startedMs >= timeoutMs()) {
      const what = explainRejection('noLeader', status(), this.#options.rejections());
      this.#settle(pending, failed('noLeader', false, what));
    } else if (leader !== null && reaches(leader)) {
      pending.attempt = {
        number: this.#nextNumber++,
        leader,
        term,
        lastContactMs: nowMs,
        resendAtMs: nowMs,
      };
      this.#sendIfDue(pending.request, pending.attempt);
    }
  }

  #sendIfDue(request: ControlRequest, attempt: RemoteAttempt): void {
    const { clock, incarnation, retransmitTimeoutMs, send } = this.#options;
    const { number, leader, term, resendAtMs } = attempt;
    if (clock.now() < resendAtMs) return;
    attempt.resendAtMs = clock.now() + retransmitTimeoutMs(leader);
    const numbers = [...this.#pending].flatMap(({ attempt }) =>
      attempt === null || attempt === 'here' ? [] : [attempt.number],
    );
    const oldest = Math.min(...numbers);
    send(leader, { kind: 'ask', incarnation, number, oldest, term, request });
  }

  #onAttemptEnded(pending: PendingRequest, failure: Failure | null): void {
    // The target was no longer leader, or has not committed an entry in its term yet. Nothing happened, so retry.
    const isTransient = failure?.reason === 'notLeader' || failure?.reason === 'termNotCommitted';
    if (isTransient && !failure.mayHaveHappened) pending.attempt = null;
    else this.#settle(pending, failure);
  }

  #settle(pending: PendingRequest, failure: Failure | null): void {
    pending.cancel();
    this.#pending.delete(pending);
    pending.settle(failure);
  }
}

function matchesAttempt(
  at: PendingRequest['attempt'],
  from: string,
  { incarnation, number }: Attempt,
  local: Pick<Attempt, 'incarnation'>,
): boolean {
  if (at === null || at === 'here') return false;
  return at.leader === from && at.number === number && incarnation === local.incarnation;
}
