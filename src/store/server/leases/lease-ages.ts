/**
 * Tracks, on every member, the time since each long lease (TTL above `longLeaseMs`) was last renewed. Without this, a
 * lease would never expire if elections were more frequent than its TTL.
 *
 * The leader grants a long lease its full TTL only if the log contains a renewal from the last `longLeaseMs`, and it
 * logs a new renewal after half that time. The next leader can therefore rely on the age that it tracked itself, if it
 * extends the lease by `longLeaseMs`. When uncertain, a member underestimates the age:
 *
 * - Ages reset to 0 at startup and after a snapshot from the leader. The member then asks the leader: see `learn`.
 * - Time without a leader does not count, because clients cannot renew.
 *
 * etcd's checkpoints do the reverse: they write the remaining time of each long lease to the log, every five minutes.
 */

import type { Lease, LeaseReader } from '../../mvcc/leases.ts';
import type { Thresholds } from '../../tuning/thresholds.ts';
import type { LeaseExpiry } from '../machine/lease-expiry.ts';

/** Tracks the time since each lease was last renewed. A new instance is needed after a snapshot is installed. */
export class LeaseAges {
  readonly leases: LeaseReader;
  readonly #thresholds: Thresholds;
  #elapsedMs = 0;
  /** When each lease was granted or last renewed, on the time scale of `#elapsedMs`. A missing lease counts as 0. */
  readonly #renewedMs = new Map<Lease, number>();
  /** The leases whose age should be fetched from the leader. Null until `unknownAges` is first read. */
  #unknownAges: Set<Lease> | null = null;

  constructor(leases: LeaseReader, thresholds: Thresholds) {
    this.leases = leases;
    this.#thresholds = thresholds;
  }

  /** Whether a lease is long enough for its age to be tracked. A new leader resets shorter leases to their full TTL. */
  readonly isLong = (lease: Lease): boolean => 1000 * lease.ttl > this.#thresholds.longLeaseMs;

  /** Advances all lease ages. Call it only for time during which there was a leader. */
  advance(ms: number): void {
    this.#elapsedMs += ms;
  }

  /** The remaining TTL that a new leader must assign to a lease, in milliseconds. */
  remainingMs(lease: Lease): number {
    const ageMs = this.#elapsedMs - (this.#renewedMs.get(lease) ?? 0);
    const ttlMs = 1000 * lease.ttl;
    return Math.min(ttlMs, Math.max(0, ttlMs - ageMs) + this.#thresholds.longLeaseMs);
  }

  /** Resets a lease's age when a log entry grants or renews it. */
  restart(lease: Lease): void {
    if (!this.isLong(lease)) return;
    this.#renewedMs.set(lease, this.#elapsedMs);
    this.#unknownAges?.delete(lease);
  }

  forget(lease: Lease): void {
    this.#renewedMs.delete(lease);
    this.#unknownAges?.delete(lease);
  }

  /** Updates the lease ages before the state machine applies a lease expiry command. */
  observeExpiry({ renewed }: LeaseExpiry): void {
    for (const id of renewed) {
      const lease = this.leases.get(id);
      if (lease !== undefined) this.restart(lease);
    }
  }

  /** The leases whose age must be fetched from the leader. Use it only after this member has caught up with the log. */
  get unknownAges(): ReadonlySet<Lease> {
    this.#unknownAges ??= new Set([...this.leases.all()].filter(this.isLong));
    return this.#unknownAges;
  }

  /**
   * Adopts the remaining TTL that the leader reported, unless a log entry has renewed the lease since this member
   * asked.
   *
   * @param seconds the time that the lease has left, rounded down; -1 if it has ended
   */
  learn(lease: Lease, seconds: number): void {
    if (!this.#unknownAges?.delete(lease) || seconds < 0) return;
    this.#thresholds.onMode?.('a member learns the age of a lease');
    const renewedMs = this.#elapsedMs - 1000 * (lease.ttl - seconds - 1);
    const localRenewedMs = this.#renewedMs.get(lease) ?? 0;
    this.#renewedMs.set(lease, Math.min(renewedMs, localRenewedMs));
  }
}
