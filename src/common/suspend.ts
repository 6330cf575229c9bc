/**
 * Measures how long the machine has been suspended. On Linux, the monotonic clock and all timers stop during a suspend,
 * while other machines keep running and let leases expire.
 *
 * Other systems need or allow no compensation. libuv's monotonic clock keeps running on macOS (`mach_continuous_time`)
 * and on Windows (`QueryPerformanceCounter`). On macOS and the BSDs, its uptime has whole seconds, so the rounding would
 * be mistaken for a suspend.
 */

import { fakeTimers } from './fake-timers.ts';
import { os } from './node-os.ts';
import { timeOfDayMs } from './time-of-day.ts';
import { after } from './timers.ts';

/** The resolution of the uptime on Linux. */
const minJumpMs = 10;

const hasLinuxKernel = (): boolean =>
  process.platform === 'linux' || process.platform === 'android';

/**
 * How far two clocks were ahead of the monotonic clock: the wall clock at its latest reading, and the system uptime at
 * its first reading.
 */
let lastDateLeadMs = Number.NEGATIVE_INFINITY;
let firstUptimeLeadMs: number | undefined;
let totalMs = 0;

/**
 * Returns how much suspended time the monotonic clock has missed since the first call. This is derived from the system
 * uptime, which counts suspended time and ignores clock changes. Reading the uptime is slow, so it is read only after
 * the wall clock has jumped.
 */
export function suspendedMs(): number {
  if (os === undefined || !hasLinuxKernel() || fakeTimers() !== null) return totalMs;
  const dateLeadMs = timeOfDayMs() - performance.now();
  if (Math.abs(dateLeadMs - lastDateLeadMs) < minJumpMs) return totalMs;
  lastDateLeadMs = dateLeadMs;
  try {
    const uptimeLeadMs = 1000 * os.uptime() - performance.now();
    firstUptimeLeadMs ??= uptimeLeadMs;
    totalMs = Math.max(totalMs, uptimeLeadMs - firstUptimeLeadMs);
  } catch {
    // Ignore the error, because the uptime may be unavailable in a sandbox.
  }
  return totalMs;
}

/** How often to check whether the host was suspended. One timer serves all listeners, as there may be thousands. */
const pollMs = 100;
const listeners = new Set<() => void>();
let cancelPoll = (): void => {};

/** Calls `listener` within `pollMs` after the host resumes from a suspend. Returns a function that unsubscribes. */
export function onResume(listener: () => void): () => void {
  if (listeners.size === 0) pollLater(suspendedMs());
  listeners.add(listener);
  return () => {
    listeners.delete(listener);
    if (listeners.size === 0) cancelPoll();
  };
}

function pollLater(knownMs: number): void {
  cancelPoll = after(pollMs, () => {
    const currentMs = suspendedMs();
    pollLater(currentMs);
    if (currentMs === knownMs) return;
    for (const listener of listeners) listener();
  });
}
