/**
 * Decides whether to read a file on the main thread or in the thread pool.
 *
 * Most reads are served from the page cache in microseconds, and the thread pool costs ten times as much. But a cache
 * miss blocks the event loop. So when slow reads have used up their time budget, reads go to the thread pool for a
 * while.
 */

/** A read counts as quick up to this duration, in milliseconds. */
const quickMs = 0.2;

/** The fraction of the main thread's time that slow reads may take. */
const slowShare = 0.05;

/** The burst allowance for slow reads. On a busy machine, a read also seems slow when the process is preempted. */
const burstMs = 50;

/** Reads larger than this many bytes always use the thread pool. */
const maxQuickBytes = 64 * 1024;

export class QuickReads {
  readonly #now: () => number;
  /** The time at which the slow reads so far are back within `slowShare`. */
  #budgetRestoredAtMs = 0;

  constructor(now: () => number = () => performance.now()) {
    this.#now = now;
  }

  /** Calls `read`, or returns null if it may be slow. */
  attempt<Result>(bytes: number, read: () => Result): Result | null {
    const startMs = this.#now();
    if (bytes > maxQuickBytes || this.#budgetRestoredAtMs - startMs > burstMs / slowShare)
      return null;
    const result = read();
    const tookMs = this.#now() - startMs;
    if (tookMs > quickMs)
      this.#budgetRestoredAtMs = Math.max(this.#budgetRestoredAtMs, startMs) + tookMs / slowShare;
    return result;
  }
}
