/** Monotonic time, timers and deferred calls, which also work under the fake timers of a test. */

import { fakeTimers, scheduleOnce } from './fake-timers.ts';

/** The maximum timer delay, about 25 days. Node.js fires longer timers immediately. */
export const maxTimerMs: number = 2 ** 31 - 1;

export const delayOf = (ms: number): number => Math.min(Math.max(0, ms), maxTimerMs);

/**
 * Calls `action` once after `ms` milliseconds, capped at `maxTimerMs`. Returns a function that cancels it.
 */
export function after(ms: number, action: () => void): () => void {
  const fake = fakeTimers();
  if (fake !== null) return fake.after(delayOf(ms), action);
  const timer = setTimeout(action, delayOf(ms));
  // Capture `clearTimeout` now, because a test may install fake timers before this real timer is cancelled.
  const clear = clearTimeout;
  return () => clear(timer);
}

/** Calls `action` after `ms` milliseconds, without keeping the process alive. */
export function afterUnref(ms: number, action: () => void): void {
  setTimeout(action, ms).unref();
}

const reading = { source: performance as { now(): number }, offsetMs: 0, lastMs: 0 };

/** `performance.now()`, except that it does not jump when fake timers are installed or removed. */
export function monotonicMs(): number {
  const fake = fakeTimers();
  const source = fake?.fakesPerformance ? fake : performance;
  const sourceMs = source.now();
  if (source !== reading.source) {
    reading.source = source;
    // Round the offset to whole milliseconds, so that durations under fake timers have no floating-point error.
    reading.offsetMs = Math.ceil(reading.lastMs - sourceMs);
  }
  reading.lastMs = sourceMs + reading.offsetMs;
  return reading.lastMs;
}

export const inMicrotask = (action: () => void): void =>
  scheduleOnce(queueMicrotask, '_queueMicrotask', action);

export const inNextTick = (action: () => void): void =>
  scheduleOnce(process.nextTick, '_nextTick', action);

export const inNextTurn = (action: () => void): void =>
  scheduleOnce(setImmediate, '_setImmediate', action);
