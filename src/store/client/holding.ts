/** Takes a lock or a leadership with a lease of its own, and leaves nothing behind if it fails. */

import { onAbort, withAnySignal } from '../../common/on-abort.ts';
import { after } from '../../common/timers.ts';
import { grantHold, type Hold, releaseMs } from './lease.ts';
import type { OwnershipOptions } from './ownership.ts';

/** `HoldOptions`, checked and with their defaults. */
export interface Holding {
  readonly ttlSeconds: number;
  readonly signal: AbortSignal | undefined;
}

type Wish = Holding & Omit<OwnershipOptions, 'hold' | 'signal'>;

/** Makes the hold the owner of its name, and returns its fencing token. */
export type Own = (options: OwnershipOptions) => Promise<number>;

/**
 * When the signal is aborted, what was asked for is given back first. But if no server answers, this
 * goes on in the background.
 */
export async function acquire(wish: Wish, own: Own): Promise<Hold> {
  const { signal } = wish;
  signal?.throwIfAborted();
  const taking = take(wish, own);
  if (signal === undefined) return taking;
  return new Promise((resolve, reject) => {
    let cancel = (): void => {};
    const forget = onAbort(signal, () => {
      cancel = after(releaseMs, () => reject(signal.reason));
    });
    const taken = async (hold: Hold): Promise<void> => {
      if (!signal.aborted) return resolve(hold);
      await hold.release();
      reject(signal.reason);
    };
    void taking.then(taken, reject).finally(() => {
      forget();
      cancel();
    });
  });
}

async function take(wish: Wish, own: Own): Promise<Hold> {
  const { channel, name, ttlSeconds } = wish;
  const hold = await grantHold(channel, ttlSeconds, name);
  try {
    const signals = wish.signal ? [hold.signal, wish.signal] : [hold.signal];
    const fencingToken = await withAnySignal(signals, (signal) => own({ ...wish, hold, signal }));
    hold.signal.throwIfAborted();
    return Object.assign(hold, { fencingToken });
  } catch (error) {
    await hold.release();
    // Closing also ends the lease, which is not the cause.
    if (error === hold.signal.reason) channel.closed.throwIfAborted();
    throw error;
  }
}
