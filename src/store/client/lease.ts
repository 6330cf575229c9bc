/** Leases that renew themselves. */

import { onAbort } from '../../common/on-abort.ts';
import { onResume, suspendedMs } from '../../common/suspend.ts';
import { after, monotonicMs } from '../../common/timers.ts';
import { codes } from '../../rpc/grpc/status.ts';
import {
  leaseGrantRequest,
  leaseGrantResponse,
  leaseKeepAliveResponse,
  leaseRequest,
} from '../api/lease.ts';
import { type Fields, fieldsOf, numberOf, type Signature, wrongTypeError } from './arguments.ts';
import type { Channel } from './channel.ts';
import { StoreError } from './errors.ts';
import { ttlOf } from './expiry.ts';

const urgent = { isRepeatable: true, isUrgent: true } as const;

/** How long `release` waits for the store's confirmation, not counting the allowance for network latency. */
export const releaseMs = 1000;

const notRenewed = 'the lease was not renewed in time';

/** The clock of leases. Unlike timers, it keeps running while the machine is suspended. */
const leaseTimeMs = (): number => monotonicMs() + suspendedMs();

/** `channel.timedCall`, with `sentMs` on the clock of leases. A suspend during the call counts against the lease. */
async function timedCall(
  channel: Channel,
  ...request: Parameters<Channel['timedCall']>
): ReturnType<Channel['timedCall']> {
  const suspendedBeforeMs = suspendedMs();
  const response = await channel.timedCall(...request);
  return { ...response, sentMs: response.sentMs + suspendedBeforeMs };
}

/**
 * A lease. It renews itself until it is released, or until its client loses contact with the store for
 * its time to live. Then `signal` is aborted, before others can get what the lease has protected.
 * It also ends when the client notices that the store was restored.
 */
export class Lease {
  readonly #channel: Channel;
  readonly #controller = new AbortController();
  /** The lease ID. */
  readonly id: bigint;
  /** How long the lease lasts without a renewal, in seconds. */
  readonly ttlSeconds: number;
  #expiresAtMs = Number.NEGATIVE_INFINITY;
  /** When the grant or the latest renewal was sent. */
  #lastSentMs = 0;
  /** The lowest response time so far. */
  #minLatencyMs = Number.POSITIVE_INFINITY;
  #cancelExpiry: () => void = () => {};
  #cancelRenewal: () => void = () => {};
  readonly #unsubscribers: readonly (() => void)[];

  /** @internal */
  constructor(channel: Channel, id: bigint, ttlSeconds: number, sentMs: number) {
    this.#channel = channel;
    this.id = id;
    this.ttlSeconds = ttlSeconds;
    this.#unsubscribers = [
      onAbort(channel.closed, () => this.#end('the client is closed')),
      // A backup may have the lease without its keys, such as that of a lock.
      onAbort(channel.sameStore.signal, () => this.#end('the store was restored or replaced')),
      onResume(() => this.#resume()),
    ];
    this.#extend(sentMs, ttlSeconds);
    this.#renewAfter(sentMs);
  }

  /** Aborted when the lease is lost or released. Its reason says which. */
  get signal(): AbortSignal {
    // After a pause, the program may read the signal before the timer has fired.
    if (leaseTimeMs() >= this.#expiresAtMs) this.#end(notRenewed);
    return this.#controller.signal;
  }

  /** Extends the local deadline. The TTL is counted from when the request was sent. */
  #extend(sentMs: number, ttlSeconds: number): void {
    const nowMs = leaseTimeMs();
    this.#minLatencyMs = Math.min(this.#minLatencyMs, nowMs - sentMs);
    this.#expiresAtMs = Math.max(this.#expiresAtMs, sentMs + 1000 * ttlSeconds);
    this.#scheduleExpiry();
  }

  #scheduleExpiry(): void {
    this.#cancelExpiry();
    this.#cancelExpiry = after(this.#expiresAtMs - leaseTimeMs(), () => this.#end(notRenewed));
  }

  /** After a suspend, both timers would fire too late. */
  #resume(): void {
    if (this.signal.aborted) return;
    this.#scheduleExpiry();
    this.#cancelRenewal();
    this.#renewAfter(this.#lastSentMs);
  }

  /** Schedules the next renewal without waiting for the previous response, which may thus take 2/3 of the TTL. */
  #renewAfter(sentMs: number): void {
    this.#lastSentMs = sentMs;
    const waitMs = sentMs + (1000 * this.ttlSeconds) / 3 - leaseTimeMs();
    this.#cancelRenewal = after(waitMs, () => void this.#renew());
  }

  async #renew(): Promise<void> {
    const nowMs = leaseTimeMs();
    if (nowMs >= this.#expiresAtMs) return this.#end(notRenewed);
    this.#renewAfter(nowMs);
    const path = '/etcdserverpb.Lease/LeaseKeepAlive';
    // Leave time to try another server before the lease expires.
    const dueMs = Math.min(3000, (this.#expiresAtMs - nowMs) / 2);
    try {
      const { bytes, sentMs } = await timedCall(
        this.#channel,
        path,
        leaseRequest.encode({ ID: this.id }),
        {
          ...urgent,
          isInsistent: true,
          timeoutMs: 1000 * this.ttlSeconds,
          firstAttemptMs: Math.max(dueMs, 2 * this.#minLatencyMs),
          signal: this.signal,
        },
      );
      if (this.signal.aborted) return;
      const { TTL } = leaseKeepAliveResponse.decode(bytes);
      if (TTL <= 0) this.#end('the store has ended the lease');
      else this.#extend(sentMs, TTL);
    } catch {
      // Ignore the failure, because the next renewal may still be in time.
    }
  }

  #end(reason: string): void {
    this.#cancelExpiry();
    this.#cancelRenewal();
    for (const unsubscribe of this.#unsubscribers) unsubscribe();
    this.#controller.abort(new StoreError(codes.notFound, reason, false));
  }

  /**
   * Revokes the lease, which deletes its keys. If the store does not respond within a second, this returns, and the
   * request continues in the background until the client is closed. At worst, the lease expires.
   */
  async release(): Promise<void> {
    if (this.signal.aborted) return;
    this.#end('the lease was released');
    const channel = this.#channel;
    const request = leaseRequest.encode({ ID: this.id });
    const revoking = channel.call('/etcdserverpb.Lease/LeaseRevoke', request, urgent);
    // A program that releases several leases in a row waits only once.
    channel.oldestRelease ??= { askedMs: monotonicMs() };
    const oldest = channel.oldestRelease;
    return new Promise((resolve) => {
      const cancel = after(
        oldest.askedMs + releaseMs + channel.distanceMs - monotonicMs(),
        resolve,
      );
      const end = (): void => {
        if (channel.oldestRelease === oldest) channel.oldestRelease = null;
        cancel();
        resolve();
      };
      revoking.then(end, end);
    });
  }

  /** Releases the lease at the end of its block, with `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }
}

/** A handle to an acquired lock or leadership. Call `release` to unlock or resign. */
export class Hold extends Lease {
  /**
   * The key that represents ownership. While it exists, no other client can become the owner, so a write can be made
   * conditional on it.
   */
  readonly key: string;
  /**
   * The create revision of `key`, which is higher than that of every earlier holder. Send it with each write to a
   * resource outside the store. The resource must reject a token lower than the highest that it has seen.
   */
  readonly fencingToken: number = 0;

  /** @internal */
  constructor(key: string, ...lease: ConstructorParameters<typeof Lease>) {
    super(...lease);
    this.key = key;
  }
}

/** The ID of a lease that is given as itself, as its ID, or as `{ lease }`. 0 for none. */
export function leaseIdOf(signature: Signature, lease: unknown): bigint {
  if (lease === undefined || lease === null || lease === false) return 0n;
  const id = typeof lease === 'object' ? (lease as Fields)['id'] : lease;
  if (typeof id === 'bigint') return id;
  if (typeof lease !== 'object' || 'then' in lease) {
    throw wrongTypeError(
      signature,
      'the lease',
      'the result of await store.lease(ttlSeconds)',
      lease,
    );
  }
  return leaseIdOf(
    signature,
    fieldsOf({ ...signature, names: ['lease'] }, 'the lease', lease)['lease'],
  );
}

/** The lifetime of a key. Without either option, it stays until it is deleted. */
export interface PutOptions {
  /** The key expires after this time, counted from the call. It may stay 7 % or 2 s longer, and more after an election. */
  readonly ttlSeconds?: number;
  /** Attaches the key to this lease. `ttlSeconds` is then ignored. */
  readonly lease?: Lease;
}

/** `PutOptions` after validation. */
export interface Lifetime {
  /** The lease's id, or 0 for none. */
  readonly lease: bigint;
  readonly ttlSeconds: number | undefined;
}

/** The last argument of a put, which is its options or a lease. */
export function putOptionsOf(signature: Signature, given: unknown): Fields {
  const isOptions =
    typeof given === 'object' &&
    given !== null &&
    !('then' in given) &&
    typeof (given as Fields)['id'] !== 'bigint';
  return isOptions ? fieldsOf(signature, 'the options', given) : { lease: given };
}

export function lifetimeOf(signature: Signature, options: Fields): Lifetime {
  const lease = leaseIdOf(signature, options['lease']);
  return { lease, ttlSeconds: lease === 0n ? ttlOf(signature, options) : undefined };
}

/** The time to live in whole seconds. */
export function secondsOf(signature: Signature, ttlSeconds: unknown): number {
  const seconds = Math.ceil(numberOf(ttlSeconds));
  if (Number.isSafeInteger(seconds) && numberOf(ttlSeconds) >= 0) return seconds;
  throw wrongTypeError(signature, 'ttlSeconds', 'a number of seconds', ttlSeconds);
}

/** @throws StoreError */
export async function grantLease(channel: Channel, ttlSeconds: number): Promise<Lease> {
  return new Lease(...(await grant(channel, ttlSeconds)));
}

/** Grants a lease, and derives the lock key `NAME/LEASE_ID` from it. */
export async function grantHold(channel: Channel, ttlSeconds: number, name: string): Promise<Hold> {
  const lease = await grant(channel, ttlSeconds);
  return new Hold(`${name}/${BigInt.asUintN(64, lease[1]).toString(16)}`, ...lease);
}

async function grant(
  channel: Channel,
  ttlSeconds: number,
): Promise<ConstructorParameters<typeof Lease>> {
  const request = leaseGrantRequest.encode({ TTL: ttlSeconds });
  // Safe to retry: a duplicate lease simply expires.
  const path = '/etcdserverpb.Lease/LeaseGrant';
  const { bytes, sentMs } = await timedCall(channel, path, request, { ...urgent, isChange: true });
  const { ID, TTL } = leaseGrantResponse.decode(bytes);
  return [channel, ID, TTL, sentMs];
}
