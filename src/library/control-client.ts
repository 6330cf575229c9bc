/**
 * Sends administrative requests to the leader, or executes them locally if this node is the leader.
 *
 * A request to a remote leader is retransmitted until it is answered. If that node is no longer leader in the same
 * term, it rejects the request, which is then sent to the next leader. If it stops responding, the outcome is unknown,
 * so the request is not retried elsewhere.
 */

import type { RaftStatus } from '../raft/index.ts';
import type { Cancel, Clock } from '../replica/index.ts';
import type { Attempt, ControlMessage, ControlRequest } from './control-request.ts';
import {
  explainRejection,
  type Failure,
  type failed,
  rejectionMessages,
  unknownOutcomeMessages,
} from './errors.ts';

/** How often to check for a leader, and for requests to retry. */
const pollMs = 100;

export interface ControlClientOptions {
  readonly id: string;
  readonly clock: Clock;
  /** This node's incarnation ID: see `Attempt`. */
  readonly life: number;
  /** The timeout for finding a leader, and for each response from it. */
  readonly timeoutMs: () => number;
  /** The retransmission timeout of the link to a node, in milliseconds. */
  readonly retransmitTimeoutMs: (node: string) => number;
  readonly status: () => RaftStatus;
  readonly reaches: (node: string) => boolean;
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
  at: RemoteAttempt | 'here' | null;
  readonly cancel: Cancel;
  readonly settle: (failure: Failure | null) => void;
}

export class ControlClient {
  readonly #options: ControlClientOptions;
  readonly #open = new Set<PendingRequest>();
  #nextNumber = 1;

  constructor(options: ControlClientOptions) {
    this.#options = options;
  }

  /** Resolves with null when the request is done, and with the failure otherwise. */
  ask(request: ControlRequest): Promise<Failure | null> {
    const { clock } = this.#options;
    return new Promise((settle) => {
      const open: PendingRequest = {
        request,
        startedMs: clock.now(),
        at: null,
        cancel: clock.every(pollMs, () => this.#advance(open)),
        settle,
      };
      this.#open.add(open);
      this.#advance(open);
    });
  }

  /** Handles a response from a leader. */
  receive(from: string, message: Exclude<ControlMessage, { kind: 'ask' }>): void {
    const open = [...this.#open].find(({ at }) => matchesAttempt(at, from, message, this.#options));
    if (open === undefined || open.at === null || open.at === 'here') return;
    if (message.kind === 'ended') this.#ended(open, message.failure);
    else open.at.lastContactMs = this.#options.clock.now();
  }

  /** Fails pending requests when the node stops. Requests that execute locally are ended by the replica. */
  stop(): void {
    const { failed } = this.#options;
    for (const open of this.#open) {
      if (open.at === null) this.#end(open, failed('stopped', false, rejectionMessages.stopped));
      else if (open.at !== 'here')
        this.#end(open, failed('stopped', true, unknownOutcomeMessages.stopped));
    }
  }

  #advance(open: PendingRequest): void {
    const { id, clock, timeoutMs, status, reaches, execute, failed } = this.#options;
    if (open.at === 'here') return;
    const nowMs = clock.now();
    if (open.at !== null) {
      if (nowMs - open.at.lastContactMs < timeoutMs())
        return this.#sendIfDue(open.request, open.at);
      const what = `the request was sent to leader ${open.at.leader}, which has stopped responding`;
      return this.#end(open, failed('leadershipLost', true, what));
    }
    const { leader, currentTerm: term } = status();
    if (leader === id) {
      open.at = 'here';
      void execute(open.request).then((failure) => this.#ended(open, failure));
    } else if (nowMs - open.startedMs >= timeoutMs()) {
      this.#end(open, failed('noLeader', false, explainRejection('noLeader', status())));
    } else if (leader !== null && reaches(leader)) {
      open.at = {
        number: this.#nextNumber++,
        leader,
        term,
        lastContactMs: nowMs,
        resendAtMs: nowMs,
      };
      this.#sendIfDue(open.request, open.at);
    }
  }

  #sendIfDue(request: ControlRequest, attempt: RemoteAttempt): void {
    const { clock, life, retransmitTimeoutMs, send } = this.#options;
    const { number, leader, term, resendAtMs } = attempt;
    if (clock.now() < resendAtMs) return;
    attempt.resendAtMs = clock.now() + retransmitTimeoutMs(leader);
    const numbers = [...this.#open].flatMap(({ at }) =>
      at === null || at === 'here' ? [] : [at.number],
    );
    const oldest = Math.min(...numbers);
    send(leader, { kind: 'ask', life, number, oldest, term, request });
  }

  #ended(open: PendingRequest, failure: Failure | null): void {
    // The target was no longer leader, or has not committed an entry in its term yet. Nothing happened, so retry.
    const isTransient = failure?.reason === 'notLeader' || failure?.reason === 'termNotCommitted';
    if (isTransient && !failure.mayHaveHappened) open.at = null;
    else this.#end(open, failure);
  }

  #end(open: PendingRequest, failure: Failure | null): void {
    open.cancel();
    this.#open.delete(open);
    open.settle(failure);
  }
}

function matchesAttempt(
  at: PendingRequest['at'],
  from: string,
  { life, number }: Attempt,
  own: Pick<Attempt, 'life'>,
): boolean {
  if (at === null || at === 'here') return false;
  return at.leader === from && at.number === number && life === own.life;
}
