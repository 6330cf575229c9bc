/** The wait before a retry. */

import { randomInt } from 'node:crypto';
import { onAbort } from '../../common/on-abort.ts';
import { after } from '../../common/timers.ts';

/**
 * Waits for a random time between `ms / 2` and `ms`, so that waiting clients do not all retry together.
 *
 * @param closed a signal that ends the wait early when it is aborted
 */
export async function sleepWithJitter(ms: number, closed: AbortSignal): Promise<void> {
  if (closed.aborted) return;
  return new Promise((resolve) => {
    const end = (): void => {
      cancel();
      removeAbortListener();
      resolve();
    };
    const cancel = after(ms * (0.5 + randomInt(1000) / 2000), end);
    const removeAbortListener = onAbort(closed, end);
  });
}
