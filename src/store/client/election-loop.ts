/** Implements `whileLeading`: campaigns in an election, runs a callback while leading, and then campaigns again. */

import { once } from 'node:events';
import { isApiError } from '../api/errors.ts';
import { codes } from '../rpc/grpc/status.ts';
import type { HoldOptions } from './acquire.ts';
import { StoreError } from './errors.ts';
import type { Hold } from './lease.ts';
import { sleepWithJitter } from './sleep-with-jitter.ts';

/** The options of `whileLeading`. */
export interface LeadingOptions<Value> extends HoldOptions {
  /** Stops campaigning, and aborts the signal that was passed to the `work` callback. */
  readonly signal?: AbortSignal;
  /** What `leader(name)` returns while this client leads. Default: an empty value. */
  readonly value?: Value;
  /** Called with each recoverable error. If it throws, the loop ends. Default: prints the error. */
  readonly onError?: (error: unknown) => unknown;
}

export interface ElectionLoop {
  campaign(stopped: AbortSignal): Promise<Hold>;
  work(signal: AbortSignal, leadership: Hold): unknown;
  onError(error: unknown): unknown;
  /** Any of these signals ends the loop. */
  readonly stopSignals: readonly AbortSignal[];
}

/** The maximum delay before campaigning again after an error. */
const backoffMs = 1000;

/** The status codes for which retrying a campaign is pointless until the application or its configuration changes. */
const permanentCodes: readonly number[] = [
  codes.invalidArgument,
  codes.permissionDenied,
  codes.unauthenticated,
  codes.failedPrecondition,
  codes.unimplemented,
];

/**
 * Whether a failed campaign is worth retrying. A rejection by a learner is retried, because the learner will be
 * promoted.
 */
const isRetryable = (error: StoreError): boolean =>
  !permanentCodes.includes(error.code) || isApiError(error, 'atLearner');

/** The default `onError`. It omits the stack of a `StoreError`, which is not informative. */
export const defaultErrorHandler =
  (name: string) =>
  (error: unknown): void =>
    console.error(
      'whileLeading(%j) will campaign again after an error:',
      `${name}`,
      error instanceof StoreError ? error.message : error,
    );

export async function whileLeading(loop: ElectionLoop): Promise<void> {
  const stopped = AbortSignal.any([...loop.stopSignals]);
  while (!stopped.aborted) {
    const failure = await leadOnce(loop, stopped);
    if (failure === null) continue;
    await loop.onError(failure.error);
    await sleepWithJitter(backoffMs, stopped);
  }
}

/**
 * Wins the election once, and runs `work`. Returns a recoverable error, or null if leadership was lost or `stopped` was
 * aborted.
 */
async function leadOnce(
  { campaign, work }: ElectionLoop,
  stopped: AbortSignal,
): Promise<{ readonly error: unknown } | null> {
  let leadership: Hold;
  try {
    leadership = await campaign(stopped);
  } catch (error) {
    if (stopped.aborted) return null;
    if (error instanceof StoreError && isRetryable(error)) return { error };
    throw error;
  }
  const signal = AbortSignal.any([stopped, leadership.signal]);
  try {
    if (!signal.aborted) await work(signal, leadership);
    // Remain the leader after `work` returns, because it may have started background tasks that run until the abort.
    if (!signal.aborted) await once(signal, 'abort');
    return null;
  } catch (error) {
    return signal.aborted && isCausedByAbort(signal, error) ? null : { error };
  } finally {
    await leadership.release();
  }
}

/** Whether an error from the `work` callback is merely a consequence of aborting its signal. */
const isCausedByAbort = (signal: AbortSignal, error: unknown): boolean =>
  error === signal.reason ||
  error instanceof StoreError ||
  (error as Partial<Error> | undefined)?.name === 'AbortError';
