/**
 * Executes the administrative requests that other nodes forward to the leader. Retransmissions are deduplicated, and
 * each outcome is kept until the requester has received it.
 */

import type { RaftStatus } from '../raft/index.ts';
import type { ControlMessage, ControlRequest } from './control-request.ts';
import { type Failure, type failed, refusals } from './errors.ts';

export interface ControlServerOptions {
  readonly status: () => RaftStatus;
  readonly tell: (to: string, message: ControlMessage) => void;
  readonly carryOut: (request: ControlRequest) => Promise<Failure | null>;
  /** Creates a failure that names this node. */
  readonly failed: typeof failed;
}

type Ask = Extract<ControlMessage, { kind: 'ask' }>;

/** Deduplication state for one incarnation of a requesting node. There are few, so they are never evicted. */
interface Asker {
  oldest: number;
  /** The outcome of each attempt, by sequence number. */
  readonly outcomes: Map<number, Failure | null | 'working'>;
}

export class ControlServer {
  readonly #options: ControlServerOptions;
  readonly #askers = new Map<string, Asker>();
  /** The term at this node's start. Earlier incarnations cannot have led in a later term. */
  readonly #firstTerm: number;

  constructor(options: ControlServerOptions) {
    this.#options = options;
    this.#firstTerm = options.status().currentTerm;
  }

  receive(from: string, ask: Ask): void {
    const { number } = ask;
    const asker = this.#askerOf(`${ask.life} ${from}`);
    asker.oldest = Math.max(asker.oldest, ask.oldest);
    for (const known of asker.outcomes.keys()) {
      if (known < asker.oldest) asker.outcomes.delete(known);
    }
    if (number < asker.oldest) return; // A delayed duplicate.
    const outcome = asker.outcomes.get(number);
    if (outcome !== undefined) return this.#answer(from, ask, outcome);
    const refusal = this.#refusalIn(ask.term);
    if (refusal !== null) return this.#answer(from, ask, refusal);
    asker.outcomes.set(number, 'working');
    this.#answer(from, ask, 'working');
    void this.#options.carryOut(ask.request).then((failure) => {
      if (asker.outcomes.has(number)) asker.outcomes.set(number, failure);
      this.#answer(from, ask, failure);
    });
  }

  #askerOf(name: string): Asker {
    const asker = this.#askers.get(name) ?? { oldest: 0, outcomes: new Map() };
    this.#askers.set(name, asker);
    return asker;
  }

  /** Returns the reason to reject a new attempt that is addressed to this term, or null to execute it. */
  #refusalIn(term: number): Failure | null {
    const { status, failed } = this.#options;
    const { role, currentTerm } = status();
    if (role === 'leader' && currentTerm === term) return null;
    if (term > this.#firstTerm) return failed('notLeader', false, refusals.notLeader);
    const what = 'the leader has restarted, so the outcome of the request is unknown';
    return failed('leadershipLost', true, what);
  }

  #answer(to: string, { life, number }: Ask, outcome: Failure | null | 'working'): void {
    const attempt = { life, number };
    this.#options.tell(
      to,
      outcome === 'working'
        ? { kind: 'working', ...attempt }
        : { kind: 'ended', ...attempt, failure: outcome },
    );
  }
}
