/** Helpers for sleeping, polling and timeouts on the test's clock. */

import type { Clock } from '../../../src/replica/index.ts';

export const sleep = (clock: Clock, ms: number): Promise<void> =>
  new Promise((resolve) => void clock.after(Math.max(0, ms), resolve));

/**
 * The timeout for recovery after all faults have ended, in milliseconds. Recovery normally takes seconds, so exceeding
 * this means that the store is stuck, even on a slow machine.
 */
const recoveryTimeoutMs = 120_000;

/** The shorter timeout once a violation has been detected, because the store may never recover. */
const shortTimeoutMs = 5000;

/**
 * Waits for a promise, and resolves to false on timeout. Time during which the machine is suspended does not count.
 *
 * @param violationDetected resolves when a violation is detected, which shortens the timeout
 */
export async function resolvesInTime(
  clock: Clock,
  promise: Promise<unknown>,
  violationDetected?: Promise<void>,
): Promise<boolean> {
  let hasHappened = false;
  let leftMs = recoveryTimeoutMs;
  void violationDetected?.then(() => {
    leftMs = Math.min(leftMs, shortTimeoutMs);
  });
  const end = promise.then(() => {
    hasHappened = true;
  });
  for (; leftMs > 0 && !hasHappened; leftMs -= 1000) {
    let cancel = (): void => {};
    const second = new Promise<void>((resolve) => {
      cancel = clock.after(1000, resolve);
    });
    await Promise.race([end, second]);
    cancel();
  }
  return hasHappened;
}

/**
 * Polls a condition. Resolves to true once it holds, or to false once `isOver` returns true.
 *
 * @param everyMs the polling interval, in milliseconds
 */
export async function until(
  clock: Clock,
  holds: () => boolean | Promise<boolean>,
  isOver: () => boolean,
  everyMs = 50,
): Promise<boolean> {
  for (; !isOver(); await sleep(clock, everyMs)) if (await holds()) return true;
  return false;
}
