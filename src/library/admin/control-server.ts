/**
 * Executes the administrative requests that other nodes forward to the leader. Retransmissions are deduplicated, and
 * each outcome is kept until the requester has received it.
 */

import type { RaftStatus } from '../../raft/index.ts';
import { type Failure, type failed, rejectionMessages } from '../errors.ts';
import type { ControlMessage, ControlRequest } from './control-request.ts';

export interface ControlServerOptions {
  readonly status: () => RaftStatus;
  readonly send: (to: string, message: ControlMessage) => void;
  readonly execute: (request: ControlRequest) => Promise<Failure | null>;
  /** Creates a `Failure` whose message is prefixed with this node's ID. */
  readonly failed: typeof failed;
}

type RequestMessage = Extract<ControlMessage, { kind: 'ask' }>;

/** Deduplication state for one incarnation of a requesting node. These records are few, and are never evicted. */
interface Requester {
  oldest: number;
  /** The outcome of each attempt, by sequence number. */
  readonly outcomes: Map<number, Failure | null | 'working'>;
}

export class ControlServer {
  readonly #options: ControlServerOptions;
  readonly #requesters = new Map<string, Requester>();
  /** This node's term at startup. No earlier incarnation of this node can have been the leader of a later term. */
  readonly #firstTerm: number;

  constructor(options: ControlServerOptions) {
    this.#options = options;
    this.#firstTerm = options.status().currentTerm;
  }

  receive(from: string, message: RequestMessage): void {
    const { number } = message;
    const requester = this.#requesterOf(`${message.incarnation} ${from}`);
    requester.oldest = Math.max(requester.oldest, message.oldest);
    for (const known of requester.outcomes.keys()) {
      if (known < requester.oldest) requester.outcomes.delete(known);
    }
    if (number < requester.oldest) return; // A delayed duplicate.
    const outcome = requester.outcomes.get(number);
    if (outcome !== undefined) return this.#reply(from, message, outcome);
    const refusal = this.#refusalIn(message.term);
    if (refusal !== null) return this.#reply(from, message, refusal);
    requester.outcomes.set(number, 'working');
    this.#reply(from, message, 'working');
    void this.#options.execute(message.request).then((failure) => {
      if (requester.outcomes.has(number)) requester.outcomes.set(number, failure);
      this.#reply(from, message, failure);
    });
  }

  #requesterOf(name: string): Requester {
    const requester = this.#requesters.getOrInsertComputed(name, () => ({
      oldest: 0,
      outcomes: new Map(),
    }));
    return requester;
  }

  /** Returns the reason to reject a new request that is addressed to the leader of `term`, or null to execute it. */
  #refusalIn(term: number): Failure | null {
    const { status, failed } = this.#options;
    const { role, currentTerm } = status();
    if (role === 'leader' && currentTerm === term) return null;
    if (term > this.#firstTerm) return failed('notLeader', false, rejectionMessages.notLeader);
    const what = 'the leader has restarted, so the outcome of the request is unknown';
    return failed('leadershipLost', true, what);
  }

  #reply(
    to: string,
    { incarnation, number }: RequestMessage,
    outcome: Failure | null | 'working',
  ): void {
    const attempt = { incarnation, number };
    this.#options.send(
      to,
      outcome === 'working'
        ? { kind: 'working', ...attempt }
        : { kind: 'ended', ...attempt, failure: outcome },
    );
  }
}
