/** Tracks the requests pending in the local core, and their callbacks. */

import { TransientMap } from '../common/transient-map.ts';
import type { SessionResult } from '../machine/session-command.ts';
import { asRequestId, type Refusal, type RequestId } from '../raft/index.ts';
import type { Outcome } from './operation.ts';

/** Receives the outcome of a request to the core. */
export type OutcomeCallback<Result> = (outcome: Outcome<SessionResult<Result>>) => void;

type CoreRequest<Query, Result> =
  | { readonly onOutcome: OutcomeCallback<Result> }
  | { readonly onOutcome: OutcomeCallback<Result>; readonly query: Query };

/** Keeps each request until the core has answered it. */
export class CoreRequests<Query, Result> {
  readonly #pending = new TransientMap<RequestId, CoreRequest<Query, Result>>();
  #nextId = 1;

  open(request: CoreRequest<Query, Result>): RequestId {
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
