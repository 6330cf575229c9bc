/**
 * Counts the time of leases, on the leader. No lease ends before its whole time has passed since it
 * was granted or renewed, whatever happens to leaders and clocks:
 *
 * - A new leader gives each lease its whole time again, and some more, because its predecessor may
 *   have renewed one a moment ago.
 * - Time in which this process stalls does not count, because renewals may wait in its sockets.
 * - Leases end by commands that name the leader's term. The machine ignores those of earlier terms.
 */

import type { Clock } from '../../../replica/index.ts';
import type { Lease, Leases } from '../../mvcc/leases.ts';
import { wait } from '../state/pauses.ts';

export interface LeaseClockOptions {
  readonly clock: Clock;
  readonly leases: () => Leases;
  /** Expires these leases by a command of this term. Resolves to whether it was applied. */
  readonly expire: (term: number, ids: readonly bigint[]) => Promise<boolean>;
}

/** How often to check for expired leases, in milliseconds. */
const lookMs = 250;

/** A new leader adds this to each lease. A renewal must be confirmed within this time. */
export const allowanceMs = 1000;

/** How many leases end by one command. */
const expiredAtOnce = 100;

/**
 * The deadline of a lease whose expiry has been proposed. Even if the outcome is unknown, the command may be applied at
 * any time, so this leader no longer renews the lease.
 */
const ending = Number.NEGATIVE_INFINITY;

export class LeaseClock {
  readonly #options: LeaseClockOptions;
  /** The term in which this member leads; null when it does not. */
  #leading: number | null = null;
  /** Whether its term is announced, so that it may renew leases and end them. */
  #isCounting = false;
  /** The time that has passed without stalls. */
  #passedMs = 0;
  #lookedMs: number;
  /** When each lease ends, in `#passedMs`. */
  readonly #ends = new Map<Lease, number>();
  /** The leases that may expire in each period of `lookMs`. A renewed lease is moved when its old period comes. */
  readonly #periods = new Map<number, Lease[]>();
  #period = 0;
  expiredCount = 0;

  constructor(options: LeaseClockOptions) {
    this.#options = options;
    this.#lookedMs = options.clock.now();
    options.clock.every(lookMs, () => this.#look());
  }

  get isCounting(): boolean {
    return this.#isCounting;
  }

  /** Called with the term when this member becomes leader, and with null when it stops leading. */
  lead(term: number | null): void {
    if (term === this.#leading) return;
    this.#leading = term;
    this.#isCounting = false;
    this.#ends.clear();
    this.#periods.clear();
    if (term !== null) void this.#announce(term);
  }

  async #announce(term: number): Promise<void> {
    const { leases, expire, clock } = this.#options;
    while (!(await expire(term, []))) {
      if (this.#leading !== term) return;
      await wait(clock, lookMs);
    }
    if (this.#leading !== term) return;
    this.#isCounting = true;
    for (const lease of leases().all()) this.#setEnd(lease, allowanceMs);
  }

  granted(lease: Lease): void {
    if (this.#isCounting) this.#setEnd(lease, 0);
  }

  /** Gives a lease its whole time again, and returns that in seconds; 0 if there is no such lease. */
  renew(id: bigint): number {
    const lease = this.#options.leases().get(id);
    if (lease === undefined || this.#ends.get(lease) === ending) return 0;
    this.#setEnd(lease, 0);
    return lease.ttl;
  }

  /** The time that a lease has left, in whole seconds; -1 if there is no such lease. */
  remaining(id: bigint): number {
    const lease = this.#options.leases().get(id);
    const end = lease && this.#ends.get(lease);
    if (end === undefined) return -1;
    return Math.max(0, Math.floor((end - this.#nowMs) / 1000));
  }

  get #nowMs(): number {
    const sinceMs = this.#options.clock.now() - this.#lookedMs;
    return this.#passedMs + Math.min(sinceMs, 2 * lookMs);
  }

  #setEnd(lease: Lease, moreMs: number): void {
    const endMs = this.#nowMs + 1000 * lease.ttl + moreMs;
    const isNew = !this.#ends.has(lease);
    this.#ends.set(lease, endMs);
    if (isNew) this.#meetAt(lease, endMs);
  }

  #meetAt(lease: Lease, endMs: number): void {
    const period = Math.max(this.#period + 1, Math.ceil(endMs / lookMs));
    const known = this.#periods.get(period);
    if (known === undefined) this.#periods.set(period, [lease]);
    else known.push(lease);
  }

  /** Whether a lease has ended; if so, it is forgotten. A new lease may have the same id. */
  #isOver(lease: Lease): boolean {
    const isOver = this.#options.leases().get(lease.id) !== lease;
    if (isOver) this.#ends.delete(lease);
    return isOver;
  }

  #look(): void {
    this.#passedMs = this.#nowMs;
    this.#lookedMs = this.#options.clock.now();
    const now = Math.floor(this.#passedMs / lookMs);
    if (!this.#isCounting) {
      this.#period = now;
      return;
    }
    const expired: Lease[] = [];
    while (this.#period < now) {
      this.#period++;
      const met = this.#periods.get(this.#period) ?? [];
      this.#periods.delete(this.#period);
      for (const lease of met) {
        if (this.#isOver(lease)) continue;
        const endMs = this.#ends.get(lease) ?? 0;
        if (endMs > this.#passedMs) this.#meetAt(lease, endMs);
        else expired.push(lease);
      }
    }
    if (expired.length > 0) void this.#expire(expired);
  }

  /** Expires leases, `expiredAtOnce` at a time. The remaining ones are scheduled again. */
  async #expire(leases: readonly Lease[]): Promise<void> {
    const term = this.#leading;
    for (let at = 0; at < leases.length && term !== null; at += expiredAtOnce) {
      const some = leases.slice(at, at + expiredAtOnce);
      // Meanwhile, they may have been renewed, or revoked and granted again with the same id.
      const due = some.filter(
        (lease) => !this.#isOver(lease) && (this.#ends.get(lease) ?? 0) <= this.#passedMs,
      );
      const ids = due.map(({ id }) => id);
      for (const lease of due) this.#ends.set(lease, ending);
      if (ids.length > 0 && (await this.#options.expire(term, ids))) {
        this.expiredCount += ids.length;
      }
      if (term !== this.#leading) return;
      for (const lease of some) {
        if (!this.#isOver(lease)) this.#meetAt(lease, this.#ends.get(lease) ?? 0);
      }
    }
  }
}
