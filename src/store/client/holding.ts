/** Takes a lock or a leadership with a lease of its own, and leaves nothing behind if it fails. */

import { onAbort, withAnySignal } from '../../common/on-abort.ts';
import { after } from '../../common/timers.ts';
import { type Fields, type Form, keyOf, signalOf } from './arguments.ts';
import { grantHold, type Hold, releaseMs, secondsOf } from './lease.ts';
import type { OwnershipOptions } from './ownership.ts';

/** How to hold a lock or to lead. */
export interface HoldOptions {
  /** How long it lasts when this client is gone, in seconds. Default: 15. */
  readonly ttlSeconds?: number;
  /** Stops the wait. */
  readonly signal?: AbortSignal;
}

/** `HoldOptions`, checked and with their defaults. */
export interface Holding {
  readonly ttlSeconds: number;
  readonly signal: AbortSignal | undefined;
}

export const holdingOf = (form: Form, options: Fields): Holding => ({
  ttlSeconds: secondsOf(form, options['ttlSeconds'] ?? 15),
  signal: signalOf(form, options),
});

/** The name of a lock or an election as a byte string. It may be a number, such as that of an order. */
export const nameOf = (form: Form, name: unknown): string =>
  keyOf(form, Number.isFinite(name) || typeof name === 'bigint' ? `${name}` : name, 'the name');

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
