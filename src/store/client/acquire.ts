/** Acquires a lock or wins an election under a dedicated lease, and revokes the lease on failure. */

import { onAbort } from '../../common/on-abort.ts';
import { after } from '../../common/timers.ts';
import { type Fields, keyOf, type Signature, signalOf } from './arguments.ts';
import { grantHold, type Hold, releaseTimeoutMs, secondsOf } from './lease.ts';
import type { OwnershipOptions } from './ownership.ts';

/** Options for acquiring a lock or campaigning in an election. */
export interface HoldOptions {
  /** The lease's TTL: how long the lock or leadership outlives a client that has crashed. Default: 15. */
  readonly ttlSeconds?: number;
  /** Cancels the acquisition. */
  readonly signal?: AbortSignal;
}

/** `HoldOptions` after validation, with defaults applied. */
export interface ResolvedHoldOptions {
  readonly ttlSeconds: number;
  readonly signal: AbortSignal | undefined;
}

export const resolveHoldOptions = (signature: Signature, options: Fields): ResolvedHoldOptions => ({
  ttlSeconds: secondsOf(signature, options['ttlSeconds'] ?? 15),
  signal: signalOf(signature, options),
});

/** Converts a lock or election name to a byte string. Numbers are accepted, such as an order ID. */
export const lockNameOf = (signature: Signature, name: unknown): string =>
  keyOf(
    signature,
    Number.isFinite(name) || typeof name === 'bigint' ? `${name}` : name,
    'the name',
  );

type LockRequest = ResolvedHoldOptions & Omit<OwnershipOptions, 'hold' | 'signal'>;

/** Acquires a lock or leadership, and returns the fencing token. If another client holds it, either waits or fails. */
export type OwnershipStrategy = (options: OwnershipOptions) => Promise<number>;

/**
 * Acquires a lock or leadership. If the signal is aborted, the lease is revoked before the promise rejects. If the
 * revocation takes longer than `releaseTimeoutMs`, the promise rejects anyway, and the cleanup continues in the
 * background.
 */
export async function acquire(
  request: LockRequest,
  takeOwnership: OwnershipStrategy,
): Promise<Hold> {
  const { signal } = request;
  signal?.throwIfAborted();
  const acquisition = acquireWithLease(request, takeOwnership);
  if (signal === undefined) return acquisition;
  return new Promise((resolve, reject) => {
    let cancelTimer = (): void => {};
    const removeAbortListener = onAbort(signal, () => {
      cancelTimer = after(releaseTimeoutMs, () => reject(signal.reason));
    });
    const onAcquired = async (hold: Hold): Promise<void> => {
      if (!signal.aborted) return resolve(hold);
      await hold.release();
      reject(signal.reason);
    };
    void acquisition.then(onAcquired, reject).finally(() => {
      removeAbortListener();
      cancelTimer();
    });
  });
}

async function acquireWithLease(
  request: LockRequest,
  takeOwnership: OwnershipStrategy,
): Promise<Hold> {
  const { channel, name, ttlSeconds } = request;
  const hold = await grantHold(channel, ttlSeconds, name);
  try {
    const signal = AbortSignal.any(request.signal ? [hold.signal, request.signal] : [hold.signal]);
    const fencingToken = await takeOwnership({ ...request, hold, signal });
    hold.signal.throwIfAborted();
    return Object.assign(hold, { fencingToken });
  } catch (error) {
    await hold.release();
    // If the lease ended because the client was closed, report the close as the cause.
    if (error === hold.signal.reason) channel.closed.throwIfAborted();
    throw error;
  }
}
