/**
 * Decides whether to read a file in this thread or in another one.
 *
 * Most reads are answered from the system's cache in some microseconds, and using another thread costs ten times as
 * much. But a read that goes to the disk stops this thread. So after a slow read, other threads read for a while.
 */

/** The longest quick read, in milliseconds. */
const quickMs = 0.2;

/** After a slow read, other threads read this many times as long. So slow reads take at most 5 % of this thread's time. */
const restFactor = 19;

/** Larger reads always use another thread, in bytes. */
const maxQuickBytes = 64 * 1024;

export class QuickReads {
  readonly #now: () => number;
  #restsUntilMs = 0;

  constructor(now: () => number = () => performance.now()) {
    this.#now = now;
  }

  /** Calls `read`, or returns null if it may be slow. */
  attempt<Result>(bytes: number, read: () => Result): Result | null {
    const startMs = this.#now();
    if (bytes > maxQuickBytes || startMs < this.#restsUntilMs) return null;
    const result = read();
    const endMs = this.#now();
    if (endMs - startMs > quickMs) this.#restsUntilMs = endMs + restFactor * (endMs - startMs);
    return result;
  }
}
