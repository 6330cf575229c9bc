/** Time for calls and connections. */

/** The longest time of a timer: some 25 days. Node.js ends longer ones at once. */
const longestMs = 2 ** 31 - 1;

/**
 * Calls `action` once, after `ms` milliseconds or the longest time of a timer. Returns a function that
 * cancels it.
 */
export function after(ms: number, action: () => void): () => void {
  const timer = setTimeout(action, Math.min(Math.max(0, ms), longestMs));
  return () => clearTimeout(timer);
}

/** Calls `action` after `ms` milliseconds, if the process still runs then. It does not wait for that. */
export function ifStillRunning(ms: number, action: () => void): void {
  setTimeout(action, ms).unref();
}

export interface Timers {
  now(): number;
  /** Returns a function that cancels the timer. */
  after(ms: number, action: () => void): () => void;
}

const { setTimeout: set, clearTimeout: clear } = process.getBuiltinModule('node:timers');

/** Real timers for process-wide state, which the fake timers of one test must not stop. */
export const systemTimers: Timers = {
  now: () => performance.now(),
  after(ms, action) {
    const timer = set(action, ms);
    return () => clear(timer);
  },
};
