/**
 * Limits the time that the main thread spends on reads that should have hit the page cache.
 *
 * The page cache serves a read in microseconds, and the thread pool costs ten times as much. But under memory pressure,
 * even recently prefetched pages may be gone. So when slow reads have used up their time budget, reads go to the thread
 * pool for a while.
 */

/** A read counts as quick up to this duration, in milliseconds. */
const maxQuickReadMs = 0.2;

/** The fraction of the main thread's time that slow reads may take. */
const maxSlowReadFraction = 0.05;

/**
 * How long slow reads may block the main thread in one burst. Some allowance is needed, because on a busy host even a
 * cached read looks slow when the process is preempted.
 */
const burstMs = 50;

/** Reads larger than this many bytes always use the thread pool. */
const maxQuickBytes = 64 * 1024;

export class QuickReads {
  readonly #now: () => number;
  /**
   * The time at which the budget for slow reads will be fully restored. By then, past slow reads will have taken no
   * more than `maxSlowReadFraction` of the elapsed time.
   */
  #budgetRestoredAtMs = 0;

  constructor(now: () => number = () => performance.now()) {
    this.#now = now;
  }

  /** Runs `read` synchronously. Returns null instead if the read is large, or if recent reads have been too slow. */
  attempt<Result>(bytes: number, read: () => Result): Result | null {
    const startMs = this.#now();
    if (bytes > maxQuickBytes || this.#budgetRestoredAtMs - startMs > burstMs / maxSlowReadFraction)
      return null;
    const result = read();
    const tookMs = this.#now() - startMs;
    if (tookMs > maxQuickReadMs)
      this.#budgetRestoredAtMs =
        Math.max(this.#budgetRestoredAtMs, startMs) + tookMs / maxSlowReadFraction;
    return result;
  }
}
