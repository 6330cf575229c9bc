/** Acquires a lock or wins an election under a dedicated lease, and revokes the lease on failure. */

import { onAbort, withAnySignal } from '../../common/on-abort.ts';
import { after } from '../../common/timers.ts';
import { type Fields, type Form, keyOf, signalOf } from './arguments.ts';
import { grantHold, type Hold, releaseMs, secondsOf } from './lease.ts';
import type { OwnershipOptions } from './ownership.ts';

/** Options for acquiring a lock or campaigning in an election. */
export interface HoldOptions {
  /** The lease's TTL: how long the lock or leadership outlives a client that has crashed. Default: 15. */
  readonly ttlSeconds?: number;
  /** Cancels the acquisition. */
  readonly signal?: AbortSignal;
}

/** `HoldOptions` after validation, with defaults applied. */
export interface Holding {
  readonly ttlSeconds: number;
  readonly signal: AbortSignal | undefined;
}

export const holdingOf = (form: Form, options: Fields): Holding => ({
  ttlSeconds: secondsOf(form, options['ttlSeconds'] ?? 15),
  signal: signalOf(form, options),
});

/** Converts a lock or election name to a byte string. Numbers are accepted, such as an order ID. */
export const nameOf = (form: Form, name: unknown): string =>
  keyOf(form, Number.isFinite(name) || typeof name === 'bigint' ? `${name}` : name, 'the name');

type Wish = Holding & Omit<OwnershipOptions, 'hold' | 'signal'>;

/** Takes ownership of the lock or election, either waiting or failing if it is taken. Returns the fencing token. */
export type Own = (options: OwnershipOptions) => Promise<number>;

/**
 * Acquires a lock or leadership. If the signal is aborted, the lease is revoked before the promise rejects. If that
 * takes longer than `releaseMs`, the promise rejects anyway, and the cleanup continues in the background.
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
    // If the lease ended because the client was closed, report the close as the cause.
    if (error === hold.signal.reason) channel.closed.throwIfAborted();
    throw error;
  }
}
