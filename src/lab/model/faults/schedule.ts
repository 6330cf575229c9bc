/** Schedules faults at random times, in the harness and in the simulator. */

import type { Cancel, Clock } from '../../../replica/index.ts';
import type { Rng } from '../rng.ts';

/**
 * Runs `action` after each of a series of random delays, until it is cancelled. If `action` returns a promise, the next
 * delay starts when the promise resolves.
 */
export function repeatAtRandom(
  clock: Clock,
  rng: Rng,
  meanDelayMs: number,
  action: () => Promise<void> | void,
): Cancel {
  let isCancelled = false;
  let cancel: Cancel = () => {};
  const schedule = (): void => {
    if (isCancelled) return;
    cancel = clock.after(rng.around(meanDelayMs), () => {
      const done = action();
      if (done === undefined) schedule();
      else void done.then(schedule);
    });
  };
  schedule();
  return () => {
    isCancelled = true;
    cancel();
  };
}
