/**
 * Tests leases that are renewed for a while and then abandoned. Each must expire eventually but not early, and its keys
 * must be deleted atomically.
 */

import { Rng } from '../../../src/lab/model/rng.ts';
import type { Clock } from '../../../src/replica/index.ts';
import { connect, type Lease, type StoreClient } from '../../../src/store/client/index.ts';
import type { StoreEvent } from './checker/timeline.ts';
import { leaseTimeToLive, listLeases, putKeepingLease, renew } from './gateway.ts';
import { resolvesInTime, sleep } from './sleep.ts';
import type { TimeLimit } from './time-limit.ts';
import { Watcher } from './watcher.ts';

const prefix = 'leased/';

/** The interval between renewals, in milliseconds. */
const renewalMs = 1000;

/** Leases with at most this TTL are repeatedly renewed around their deadline, until a renewal comes too late. */
const shortTtlSeconds = 3;
/** The window around a short lease's deadline in which it is renewed, in milliseconds. */
const deadlineWindowMs = { before: 700, after: 500 };

/** The polling interval for the list of leases, in milliseconds. */
const pollIntervalMs = 500;

export class LeaseTest {
  readonly #endpoints: readonly string[];
  readonly #clock: Clock;
  readonly #rng: Rng;
  readonly #client: StoreClient<string>;
  readonly #watcher: Watcher;
  readonly times: LeaseTimes = new LeaseTimes();
  readonly #ages = new LeaseAges();
  readonly #stopPolling: () => void;
  #isPolling = false;
  #isClosed = false;
  count = 0;

  constructor(
    endpoints: readonly string[],
    clock: Clock,
    seed: number,
    compactRevision: () => number,
  ) {
    this.#endpoints = endpoints;
    this.#rng = new Rng(seed + 3);
    this.#clock = clock;
    this.#client = connect({ endpoints });
    const onEvent = (event: StoreEvent): void => this.times.recordEvent(event, clock.now());
    this.#watcher = new Watcher({
      name: 'of leases',
      endpoints,
      prefix,
      from: 2,
      compactRevision,
      onEvent,
    });
    let at = 0;
    this.#stopPolling = clock.every(pollIntervalMs, () => {
      if (!this.#isPolling) void this.#poll(endpoints[at++ % endpoints.length] as string);
    });
  }

  async #poll(endpoint: string): Promise<void> {
    this.#isPolling = true;
    const found = await listLeases(endpoint).catch(() => null);
    if (found !== null) this.#ages.recordLeaseList(found.term, found.ids, this.#clock.now());
    this.#isPolling = false;
  }

  get violations(): readonly string[] {
    return [...this.times.violations, ...this.#ages.violations, ...this.#watcher.violations];
  }

  /** Puts two keys with a lease, renews the lease for `renewedMs`, and then lets it expire. */
  async abandon(limit: TimeLimit, ttlSeconds: number, renewedMs: number): Promise<void> {
    const untilMs = this.#clock.now() + renewedMs;
    const first = this.count++;
    const key = `${prefix}${first}`;
    const endpointAt = (at: number): string =>
      this.#endpoints[(first + at) % this.#endpoints.length] as string;
    const client = connect({ endpoints: this.#endpoints });
    this.times.recordRenewal(key, ttlSeconds, this.#clock.now());
    let lease: Lease | null = null;
    try {
      lease = await client.lease(ttlSeconds);
      // Attach the key to another lease first, to test moving a key between leases.
      const earlier = await client.lease(ttlSeconds);
      await client.put(key, 'x', earlier);
      await client.put(key, 'x', lease);
      await client.put(`${key}/second`, 'x', lease);
      const leftMs = (): number => Math.min(limit.leftMs, untilMs - this.#clock.now());
      for (let at = 0; at === 0 || leftMs() > renewalMs; at++) {
        await sleep(this.#clock, renewalMs);
        // Renew the lease explicitly, so that the time of the renewal is known. The client library also renews the
        // lease, but does not report when.
        await this.#renew(endpointAt(at), key, lease);
        if (at > 0) continue;
        const found = await leaseTimeToLive(endpointAt(at + 1), lease.id).catch(() => null);
        // Compare with the granted TTL, because on a slow link the store grants a longer one than requested.
        if (found !== null)
          this.times.checkTimeToLive(key, lease.ttlSeconds, found, this.#clock.now());
        // In half of the cases, revoke the lease that the key was first attached to. Otherwise let it expire without
        // keys.
        if (first % 2 === 0) await earlier.release();
        // This put keeps the key's lease, so an unknown outcome does not matter.
        await putKeepingLease(endpointAt(at), key, 'y').catch(() => {});
      }
    } catch {
      // A request failed, so the key may or may not exist. Stop checking this lease's expiry time.
      return this.times.forget(key);
    } finally {
      client.close();
      if (lease !== null) this.#ages.recordRenewal(lease.id, lease.ttlSeconds);
    }
    if (ttlSeconds > shortTtlSeconds) return;
    for (let at = 0; await this.#renew(endpointAt(at), key, lease); at++) {
      if (limit.leftMs === 0) return;
      const { before, after } = deadlineWindowMs;
      const lateMs = this.#rng.integer(-before, after);
      await limit.sleep(1000 * ttlSeconds + lateMs);
    }
  }

  /** Renews a lease, and records the result. Resolves to false if the store reports that it has expired. */
  async #renew(endpoint: string, key: string, lease: Lease): Promise<boolean> {
    const startMs = this.#clock.now();
    const remaining = await renew(endpoint, lease.id).catch(() => null);
    this.#ages.recordRenewal(lease.id, lease.ttlSeconds);
    if (remaining === 0) this.times.reportedExpired(key, this.#clock.now());
    else if (remaining !== null) this.times.recordRenewal(key, lease.ttlSeconds, startMs);
    return remaining !== 0;
  }

  /** Resolves when all leases and their keys are gone, or when some have outlived their TTL by too much. */
  async end(): Promise<void> {
    let remaining = 1;
    const untilGone = async (): Promise<void> => {
      while (remaining > 0 && !this.#isClosed && this.#ages.violations.length === 0) {
        const lists = Promise.all(this.#endpoints.map((endpoint) => listLeases(endpoint)));
        const leases = await lists.then(
          (all) => Math.max(...all.map(({ ids }) => ids.length)),
          none,
        );
        const keys = await this.#client.count({ prefix }).catch(none);
        if (leases !== null && keys !== null) remaining = leases + keys;
        // Keys must be deleted with their leases, so any key that remains now is a violation.
        if (leases === 0 && remaining > 0) return;
        if (remaining > 0) await sleep(this.#clock, 100);
      }
    };
    await resolvesInTime(this.#clock, untilGone());
    if (remaining > 0 && !this.#isClosed && this.#ages.violations.length === 0) {
      this.times.violations.push(`${remaining} keys and leases still exist after their TTL`);
    }
    this.close();
  }

  close(): void {
    this.#isClosed = true;
    this.#stopPolling();
    this.#client.close();
    this.#watcher.close();
  }
}

const none = (): null => null;

/**
 * Checks that leases do not expire early. Each lease has two keys, `KEY` and `KEY/second`, and is identified by `KEY`.
 */
export class LeaseTimes {
  /** The earliest time at which each lease may expire. */
  readonly #notBeforeMs = new Map<string, number>();
  /** The time and revision at which each key was deleted. */
  readonly #deleted = new Map<string, { readonly revision: number; readonly ms: number }>();
  readonly violations: string[] = [];

  /** Records a lease grant or renewal. The lease must last at least its TTL from the time when the request was sent. */
  recordRenewal(key: string, ttlSeconds: number, sentMs: number): void {
    this.#notBeforeMs.set(key, sentMs + 1000 * ttlSeconds);
    const gone = this.#deleted.get(key);
    if (gone !== undefined) this.#checkNotEarly(key, 'was renewed after it had ended,', gone.ms);
  }

  reportedExpired(key: string, nowMs: number): void {
    this.#checkNotEarly(key, 'was reported as expired', nowMs);
  }

  /**
   * Checks the TTL and keys in a LeaseTimeToLive response. Both of the lease's keys must have been attached before the
   * request.
   */
  checkTimeToLive(
    key: string,
    ttlSeconds: number,
    { leftSeconds, keys }: { readonly leftSeconds: number; readonly keys: readonly string[] },
    nowMs: number,
  ): void {
    const notBeforeMs = this.#notBeforeMs.get(key);
    if (notBeforeMs === undefined || notBeforeMs <= nowMs) return;
    // A new leader may extend the TTL by one second.
    if (leftSeconds < 0 || leftSeconds > ttlSeconds + 1) {
      this.violations.push(
        `the lease of ${key} was reported to have ${leftSeconds} s left, but its TTL is ${ttlSeconds} s`,
      );
    }
    if (keys.join() === [key, `${key}/second`].join()) return;
    this.violations.push(
      `the lease of ${key} was reported to have the keys ${keys.join() || 'none'}`,
    );
  }

  recordEvent({ key, value, revision }: StoreEvent, nowMs: number): void {
    // A put recreates the key, so forget any deletion caused by the expiry of its previous lease.
    if (value !== null) return void this.#deleted.delete(key);
    this.#deleted.set(key, { revision, ms: nowMs });
    const name = key.replace(/\/second$/, '');
    // A revision's deletions arrive in key order, so `KEY` must already have been recorded when `KEY/second` arrives.
    if (this.#deleted.get(name)?.revision !== revision) {
      this.violations.push(
        `${name} and ${key} shared a lease, but were not deleted in one revision`,
      );
    }
    this.#checkNotEarly(name, 'ended', nowMs);
  }

  forget(key: string): void {
    this.#notBeforeMs.delete(key);
  }

  #checkNotEarly(key: string, what: string, ms: number): void {
    const earlyMs = (this.#notBeforeMs.get(key) ?? 0) - ms;
    this.#notBeforeMs.delete(key);
    if (earlyMs > 0)
      this.violations.push(`the lease of ${key} ${what} ${earlyMs.toFixed(0)} ms early`);
  }
}

/** Each poll adds at most this much to a lease's measured age, so that an outage adds very little. */
const maxGapMs = 1000;

/** The time after its last renewal by which a lease must have expired, in milliseconds. */
const maxAgeMs = (ttlSeconds: number): number => 1500 * ttlSeconds + 8000;

/**
 * Checks that leases expire, by tracking the time since each was last renewed. Only time during which the store
 * responds counts, because a stalled host also stops the store's clocks. Ages are reset in each new term, because a new
 * leader resets short leases to their full TTL.
 */
export class LeaseAges {
  readonly #leases = new Map<bigint, { readonly ttlSeconds: number; ageMs: number }>();
  #term = 0;
  #lastResponseMs = 0;
  readonly violations: string[] = [];

  /** Records that the lease was, or may have been, granted or renewed. */
  recordRenewal(id: bigint, ttlSeconds: number): void {
    this.#leases.set(id, { ttlSeconds, ageMs: 0 });
  }

  /** Records a member's response with its term and its leases. */
  recordLeaseList(term: number, ids: readonly bigint[], nowMs: number): void {
    const passedMs = Math.min(maxGapMs, nowMs - this.#lastResponseMs);
    this.#lastResponseMs = nowMs;
    if (term > this.#term) for (const lease of this.#leases.values()) lease.ageMs = 0;
    this.#term = Math.max(term, this.#term);
    for (const id of ids) {
      const lease = this.#leases.get(id);
      if (lease === undefined) continue;
      lease.ageMs += passedMs;
      if (lease.ageMs <= maxAgeMs(lease.ttlSeconds)) continue;
      this.#leases.delete(id);
      const age = `${(lease.ageMs / 1000).toFixed(0)} s after its last renewal`;
      this.violations.push(`lease ${id} with a TTL of ${lease.ttlSeconds} s still exists ${age}`);
    }
  }
}
