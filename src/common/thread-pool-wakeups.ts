/**
 * Works around glibc bug 25847, in which `pthread_cond_signal` very rarely wakes no thread. libuv signals once for each
 * request to its thread pool, so the request then stays queued while all threads sleep. Any later request wakes a thread,
 * which empties the queue. But a node that waits for its log write may never make another one.
 */

import { randomBytes } from 'node:crypto';
import { afterInBackground } from './system-timers.ts';

const intervalMs = 1000;

/**
 * Gives the thread pool a trivial task every second, until the returned function is called. That is cheaper than
 * tracking which requests are overdue. The task uses no file system, so it cannot hang on one.
 */
export function startThreadPoolWakeups(): () => void {
  let isStopped = false;
  let cancel = (): void => {};
  const schedule = (): void => {
    if (!isStopped) cancel = afterInBackground(intervalMs, () => randomBytes(1, schedule));
  };
  schedule();
  return () => {
    isStopped = true;
    cancel();
  };
}
