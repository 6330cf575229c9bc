/**
 * The leases of a keyspace, and the keys attached to each.
 *
 * There is no clock here. The leader counts the time, and ends a lease by a command that names its term. A new leader
 * announces its term first, so that a delayed command of an earlier leader has no effect.
 */

import { RefusedRequest } from './requests.ts';

export interface Lease {
  readonly id: bigint;
  /** Its time to live, in seconds. */
  readonly ttl: number;
  readonly keys: ReadonlySet<string>;
}

export class Leases {
  readonly #leases = new Map<
    bigint,
    { readonly id: bigint; readonly ttl: number; readonly keys: Set<string> }
  >();
  /** The term of the last leader that has ended leases, or announced that it will. */
  term = 0;
  /** Called when a key's lease changes. */
  onMoved: (key: string, before: bigint, after: bigint) => void = () => {};
  /** Called when a lease has ended. */
  onRemoved: (lease: Lease) => void = () => {};

  get size(): number {
    return this.#leases.size;
  }

  get(id: bigint): Lease | undefined {
    return this.#leases.get(id);
  }

  all(): Iterable<Lease> {
    return this.#leases.values();
  }

  /** @throws RefusedRequest when there is one with this id */
  grant(id: bigint, ttl: number): Lease {
    if (this.#leases.has(id)) throw new RefusedRequest('leaseExists');
    const lease = { id, ttl, keys: new Set<string>() };
    this.#leases.set(id, lease);
    return lease;
  }

  remove(id: bigint): void {
    const lease = this.#leases.get(id);
    this.#leases.delete(id);
    if (lease !== undefined) this.onRemoved(lease);
  }

  /** Moves a key from one lease to another. 0 means no lease. */
  move(key: string, before: bigint, after: bigint): void {
    if (before === after) return;
    this.#leases.get(before)?.keys.delete(key);
    this.#leases.get(after)?.keys.add(key);
    this.onMoved(key, before, after);
  }

  /** Attaches a restored key to its lease. */
  restoreKey(key: string, lease: bigint): void {
    this.#leases.get(lease)?.keys.add(key);
  }
}
