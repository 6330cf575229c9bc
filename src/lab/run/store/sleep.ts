/** Waiting, on the clock of the test. */

import type { Clock } from '../../../replica/index.ts';

export const sleep = (clock: Clock, ms: number): Promise<void> =>
  new Promise((resolve) => void clock.after(Math.max(0, ms), resolve));

/**
 * How long a store may take for what it does in seconds when all faults are over, in milliseconds. After
 * that it will never do it, however slow the machine is.
 */
const patienceMs = 120_000;

/** The time limit once the store is known to be wrong, and may never finish. */
const shortPatienceMs = 5000;

/**
 * Resolves to false if something does not happen. Time in which the machine is suspended does not count.
 *
 * @param isBroken resolves when the store is known to be wrong
 */
export async function happens(
  clock: Clock,
  something: Promise<unknown>,
  isBroken?: Promise<void>,
): Promise<boolean> {
  let hasHappened = false;
  let leftMs = patienceMs;
  void isBroken?.then(() => {
    leftMs = Math.min(leftMs, shortPatienceMs);
  });
  const end = something.then(() => {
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
 * Resolves to true as soon as something holds, or to false when it is time to give up.
 *
 * @param everyMs how often to look, in milliseconds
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
