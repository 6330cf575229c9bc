/**
 * Leases that are renewed for some time, and then abandoned. Their keys must go together: not early, and
 * not never.
 */

import { createRandom, nextInteger, type Random } from '../../../raft/index.ts';
import type { Clock } from '../../../replica/index.ts';
import { connect, type Lease, type StoreClient } from '../../../store/client/index.ts';
import type { StoreEvent } from '../../check/store/timeline.ts';
import { listLeases, lookAtLease, putAgain, renew } from './gateway.ts';
import { happens, sleep } from './sleep.ts';
import type { TimeLimit } from './time-limit.ts';
import { Watcher } from './watcher.ts';

const prefix = 'leased/';

/** Between two renewals, in milliseconds. */
const renewalMs = 1000;

/** Leases that are no longer than this are renewed at the last moment, until it is too late. */
const briefSeconds = 3;
/** How long before and after the end of a brief lease it may be renewed, in milliseconds. */
const atLastMs = { before: 700, after: 500 };

/** How often to look which leases there are, in milliseconds. */
const lookMs = 500;

export class LeaseTest {
  readonly #endpoints: readonly string[];
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #client: StoreClient<string>;
  readonly #watcher: Watcher;
  readonly times: LeaseTimes = new LeaseTimes();
  readonly #ages = new LeaseAges();
  readonly #stopLooking: () => void;
  #isLooking = false;
  #isClosed = false;
  count = 0;

  constructor(
    endpoints: readonly string[],
    clock: Clock,
    seed: number,
    compactRevision: () => number,
  ) {
    this.#endpoints = endpoints;
    this.#random = createRandom(seed + 3);
    this.#clock = clock;
    this.#client = connect({ endpoints });
    const onEvent = (event: StoreEvent): void => this.times.changed(event, clock.now());
    this.#watcher = new Watcher({
      name: 'of leases',
      endpoints,
      prefix,
      from: 2,
      compactRevision,
      onEvent,
    });
    let at = 0;
    this.#stopLooking = clock.every(lookMs, () => {
      if (!this.#isLooking) void this.#look(endpoints[at++ % endpoints.length] as string);
    });
  }

  async #look(endpoint: string): Promise<void> {
    this.#isLooking = true;
    const found = await listLeases(endpoint).catch(() => null);
    if (found !== null) this.#ages.answered(found.term, found.ids, this.#clock.now());
    this.#isLooking = false;
  }

  get faults(): readonly string[] {
    return [...this.times.faults, ...this.#ages.faults, ...this.#watcher.faults];
  }

  /**
   * Puts two keys with a lease, renews that for some time, and leaves.
   */
  async abandon(limit: TimeLimit, ttlSeconds: number, renewedMs: number): Promise<void> {
    const untilMs = this.#clock.now() + renewedMs;
    const first = this.count++;
    const key = `${prefix}${first}`;
    const endpointAt = (at: number): string =>
      this.#endpoints[(first + at) % this.#endpoints.length] as string;
    const client = connect({ endpoints: this.#endpoints });
    this.times.renewed(key, ttlSeconds, this.#clock.now());
    let lease: Lease | null = null;
    try {
      lease = await client.lease(ttlSeconds);
      // The key moves from this lease to the other.
      const earlier = await client.lease(ttlSeconds);
      await client.put(key, 'x', earlier);
      await client.put(key, 'x', lease);
      await client.put(`${key}/second`, 'x', lease);
      const leftMs = (): number => Math.min(limit.leftMs, untilMs - this.#clock.now());
      for (let at = 0; at === 0 || leftMs() > renewalMs; at++) {
        await sleep(this.#clock, renewalMs);
        // The client renews it, too, but does not say when.
        await this.#renew(endpointAt(at), key, lease);
        if (at > 0) continue;
        const found = await lookAtLease(endpointAt(at + 1), lease.id).catch(() => null);
        // On a slow link, the store grants more time than was asked for.
        if (found !== null) this.times.told(key, lease.ttlSeconds, found, this.#clock.now());
        // Otherwise it ends by itself, without a key.
        if (first % 2 === 0) await earlier.release();
        // Even if there is no answer, the key has the same lease as before.
        await putAgain(endpointAt(at), key, 'y').catch(() => {});
      }
    } catch {
      // The key may or may not exist.
      return this.times.forget(key);
    } finally {
      client.close();
      if (lease !== null) this.#ages.renewed(lease.id, lease.ttlSeconds);
    }
    if (ttlSeconds > briefSeconds) return;
    for (let at = 0; await this.#renew(endpointAt(at), key, lease); at++) {
      if (limit.leftMs === 0) return;
      const { before, after } = atLastMs;
      const lateMs = nextInteger(this.#random, -before, after);
      await limit.sleep(1000 * ttlSeconds + lateMs);
    }
  }

  /** Resolves to false if the lease is over. */
  async #renew(endpoint: string, key: string, lease: Lease): Promise<boolean> {
    const startMs = this.#clock.now();
    const left = await renew(endpoint, lease.id).catch(() => null);
    this.#ages.renewed(lease.id, lease.ttlSeconds);
    if (left === 0) this.times.saidToBeOver(key, this.#clock.now());
    else if (left !== null) this.times.renewed(key, lease.ttlSeconds, startMs);
    return left !== 0;
  }

  /** Resolves when no abandoned key and no lease is left, or when some live too long. */
  async end(): Promise<void> {
    let left = 1;
    const untilGone = async (): Promise<void> => {
      while (left > 0 && !this.#isClosed && this.#ages.faults.length === 0) {
        const lists = Promise.all(this.#endpoints.map((endpoint) => listLeases(endpoint)));
        const leases = await lists.then(
          (all) => Math.max(...all.map(({ ids }) => ids.length)),
          none,
        );
        const keys = await this.#client.count({ prefix }).catch(none);
        if (leases !== null && keys !== null) left = leases + keys;
        // The last lease takes its keys with it.
        if (leases === 0 && left > 0) return;
        if (left > 0) await sleep(this.#clock, 100);
      }
    };
    await happens(this.#clock, untilGone());
    if (left > 0 && !this.#isClosed && this.#ages.faults.length === 0) {
      this.times.faults.push(
        `${left} keys and leases are still there, although their time is over`,
      );
    }
    this.close();
  }

  close(): void {
    this.#isClosed = true;
    this.#stopLooking();
    this.#client.close();
    this.#watcher.close();
  }
}

const none = (): null => null;

/** Judges when leases end, by the names of their keys: the second one has the name of the first in it. */
export class LeaseTimes {
  /** When the keys of each lease may go at the earliest. */
  readonly #notBeforeMs = new Map<string, number>();
  /** When each key has gone, and in which revision. */
  readonly #gone = new Map<string, { readonly revision: number; readonly ms: number }>();
  readonly faults: string[] = [];

  /** A lease lasts at least its time to live from the moment of the request. */
  renewed(key: string, ttlSeconds: number, askedMs: number): void {
    this.#notBeforeMs.set(key, askedMs + 1000 * ttlSeconds);
    const gone = this.#gone.get(key);
    if (gone !== undefined) this.#judge(key, 'was renewed after it had ended,', gone.ms);
  }

  saidToBeOver(key: string, nowMs: number): void {
    this.#judge(key, 'was said to be over', nowMs);
  }

  /** A member was asked about the lease, when all its keys were there. */
  told(
    key: string,
    ttlSeconds: number,
    { leftSeconds, keys }: { readonly leftSeconds: number; readonly keys: readonly string[] },
    nowMs: number,
  ): void {
    const notBeforeMs = this.#notBeforeMs.get(key);
    if (notBeforeMs === undefined || notBeforeMs <= nowMs) return;
    // A new leader may give it a second more.
    if (leftSeconds < 0 || leftSeconds > ttlSeconds + 1) {
      this.faults.push(`the lease of ${key} was said to have ${leftSeconds} s of ${ttlSeconds} s`);
    }
    if (keys.join() === [key, `${key}/second`].join()) return;
    this.faults.push(`the lease of ${key} was said to have the keys ${keys.join() || 'none'}`);
  }

  changed({ key, value, revision }: StoreEvent, nowMs: number): void {
    // A key that has gone with its earlier lease is put again with this one.
    if (value !== null) return void this.#gone.delete(key);
    this.#gone.set(key, { revision, ms: nowMs });
    const name = key.replace(/\/second$/, '');
    // Keys that go together are in order.
    if (this.#gone.get(name)?.revision !== revision) {
      this.faults.push(`${name} and ${key} had one lease, but did not go in one revision`);
    }
    this.#judge(name, 'ended', nowMs);
  }

  forget(key: string): void {
    this.#notBeforeMs.delete(key);
  }

  #judge(key: string, what: string, ms: number): void {
    const earlyMs = (this.#notBeforeMs.get(key) ?? 0) - ms;
    this.#notBeforeMs.delete(key);
    if (earlyMs > 0) this.faults.push(`the lease of ${key} ${what} ${earlyMs.toFixed(0)} ms early`);
  }
}

/** A longer gap between two answers counts as only this long. */
const mostMs = 1000;

/** How old a lease may become without a renewal, in milliseconds. */
const allowedMs = (ttlSeconds: number): number => 1500 * ttlSeconds + 8000;

/**
 * The age of each lease since its last renewal. It only counts time in which the store answers, because a
 * slow machine also stops the store's clocks. And it begins again with each term, because a new leader
 * gives such short leases their whole time.
 */
export class LeaseAges {
  readonly #leases = new Map<bigint, { readonly ttlSeconds: number; ageMs: number }>();
  #term = 0;
  #answeredMs = 0;
  readonly faults: string[] = [];

  /** Records that the lease was, or may have been, granted or renewed. */
  renewed(id: bigint, ttlSeconds: number): void {
    this.#leases.set(id, { ttlSeconds, ageMs: 0 });
  }

  /** A member has told its term, and which leases there are. */
  answered(term: number, ids: readonly bigint[], nowMs: number): void {
    const passedMs = Math.min(mostMs, nowMs - this.#answeredMs);
    this.#answeredMs = nowMs;
    if (term > this.#term) for (const lease of this.#leases.values()) lease.ageMs = 0;
    this.#term = Math.max(term, this.#term);
    for (const id of ids) {
      const lease = this.#leases.get(id);
      if (lease === undefined) continue;
      lease.ageMs += passedMs;
      if (lease.ageMs <= allowedMs(lease.ttlSeconds)) continue;
      this.#leases.delete(id);
      const age = `${(lease.ageMs / 1000).toFixed(0)} s after its last renewal`;
      this.faults.push(`the lease ${id} of ${lease.ttlSeconds} s is still there ${age}`);
    }
  }
}
