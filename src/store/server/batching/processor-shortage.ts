/** Finds out whether this process often has to wait for a processor. Only Linux tells that. */

import { readFileSync } from 'node:fs';
import type { Clock } from '../../../replica/index.ts';

/** How long a measurement is used, in milliseconds. */
const periodMs = 250;

/** Processors are short if the main thread waits for one for this share of the time. */
const shortShare = 0.1;

/** Returns a function that tells whether processors were short lately. */
export function measureShortage(
  clock: Pick<Clock, 'now'>,
  readWaitedMs: () => number = waitedMs,
): () => boolean {
  let measuredAtMs = clock.now();
  let beforeMs = readWaitedMs();
  let isShort = false;
  return () => {
    const nowMs = clock.now();
    if (nowMs - measuredAtMs < periodMs) return isShort;
    const sumMs = readWaitedMs();
    isShort = sumMs - beforeMs > shortShare * (nowMs - measuredAtMs);
    measuredAtMs = nowMs;
    beforeMs = sumMs;
    return isShort;
  };
}

/**
 * How long the main thread has waited for a processor so far; NaN where that is not known. It is the second
 * number in the file, in nanoseconds. (Linux, Documentation/scheduler/sched-stats.rst)
 */
export function waitedMs(): number {
  try {
    return Number(readFileSync('/proc/self/schedstat', 'latin1').split(' ')[1]) / 1e6;
  } catch {
    return Number.NaN;
  }
}
