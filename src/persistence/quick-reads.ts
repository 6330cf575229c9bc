/**
 * Decides whether to read a file in this thread or in another one.
 *
 * Most reads are answered from the system's cache in some microseconds, and using another thread costs ten times as
 * much. But a read that goes to the disk stops this thread. So when slow reads have taken too much of its time, other
 * threads read for a while.
 */

/** The longest quick read, in milliseconds. */
const quickMs = 0.2;

/** Slow reads may take this share of the thread's time, ... */
const slowShare = 0.05;

/** ... and this many milliseconds in a row. On a busy machine, a read also seems slow when another process gets its turn. */
const burstMs = 50;

/** Larger reads always use another thread, in bytes. */
const maxQuickBytes = 64 * 1024;

export class QuickReads {
  readonly #now: () => number;
  /** By this time, the slow reads so far have no more than their share. */
  #evenAtMs = 0;

  constructor(now: () => number = () => performance.now()) {
    this.#now = now;
  }

  /** Calls `read`, or returns null if it may be slow. */
  attempt<Result>(bytes: number, read: () => Result): Result | null {
    const startMs = this.#now();
    if (bytes > maxQuickBytes || this.#evenAtMs - startMs > burstMs / slowShare) return null;
    const result = read();
    const tookMs = this.#now() - startMs;
    if (tookMs > quickMs) this.#evenAtMs = Math.max(this.#evenAtMs, startMs) + tookMs / slowShare;
    return result;
  }
}
