/**
 * The leases of a keyspace, and the keys that end with each.
 *
 * There is no clock here. The leader counts the time, and ends a lease by a command. Such a command
 * names the leader's term. A new leader gives every lease its whole time again, and announces its
 * term first, so that a command of an earlier leader which is still under way has no effect.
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
  /** Called when a key ends with another lease than before. */
  onMoved: (key: string, before: bigint, after: bigint) => void = () => {};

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
    this.#leases.delete(id);
  }

  /** A key now ends with another lease than before. 0 stands for none. */
  move(key: string, before: bigint, after: bigint): void {
    if (before === after) return;
    this.#leases.get(before)?.keys.delete(key);
    this.#leases.get(after)?.keys.add(key);
    this.onMoved(key, before, after);
  }

  /** A key that was known to end with a lease. */
  restoreKey(key: string, lease: bigint): void {
    this.#leases.get(lease)?.keys.add(key);
  }
}
