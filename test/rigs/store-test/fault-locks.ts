/**
 * Locks and semaphores that keep concurrent faults from targeting the same member, or destroying too many copies of the
 * data.
 */

import type { Clock } from '../../../src/replica/index.ts';
import { until } from './sleep.ts';

export type Release = () => void;

/** Whether to give up waiting. */
export type IsOver = () => boolean;

/** Per-member locks, so that at most one fault affects a member's process at a time. */
export class MemberLocks {
  readonly #names: readonly string[];
  readonly #clock: Clock;
  readonly #taken = new Set<string>();
  readonly #awaited = new Set<readonly string[]>();

  constructor(names: readonly string[], clock: Clock) {
    this.#names = names;
    this.#clock = clock;
  }

  /** The members whose locks are neither held nor awaited. */
  get free(): readonly string[] {
    const awaited = [...this.#awaited].flat();
    return this.#names.filter((name) => !this.#taken.has(name) && !awaited.includes(name));
  }

  /** Acquires the locks of these members, which must be free. */
  acquireFree(names: readonly string[]): Release {
    for (const name of names) this.#taken.add(name);
    return () => {
      for (const name of names) this.#taken.delete(name);
    };
  }

  /** Waits until all these locks are free, and acquires them atomically. Returns null if `isOver` ends the wait. */
  async acquire(names: readonly string[], isOver: IsOver): Promise<Release | null> {
    const awaited = [...names];
    this.#awaited.add(awaited);
    let release: Release | null = null;
    const attempt = (): boolean => {
      if (!names.some((name) => this.#taken.has(name))) release = this.acquireFree(names);
      return release !== null;
    };
    await until(this.#clock, attempt, isOver);
    this.#awaited.delete(awaited);
    return release;
  }
}

/** A FIFO semaphore that limits the number of concurrent faults. */
export class Permits {
  readonly #count: number;
  readonly #clock: Clock;
  /** The holders of permits, followed by the waiting faults. */
  readonly #queue: symbol[] = [];

  constructor(count: number, clock: Clock) {
    this.#count = count;
    this.#clock = clock;
  }

  /** Acquires a permit. Returns null if `isOver` ends the wait. */
  async acquire(isOver: IsOver): Promise<Release | null> {
    const ticket = Symbol();
    this.#queue.push(ticket);
    const release = (): void => void this.#queue.splice(this.#queue.indexOf(ticket), 1);
    const isDue = (): boolean => this.#queue.indexOf(ticket) < this.#count;
    if (await until(this.#clock, isDue, isOver)) return release;
    release();
    return null;
  }
}
