/**
 * Keys with a TTL. Keys with about the same TTL share a lease, which is never renewed.
 *
 * A TTL is rounded up to a multiple of a step size, and the lease lasts one step longer. New keys are attached to the
 * lease only during its first half step, which leaves the other half for the write to reach the server. For a TTL of
 * 60 s, the step is 1 s:
 *
 * ```
 * 0     0.5                          60.5    61
 * |-----|-----------------------------|------|
 * accepts keys                   the last key's 60 s are over; the lease ends
 * ```
 */

import { timeOfDayMs } from '../../common/time-of-day.ts';
import { monotonicMs } from '../../common/timers.ts';
import { isApiError } from '../api/errors.ts';
import { type Compare, type RequestOp, txnRequest } from '../api/kv.ts';
import { leaseGrantRequest, leaseGrantResponse } from '../api/lease.ts';
import { type Fields, has, numberOf, type Signature, wrongTypeError } from './arguments.ts';
import type { CallOptions } from './call.ts';
import type { Channel } from './channel.ts';
import { StoreError } from './errors.ts';

/** A transaction operation. A put with `ttlSeconds` is attached to a shared lease just before the request is sent. */
export type PlannedOperation = RequestOp & { readonly ttlSeconds?: number | undefined };

export interface TxnPlan {
  readonly compare?: readonly Compare[];
  readonly success?: readonly PlannedOperation[];
  readonly failure?: readonly PlannedOperation[];
}

/**
 * Limits the keys that share a lease, because the server deletes all of them at once on expiry. With authentication
 * enabled, etcd also checks the permissions for all of a lease's keys on each put.
 */
const maxKeysPerLease = 2000;

/** The maximum TTL, about 31 years. A larger value is probably a timestamp passed by mistake. */
const maxTtlSeconds = 1e9;

/** Validates and returns the `ttlSeconds` option, or undefined if it is not set. */
export function ttlOf(signature: Signature, options: Fields): number | undefined {
  if (!has(options, 'ttlSeconds')) return undefined;
  const seconds = numberOf(options['ttlSeconds']);
  if (seconds > 0 && seconds <= maxTtlSeconds) return seconds;
  throw wrongTypeError(
    signature,
    'ttlSeconds',
    'a duration above 0 and up to 1e9',
    options['ttlSeconds'],
  );
}

interface SharedLease {
  readonly id: Promise<bigint>;
  /**
   * When the lease was requested, by the monotonic clock and by the wall clock. Both are needed, because the monotonic
   * clock stops while the host is suspended.
   */
  readonly requestedAtMs: number;
  readonly requestedAtWallMs: number;
  keys: number;
}

export class TtlLeases {
  readonly #channel: Channel;
  /** The most recently granted shared lease for each lease TTL. */
  readonly #leases = new Map<number, SharedLease>();

  constructor(channel: Channel) {
    this.#channel = channel;
  }

  /** Sends a transaction, and returns its response. */
  async send(plan: TxnPlan, options: CallOptions): Promise<Buffer> {
    const { compare = [], success = [], failure = [] } = plan;
    const call = (request: TxnPlan): Promise<Buffer> =>
      this.#channel.call('/etcdserverpb.KV/Txn', txnRequest.encode(request), options);
    if (![...success, ...failure].some(({ ttlSeconds }) => ttlSeconds)) return call(plan);
    const callWithLeases = async (): Promise<Buffer> => {
      const all = await Promise.all([...success, ...failure].map((it) => this.#withLease(it)));
      return call({ compare, success: all.splice(0, success.length), failure: all });
    };
    try {
      return await callWithLeases();
    } catch (error) {
      if (!isLeaseMissing(error)) throw error;
      // A cached lease is gone, because it expired while this process was paused, it was revoked, or the store was
      // restored. Retry once with new leases.
      this.#leases.clear();
      return callWithLeases();
    }
  }

  async #withLease(operation: PlannedOperation): Promise<RequestOp> {
    const { ttlSeconds, requestPut } = operation;
    if (ttlSeconds === undefined || requestPut === undefined) return operation;
    return { ...operation, requestPut: { ...requestPut, lease: await this.#leaseFor(ttlSeconds) } };
  }

  #leaseFor(ttlSeconds: number): Promise<bigint> {
    const stepSeconds = 2 ** Math.max(0, Math.floor(Math.log2(ttlSeconds / 32)));
    const leaseSeconds = (Math.ceil(ttlSeconds / stepSeconds) + 1) * stepSeconds;
    let lease = this.#leases.get(leaseSeconds);
    if (!lease || lease.keys >= maxKeysPerLease || ageMsOf(lease) > 500 * stepSeconds) {
      const requestTimes = { requestedAtMs: monotonicMs(), requestedAtWallMs: timeOfDayMs() };
      lease = { ...requestTimes, id: this.#grant(leaseSeconds), keys: 0 };
      this.#leases.set(leaseSeconds, lease);
    }
    lease.keys++;
    return lease.id;
  }

  async #grant(seconds: number): Promise<bigint> {
    const request = leaseGrantRequest.encode({ TTL: seconds });
    try {
      // A failed grant never sets `mayHaveHappened`, because a lease without keys has no effect that the caller can
      // see.
      const options: CallOptions = { isRepeatable: true, isUrgent: true };
      const response = await this.#channel.call('/etcdserverpb.Lease/LeaseGrant', request, options);
      return leaseGrantResponse.decode(response).ID;
    } catch (error) {
      this.#leases.delete(seconds);
      throw error;
    }
  }
}

const ageMsOf = ({ requestedAtMs, requestedAtWallMs }: SharedLease): number =>
  Math.max(monotonicMs() - requestedAtMs, timeOfDayMs() - requestedAtWallMs);

const isLeaseMissing = (error: unknown): boolean =>
  error instanceof StoreError && !error.mayHaveHappened && isApiError(error, 'leaseNotFound');
