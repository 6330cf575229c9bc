/** The clock of a replica. A simulation passes its own; `realClock` is the real one. */

/** Cancels a timer. Does nothing if the timer has already run. */
export type Cancel = () => void;

/** The clock that a replica or a node uses. Pass your own to run it on virtual time. */
export interface Clock {
  /** Milliseconds since some fixed moment; never goes back. */
  now(): number;
  /** Calls `action` once, after at least `ms` milliseconds. */
  after(ms: number, action: () => void): Cancel;
  /**
   * Calls `action` every `ms` milliseconds on average. A late call does not delay the next ones,
   * unless it is late by a whole interval. Missed calls are not made up for.
   */
  every(ms: number, action: () => void): Cancel;
  /** Calls `action` soon, after the current work, so that several events can share one call. */
  defer(action: () => void): void;
}

/** The longest time of a timer: some 25 days. Node.js ends longer ones at once. */
const longestMs = 2 ** 31 - 1;

/** The clock of this process: monotonic time, timers, microtasks. */
export const realClock: Clock = {
  now: () => performance.now(),
  after(ms, action) {
    const timer = setTimeout(action, Math.min(Math.max(0, ms), longestMs));
    return () => clearTimeout(timer);
  },
  every(ms, action) {
    // `setInterval` starts each interval when the last call ran, so delays of half a millisecond on
    // average would add up.
    let dueMs = performance.now() + ms;
    let timer: NodeJS.Timeout;
    const run = (): void => {
      const nowMs = performance.now();
      if (ms > longestMs && nowMs < dueMs) return wait(dueMs - nowMs);
      dueMs += ms;
      if (dueMs <= nowMs) dueMs = nowMs + ms;
      wait(dueMs - nowMs);
      action();
    };
    const wait = (waitMs: number): void => {
      timer = setTimeout(run, Math.min(waitMs, longestMs));
    };
    wait(ms);
    return () => clearTimeout(timer);
  },
  defer: (action) => queueMicrotask(action),
};
