/**
 * Tests clients that contend for one lock. Some clients never unlock, and the leases of others expire while they wait.
 */

import { Rng } from '../../../src/lab/model/rng.ts';
import type { Clock } from '../../../src/replica/index.ts';
import type { StoreEvent } from './checker/timeline.ts';
import { grant, lock, unlock } from './gateway.ts';
import { rotated } from './load.ts';
import { sleep } from './sleep.ts';
import type { TimeLimit } from './time-limit.ts';

/** An interval during which a client held the lock. */
export interface LockInterval {
  readonly key: string;
  /** The time at which the client received the lock response. `revision` is that response's revision. */
  readonly fromMs: number;
  readonly revision: number;
  /** When exclusive ownership ended: at the unlock, or at the lease's earliest possible expiry if that came first. */
  readonly untilMs: number;
}

const clients = 4;
const name = 'lock';
/**
 * The range of lease TTLs. It is wide enough that a waiting client's lease can expire before that of the client ahead
 * of it.
 */
const leaseTtlSeconds = { min: 2, max: 5 };
/** The maximum time for which a client holds the lock, or waits before it locks again, in milliseconds. */
const maxPauseMs = 500;

export class LockTest {
  readonly #endpoints: readonly string[];
  readonly #clock: Clock;
  readonly #rng: Rng;
  readonly holds: LockInterval[] = [];

  constructor(endpoints: readonly string[], clock: Clock, seed: number) {
    this.#endpoints = endpoints;
    this.#clock = clock;
    this.#rng = new Rng(seed + 4);
  }

  /** Resolves when the time limit has passed and no client is still waiting. */
  async run(limit: TimeLimit): Promise<void> {
    const contend = async (client: number): Promise<void> => {
      for (let at = client; limit.leftMs > 0; at++) {
        await this.#contend(rotated(this.#endpoints, at)[0] as string).catch(() => {});
        await limit.sleep(this.#rng.below(maxPauseMs));
      }
    };
    await Promise.all(Array.from({ length: clients }, (_, client) => contend(client)));
  }

  /**
   * Acquires the lock under a new lease, holds it briefly, and usually releases it.
   *
   * @throws Error if a request fails, or if the lease expires before the lock is acquired
   */
  async #contend(endpoint: string): Promise<void> {
    const sentMs = this.#clock.now();
    const { min, max } = leaseTtlSeconds;
    const ttlSeconds = this.#rng.integer(min, max + 1);
    const lease = await grant(endpoint, ttlSeconds);
    const { key, revision } = await lock(endpoint, name, lease);
    const fromMs = this.#clock.now();
    await sleep(this.#clock, this.#rng.below(maxPauseMs));
    const untilMs = Math.min(this.#clock.now(), sentMs + 1000 * ttlSeconds);
    this.holds.push({ key, revision, fromMs, untilMs });
    if (this.#rng.below(4) > 0) await unlock(endpoint, key);
  }
}

/** Checks mutual exclusion and fairness: only the client with the oldest key may hold the lock. */
export function checkLocks(
  holds: readonly LockInterval[],
  events: readonly StoreEvent[],
): string[] {
  const violations: string[] = [];
  /** The existing lock keys, in creation order. */
  const waiting = new Set<string>();
  /** The revision at which each key reached the head of the queue. */
  const firstSince = new Map<string, number>();
  for (const { key, value, revision } of events) {
    if (!key.startsWith(`${name}/`)) continue;
    if (value === null) waiting.delete(key);
    else waiting.add(key);
    const [first] = waiting;
    if (first !== undefined && !firstSince.has(first)) firstSince.set(first, revision);
  }
  let last: LockInterval | null = null;
  for (const hold of [...holds].sort((a, b) => a.fromMs - b.fromMs)) {
    const { key, revision, fromMs, untilMs } = hold;
    if ((firstSince.get(key) ?? Number.POSITIVE_INFINITY) > revision) {
      violations.push(
        `${key} held the lock at revision ${revision}, but was not first in the queue`,
      );
    }
    const overlapMs = Math.min(last?.untilMs ?? 0, untilMs) - fromMs;
    if (last !== null && overlapMs > 0) {
      violations.push(`${last.key} and ${key} both held the lock for ${overlapMs.toFixed(0)} ms`);
    }
    if (last === null || untilMs > last.untilMs) last = hold;
  }
  return violations;
}
