/**
 * An operator's requests to a replica: membership changes and transfers of leadership. Unlike
 * client operations they are not forwarded. Only the leader accepts them.
 */

import { asRequestId, type Refusal, type RequestId } from '../raft/index.ts';

/** The outcome of a membership change or leadership transfer. */
export type ControlOutcome =
  /** The membership change is committed, or the leader has stepped down for a later term. */
  | { readonly kind: 'done' }
  | { readonly kind: 'refused'; readonly refusal: Refusal }
  /** The replica has stopped. The request may have taken effect, or still may. */
  | { readonly kind: 'stopped' };

export class Controls {
  readonly #open = new Map<RequestId, (outcome: ControlOutcome) => void>();
  /** Counts down, because client operations count up from 1. */
  #nextId = -1;

  /** Makes a request to the core, with a new id. The promise settles when the core has answered. */
  open(ask: (requestId: RequestId) => void): Promise<ControlOutcome> {
    const requestId = asRequestId(this.#nextId--);
    return new Promise((resolve) => {
      this.#open.set(requestId, resolve);
      ask(requestId);
    });
  }

  /** Settles the control request with this ID. Other IDs are ignored. */
  settle(requestId: RequestId | null, outcome: ControlOutcome): void {
    if (requestId === null) return;
    this.#open.get(requestId)?.(outcome);
    this.#open.delete(requestId);
  }

  stop(): void {
    for (const requestId of [...this.#open.keys()]) this.settle(requestId, { kind: 'stopped' });
  }
}
