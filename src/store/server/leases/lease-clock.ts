/**
 * Tracks lease deadlines on the leader. Regardless of leader changes and clock jumps, no lease expires before its full
 * TTL has passed since it was granted or renewed:
 *
 * - A new leader resets each short lease to its full TTL plus an allowance, because the previous leader may have just
 *   renewed it. For long leases, see lease-ages.ts.
 * - A lease expires one round trip late, because a renewal that was sent in time may still be in flight.
 * - Time during which this process is stalled does not count, because renewals may be waiting in its sockets.
 * - Expiry commands carry the leader's term, and the state machine ignores those from earlier terms.
 * - An expiry command names leases by ID, so it also ends a lease that is revoked and granted again before the command
 *   is applied. No lease with such an ID is renewed, and lease-service.ts does not acknowledge its grant.
 */

import type { Clock } from '../../../replica/index.ts';
import type { Lease, LeaseReader } from '../../mvcc/leases.ts';
import type { Thresholds } from '../../tuning/thresholds.ts';
import type { LeaseExpiry } from '../machine/lease-expiry.ts';
import { wait } from '../pauses.ts';
import { LeaseAges } from './lease-ages.ts';

export interface LeaseClockOptions {
  readonly clock: Clock;
  readonly thresholds: Thresholds;
  readonly leases: () => LeaseReader;
  readonly hasLeader: () => boolean;
  /** The time that a new leader adds to each lease, in milliseconds. */
  readonly allowanceMs: () => number;
  readonly roundTripMs: () => number;
  /** Resolves to whether the command was applied. */
  readonly submit: (command: LeaseExpiry) => Promise<boolean>;
}

/** How often to check for expired leases, in milliseconds. */
const pollMs = 250;

/**
 * The maximum delay between two batches of expiries, in milliseconds. This matches etcd's rate of 1000 leases per
 * second.
 */
const expiryPauseMs = 100;

interface Timing {
  readonly lease: Lease;
  /** The deadline, on the time scale of `#elapsedMs`. */
  deadlineMs: number;
  /** The lease's bucket in the timer wheel `#periods`. */
  period: number;
  /** The `clock.now()` time at which this leader proposed the lease's most recent renewal entry in the Raft log. */
  loggedMs: number | null;
  /** Whether a renewal is being written to the log. */
  isLogging: boolean;
  /** The number of renewals in progress. The lease cannot expire while there are any. */
  holds: number;
}

export class LeaseClock {
  readonly #options: LeaseClockOptions;
  /** The term in which this member leads; null when it does not. */
  #leaderTerm: number | null = null;
  /** Whether this leader's term announcement has been applied, which allows it to renew and expire leases. */
  #isCounting = false;
  /** The elapsed time, excluding periods in which this process was stalled. */
  #elapsedMs = 0;
  #polledMs: number;
  readonly #timings = new Map<Lease, Timing>();
  /**
   * A timer wheel: the leases that may expire in each `pollMs` period. A renewed lease stays in its old bucket until
   * that bucket is due.
   */
  readonly #periods = new Map<number, Set<Timing>>();
  #period = 0;
  /** The IDs in this leader's expiry commands that may still be applied. */
  readonly #expiringIds = new Set<bigint>();
  #ages: LeaseAges | null = null;
  /** Resolves when this leader has started timing leases, or has lost leadership. */
  announcement: Promise<void> = Promise.resolve();
  expiredCount = 0;

  constructor(options: LeaseClockOptions) {
    this.#options = options;
    this.#polledMs = options.clock.now();
    options.clock.every(pollMs, () => this.#poll());
  }

  get isCounting(): boolean {
    return this.#isCounting;
  }

  /** The term in which this member, as leader, tracks lease deadlines; 0 if it does not. */
  get term(): number {
    return this.#isCounting ? (this.#leaderTerm ?? 0) : 0;
  }

  /** The ages of the state machine's current leases. */
  get ages(): LeaseAges {
    const leases = this.#options.leases();
    if (this.#ages?.leases !== leases) this.#ages = new LeaseAges(leases, this.#options.thresholds);
    return this.#ages;
  }

  /** Called with the term when this member becomes leader, and with null when it stops leading. */
  lead(term: number | null): void {
    if (term === this.#leaderTerm) return;
    this.#leaderTerm = term;
    this.#isCounting = false;
    this.#timings.clear();
    this.#periods.clear();
    this.#expiringIds.clear();
    if (term !== null) this.announcement = this.#announce(term);
  }

  async #announce(term: number): Promise<void> {
    if (!(await this.#commit(term, {}))) return;
    this.#isCounting = true;
    const { ages } = this;
    const allowanceMs = this.#options.allowanceMs();
    for (const lease of ages.leases.all())
      this.#startTiming(lease, ages.remainingMs(lease) + allowanceMs);
  }

  /** Submits a command until it is applied. Resolves to whether this member is still the leader of `term`. */
  async #commit(term: number, fields: Partial<LeaseExpiry>): Promise<boolean> {
    while (term === this.#leaderTerm) {
      if (await this.#submit(term, fields)) break;
      await wait(this.#options.clock, pollMs);
    }
    return term === this.#leaderTerm;
  }

  #submit(term: number, fields: Partial<LeaseExpiry>): Promise<boolean> {
    return this.#options.submit({ term, ids: [], renewed: [], ...fields });
  }

  granted(lease: Lease): void {
    this.ages.restart(lease);
    if (this.#isCounting) this.#startTiming(lease, 1000 * lease.ttl);
  }

  /** Prevents leases from expiring until the returned function is called. Their TTL then restarts. */
  hold(ids: readonly bigint[]): () => void {
    const timings = ids.flatMap((id) => this.#timingOf(id) ?? []);
    for (const timing of timings) timing.holds++;
    return () => {
      for (const timing of timings) {
        timing.holds--;
        this.#extend(timing);
      }
    };
  }

  /**
   * Writes a renewal to the Raft log for each long lease that lacks a recent or pending one. Resolves to whether the
   * write succeeded. Returns null if no lease needs one.
   */
  logRenewals(ids: readonly bigint[]): Promise<boolean> | null {
    const nowMs = this.#options.clock.now();
    const { longLeaseMs, onMode } = this.#options.thresholds;
    const due: Timing[] = [];
    for (const id of ids) {
      const timing = this.#timingOf(id);
      if (timing === undefined || timing.isLogging || this.#expiringIds.has(id)) continue;
      if (!this.#isUnlogged(timing, longLeaseMs / 2)) continue;
      timing.isLogging = true;
      due.push(timing);
    }
    if (due.length === 0) return null;
    onMode?.('a renewal is logged');
    const renewed = due.map(({ lease }) => lease.id);
    return this.#submit(this.term, { renewed }).then((isLogged) => {
      for (const timing of due) {
        timing.isLogging = false;
        if (isLogged) timing.loggedMs = nowMs;
      }
      return isLogged;
    });
  }

  /** Whether this is a long lease with no renewal in the log during the last `ms`. */
  #isUnlogged({ lease, loggedMs }: Timing, ms: number): boolean {
    if (!this.ages.isLong(lease)) return false;
    return loggedMs === null || this.#options.clock.now() - loggedMs >= ms;
  }

  /**
   * Restarts a lease's TTL. Returns the TTL that the client may rely on, in seconds; 0 if there is no such lease. For a
   * long lease with no recent renewal in the Raft log, returns only the minimum TTL that a new leader would assign.
   */
  renew(id: bigint): number {
    const timing = this.#timingOf(id);
    if (timing === undefined || this.#expiringIds.has(id)) return 0;
    this.#extend(timing);
    const { longLeaseMs } = this.#options.thresholds;
    if (this.#isUnlogged(timing, longLeaseMs)) return Math.floor(longLeaseMs / 1000);
    return timing.lease.ttl;
  }

  #extend(timing: Timing): void {
    timing.deadlineMs = this.#nowMs + 1000 * timing.lease.ttl;
  }

  /** A lease's remaining TTL, in whole seconds; -1 if there is no such lease. */
  remaining(id: bigint): number {
    const timing = this.#timingOf(id);
    if (timing === undefined) return -1;
    if (this.#expiringIds.has(id)) return 0;
    const seconds = Math.floor((timing.deadlineMs - this.#nowMs) / 1000);
    return Math.max(0, Math.min(seconds, timing.lease.ttl));
  }

  #timingOf(id: bigint): Timing | undefined {
    const lease = this.#options.leases().get(id);
    return lease && this.#timings.get(lease);
  }

  get #nowMs(): number {
    const sinceMs = this.#options.clock.now() - this.#polledMs;
    return this.#elapsedMs + Math.min(sinceMs, 2 * pollMs);
  }

  #startTiming(lease: Lease, remainingMs: number): void {
    const deadlineMs = this.#nowMs + remainingMs;
    const timing = { lease, deadlineMs, period: 0, loggedMs: null, isLogging: false, holds: 0 };
    this.#timings.set(lease, timing);
    this.#schedule(timing);
  }

  #schedule(timing: Timing): void {
    timing.period = Math.max(this.#period + 1, Math.ceil(timing.deadlineMs / pollMs));
    const bucket = this.#periods.get(timing.period);
    if (bucket === undefined) this.#periods.set(timing.period, new Set([timing]));
    else bucket.add(timing);
  }

  ended(lease: Lease): void {
    this.ages.forget(lease);
    const timing = this.#timings.get(lease);
    if (timing === undefined) return;
    this.#timings.delete(lease);
    const bucket = this.#periods.get(timing.period);
    if (bucket?.delete(timing) && bucket.size === 0) this.#periods.delete(timing.period);
  }

  /** Advances the timer wheel. Returns a promise if any leases are due. */
  #poll(): Promise<void> | null {
    const nowMs = this.#nowMs;
    if (this.#options.hasLeader()) this.ages.advance(nowMs - this.#elapsedMs);
    this.#elapsedMs = nowMs;
    this.#polledMs = this.#options.clock.now();
    const expired: Timing[] = [];
    while (this.#period < Math.floor(nowMs / pollMs)) {
      this.#period++;
      const candidates = this.#periods.get(this.#period) ?? [];
      this.#periods.delete(this.#period);
      for (const timing of candidates) {
        if (timing.deadlineMs > nowMs) this.#schedule(timing);
        else expired.push(timing);
      }
    }
    return expired.length > 0 ? this.#expire(expired) : null;
  }

  /** Expires leases in batches. On a high-latency network, several expiry commands are in flight at once. */
  async #expire(timings: readonly Timing[]): Promise<void> {
    const { term } = this;
    const { clock, thresholds } = this.#options;
    for (
      let at = 0;
      at < timings.length && term === this.#leaderTerm;
      at += thresholds.expiredLeases
    ) {
      const batch = timings.slice(at, at + thresholds.expiredLeases);
      await Promise.race([this.#expireBatch(term, batch), wait(clock, expiryPauseMs)]);
    }
  }

  /** Proposes the expiry of the leases that are still due, and reschedules the rest. */
  async #expireBatch(term: number, timings: readonly Timing[]): Promise<void> {
    const limitMs = this.#elapsedMs - this.#options.roundTripMs();
    const isTracked = ({ lease }: Timing): boolean => this.#timings.has(lease);
    // Meanwhile, the leases may have been renewed, or revoked and granted again with the same id.
    const ids = timings
      .filter((it) => isTracked(it) && it.holds === 0 && it.deadlineMs <= limitMs)
      .map(({ lease }) => lease.id)
      .filter((id) => !this.#expiringIds.has(id));
    if (ids.length > 0) {
      for (const id of ids) this.#expiringIds.add(id);
      // A command with an unknown outcome may be applied at any time, but not after a later one. So repeat it.
      if (!(await this.#commit(term, { ids }))) return;
      for (const id of ids) this.#expiringIds.delete(id);
      this.expiredCount += ids.length;
    }
    for (const timing of timings) if (isTracked(timing)) this.#schedule(timing);
  }
}
