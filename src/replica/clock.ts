/** The clock abstraction for replicas. Production uses `realClock`, and simulations supply a virtual clock. */

import { fakeTimers } from '../common/fake-timers.ts';
import { suspendedMs } from '../common/suspend.ts';
import { after, delayOf, inMicrotask, maxTimerMs, monotonicMs } from '../common/timers.ts';

/** Cancels a timer. Does nothing if the timer has already run. */
export type Cancel = () => void;

/** The clock that a replica or a node uses. Pass your own to run it on virtual time. */
export interface Clock {
  /** Monotonic time in milliseconds, from an arbitrary origin. */
  now(): number;
  /** The total time that the host was suspended, which `now` does not count. Only lease reads use it. Default: 0. */
  suspendedMs?(): number;
  /** Calls `action` once, after at least `ms` milliseconds. */
  after(ms: number, action: () => void): Cancel;
  /**
   * Calls `action` every `ms` milliseconds on average. A late call does not delay the next ones,
   * unless it is late by a whole interval. Missed calls are not made up for.
   */
  every(ms: number, action: () => void): Cancel;
  /** Calls `action` after the current synchronous work, so that the caller can batch the handling of several events. */
  defer(action: () => void): void;
}

/** The clock of this process: monotonic time, timers, microtasks. */
export const realClock: Clock = createClock(monotonicMs, after);

/**
 * Returns the default clock for a new node. If fake timers are installed, the clock stays bound to that installation. A
 * node that a test forgets to stop then cannot keep the process alive or set timers in a later test.
 */
export function defaultClock(): Clock {
  const fake = fakeTimers();
  if (fake === null) return realClock;
  const now = fake.fakesPerformance ? () => fake.now() : monotonicMs;
  return createClock(now, (ms, action) => fake.after(delayOf(ms), action));
}

function createClock(now: Clock['now'], after: Clock['after']): Clock {
  return {
    now,
    suspendedMs,
    after,
    every(ms, action) {
      // Schedule against absolute due times. `setInterval` measures from the previous call, so it drifts by about half
      // a millisecond per call.
      let dueMs = now() + ms;
      let cancel: Cancel;
      const run = (): void => {
        const nowMs = now();
        if (ms > maxTimerMs && nowMs < dueMs) return wait(dueMs - nowMs);
        dueMs += ms;
        if (dueMs <= nowMs) dueMs = nowMs + ms;
        wait(dueMs - nowMs);
        action();
      };
      const wait = (waitMs: number): void => {
        cancel = after(waitMs, run);
      };
      wait(ms);
      return () => cancel();
    },
    defer: inMicrotask,
  };
}
