/**
 * An operator's requests to a replica: membership changes and leadership transfers. Unlike
 * client operations they are not forwarded. Only the leader accepts them.
 */

import { asRequestId, type Refusal, type RequestId } from '../raft/index.ts';

/** The outcome of a membership change or leadership transfer. */
export type ControlOutcome =
  /** The membership change was committed, or the leadership transfer made this node step down. */
  | { readonly kind: 'done' }
  | { readonly kind: 'refused'; readonly refusal: Refusal }
  /** The replica has stopped. The request may have taken effect, or still may. */
  | { readonly kind: 'stopped' };

export class Controls {
  readonly #pending = new Map<RequestId, (outcome: ControlOutcome) => void>();
  /** The next admin request ID. These IDs are negative, so that they never collide with client request IDs. */
  #nextId = -1;

  /** Allocates a request ID and passes it to `submit`. Resolves when the core reports the outcome. */
  open(submit: (requestId: RequestId) => void): Promise<ControlOutcome> {
    const requestId = asRequestId(this.#nextId--);
    return new Promise((resolve) => {
      this.#pending.set(requestId, resolve);
      submit(requestId);
    });
  }

  /** Resolves the pending membership change or leadership transfer with this ID. Unknown IDs are ignored. */
  settle(requestId: RequestId | null, outcome: ControlOutcome): void {
    if (requestId === null) return;
    this.#pending.get(requestId)?.(outcome);
    this.#pending.delete(requestId);
  }

  stop(): void {
    for (const requestId of [...this.#pending.keys()]) this.settle(requestId, { kind: 'stopped' });
  }
}
