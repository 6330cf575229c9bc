/**
 * Keys with a TTL. Keys with about the same TTL share a lease, which is never renewed.
 *
 * A TTL is rounded up to a multiple of a step size, and the lease lasts one step longer. New keys are attached to it
 * for half a step, which leaves the other half for the write to arrive. For a TTL of 60 s, the step is 1 s:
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

/** An operation of a transaction. A put with `ttlSeconds` gets its lease when it is sent. */
export type PlannedOperation = RequestOp & { readonly ttlSeconds?: number | undefined };

export interface Plan {
  readonly compare?: readonly Compare[];
  readonly success?: readonly PlannedOperation[];
  readonly failure?: readonly PlannedOperation[];
}

/** A server deletes all keys of a lease in one step. With authentication, etcd also checks them all at each put. */
const maxKeysPerLease = 2000;

/** 31 years. A larger number is probably a timestamp. */
const maxTtlSeconds = 1e9;

/** The option `ttlSeconds` of a key; undefined without one. */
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
  /** When the lease was requested, by both clocks. The monotonic one stands still while the machine is suspended. */
  readonly askedMs: number;
  readonly askedDateMs: number;
  keys: number;
}

export class Expiry {
  readonly #channel: Channel;
  /** The newest lease of each time to live. */
  readonly #leases = new Map<number, SharedLease>();

  constructor(channel: Channel) {
    this.#channel = channel;
  }

  /** Sends a transaction, and returns its response. */
  async send(plan: Plan, options: CallOptions): Promise<Buffer> {
    const { compare = [], success = [], failure = [] } = plan;
    const call = (request: Plan): Promise<Buffer> =>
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
      // This process was paused, somebody has revoked the lease, or the store was restored.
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
      const asked = { askedMs: monotonicMs(), askedDateMs: timeOfDayMs() };
      lease = { ...asked, id: this.#grant(leaseSeconds), keys: 0 };
      this.#leases.set(leaseSeconds, lease);
    }
    lease.keys++;
    return lease.id;
  }

  async #grant(seconds: number): Promise<bigint> {
    const request = leaseGrantRequest.encode({ TTL: seconds });
    try {
      // A lease without keys changes nothing that the caller could see, so a failure here is definite.
      const options = { isRepeatable: true, isUrgent: true };
      const answer = await this.#channel.call('/etcdserverpb.Lease/LeaseGrant', request, options);
      return leaseGrantResponse.decode(answer).ID;
    } catch (error) {
      this.#leases.delete(seconds);
      throw error;
    }
  }
}

const ageMsOf = ({ askedMs, askedDateMs }: SharedLease): number =>
  Math.max(monotonicMs() - askedMs, timeOfDayMs() - askedDateMs);

const isLeaseMissing = (error: unknown): boolean =>
  error instanceof StoreError && !error.mayHaveHappened && isApiError(error, 'leaseNotFound');
