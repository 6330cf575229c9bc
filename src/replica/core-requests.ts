/** Submits commands and queries to the local core, and keeps their callbacks until the core has answered. */

import { TransientMap } from '../common/transient-map.ts';
import type { SessionCommand, SessionResult } from '../machine/session-command.ts';
import { asRequestId, type Refusal, type RequestId } from '../raft/index.ts';
import type { Driver } from './driver.ts';
import type { Outcome } from './operation.ts';
import { type ReplicaOptions, sessionBytes } from './replica-options.ts';

/** Receives the outcome of a request to the core. */
export type OutcomeCallback<Result> = (outcome: Outcome<SessionResult<Result>>) => void;

type CoreRequest<Query, Result> =
  | { readonly onOutcome: OutcomeCallback<Result> }
  | { readonly onOutcome: OutcomeCallback<Result>; readonly query: Query };

export class CoreRequests<Command, Query, Result> {
  readonly #options: ReplicaOptions<Command, Query, Result>;
  readonly #driver: Driver<Command>;
  readonly #pending = new TransientMap<RequestId, CoreRequest<Query, Result>>();
  #nextId = 1;

  constructor(options: ReplicaOptions<Command, Query, Result>, driver: Driver<Command>) {
    this.#options = options;
    this.#driver = driver;
  }

  /** Proposes a command of this size, unless the `beforeAppend` hook rejects it. */
  propose(
    command: SessionCommand<Command>,
    bytes: number,
    onOutcome: OutcomeCallback<Result>,
  ): void {
    const { beforeAppend } = this.#options;
    if (!beforeAppend || command.kind !== 'command')
      return this.#propose(command, bytes, onOutcome);
    const final = beforeAppend(command.command);
    if (final === null) return onOutcome({ kind: 'refused', reason: 'notLeader' });
    this.#propose(
      final === command.command ? command : { ...command, command: final },
      bytes,
      onOutcome,
    );
  }

  #propose(
    command: SessionCommand<Command>,
    bytes: number,
    onOutcome: OutcomeCallback<Result>,
  ): void {
    const requestId = this.#open({ onOutcome });
    this.#driver.step({ kind: 'propose', requestId, command, bytes: sessionBytes + bytes });
  }

  /** Asks the core for a read index, at which the query is then answered. */
  read(query: Query, onOutcome: OutcomeCallback<Result>): void {
    const { readConsistency: consistency = 'linearizable' } = this.#options;
    const requestId = this.#open({ onOutcome, query });
    this.#driver.step({ kind: 'read', requestId, consistency });
  }

  #open(request: CoreRequest<Query, Result>): RequestId {
    const id = asRequestId(this.#nextId++);
    this.#pending.set(id, request);
    return id;
  }

  /** Removes and returns the request that the core has answered; null if the ID is unknown. */
  take(id: RequestId | null): CoreRequest<Query, Result> | null {
    if (id === null) return null;
    const request = this.#pending.get(id) ?? null;
    this.#pending.delete(id);
    return request;
  }
}

/** Converts a rejection by the core to the outcome of an operation. */
export function outcomeOf(refusal: Refusal): Outcome<never> {
  switch (refusal.kind) {
    case 'outcomeUnknown':
      return { kind: 'unknown', reason: 'compacted' };
    case 'overloaded':
      return { kind: 'refused', reason: 'overloaded' };
    case 'halted':
      return { kind: 'refused', reason: 'stopped' };
    case 'notLeader':
    case 'transferring':
    case 'superseded':
    case 'leadershipLost':
      return { kind: 'refused', reason: 'notLeader' };
    default:
      throw new Error(`the Raft core rejected a client operation: ${refusal.kind}`);
  }
}
