/**
 * The leases of a keyspace, and the keys attached to each.
 *
 * This module has no clock. The leader tracks expiry, and expires leases with a command that carries its term. A new
 * leader announces its term first, so that a delayed command from an earlier leader has no effect.
 */

import { isIn, type KeyRange } from './ordered-map.ts';
import { RefusedRequest } from './requests.ts';
import type { Steps } from './steps.ts';
import type { Versions } from './versions.ts';

export interface Lease {
  readonly id: bigint;
  /** The time to live, in seconds. */
  readonly ttl: number;
  readonly keys: ReadonlySet<string>;
}

export type LeaseReader = Readonly<Pick<Leases, 'get' | 'all' | 'size' | 'bytes' | 'term'>>;

/** The approximate memory overhead of a lease with its timer, and of each attached key, in bytes. */
const leaseBytes = 500;
const keyBytes = 60;

export class Leases {
  readonly #leases = new Map<
    bigint,
    { readonly id: bigint; readonly ttl: number; readonly keys: Set<string> }
  >();
  /**
   * The highest Raft term that a leader has announced or used to expire leases. Expiries from lower terms are ignored.
   */
  term = 0;
  readonly #versions: Pick<Versions, 'noteLease'>;
  /** How many keys have a lease. */
  keyCount = 0;
  /** The approximate memory used by the names of leased keys. */
  keysBytes = 0;

  constructor(versions: Pick<Versions, 'noteLease'> = {}) {
    this.#versions = versions;
  }

  /** The approximate memory used by the leases and their keys. */
  get bytes(): number {
    return leaseBytes * this.#leases.size + this.keysBytes;
  }

  get size(): number {
    return this.#leases.size;
  }

  get(id: bigint): Lease | undefined {
    return this.#leases.get(id);
  }

  all(): Iterable<Lease> {
    return this.#leases.values();
  }

  /** @throws RefusedRequest if a lease with this ID exists */
  grant(id: bigint, ttl: number): Lease {
    if (this.#leases.has(id)) throw new RefusedRequest('leaseExists');
    const lease = { id, ttl, keys: new Set<string>() };
    this.#leases.set(id, lease);
    return lease;
  }

  remove(id: bigint): void {
    this.#leases.delete(id);
  }

  /** Moves a key from one lease to another. 0 means no lease. */
  move(key: string, before: bigint, after: bigint): void {
    if (before === after) return;
    if (this.#leases.get(before)?.keys.delete(key)) {
      this.keyCount--;
      this.keysBytes -= keyBytes + key.length;
    }
    this.restoreKey(key, after);
    this.#versions.noteLease?.(key, before, after);
  }

  /** Detaches the keys of a range from their leases. */
  *detach(range: KeyRange, stepKeys: number): Steps<void> {
    let seen = 0;
    for (const { id, keys } of this.#leases.values()) {
      for (const key of keys) {
        if (isIn(range, key)) this.move(key, id, 0n);
        if (++seen % stepKeys === 0) yield;
      }
    }
  }

  /** Attaches a restored key to its lease. */
  restoreKey(key: string, lease: bigint): void {
    const keys = this.#leases.get(lease)?.keys;
    if (keys === undefined || keys.has(key)) return;
    keys.add(key);
    this.keyCount++;
    this.keysBytes += keyBytes + key.length;
  }
}
