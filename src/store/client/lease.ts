/** Leases that renew themselves. */

import { onAbort } from '../../common/on-abort.ts';
import { codes } from '../../rpc/grpc/status.ts';
import { after } from '../../rpc/timers.ts';
import {
  leaseGrantRequest,
  leaseGrantResponse,
  leaseKeepAliveResponse,
  leaseRequest,
} from '../api/lease.ts';
import { type Fields, type Form, fieldsOf, notA, numberOf } from './arguments.ts';
import type { CallOptions, Channel } from './channel.ts';
import { StoreError } from './errors.ts';

/**
 * A lease. It renews itself until it is released, or until its client loses contact with the store for
 * its time to live. Then `signal` is aborted, before others can get what the lease has protected.
 * It also ends when the client notices that the store was restored.
 */
export class Lease {
  readonly #channel: Channel;
  readonly #controller = new AbortController();
  /** For requests to the store. */
  readonly id: bigint;
  /** How long it lasts without a renewal, in seconds. */
  readonly ttlSeconds: number;
  #lostAtMs: number;
  #cancelTimer: () => void = () => {};
  readonly #forget: readonly (() => void)[];

  /** @internal */
  constructor(channel: Channel, id: bigint, ttlSeconds: number, askedAtMs: number) {
    this.#channel = channel;
    this.id = id;
    this.ttlSeconds = ttlSeconds;
    this.#lostAtMs = askedAtMs + 1000 * ttlSeconds;
    this.#forget = [
      onAbort(channel.closed, () => this.#end('the client is closed')),
      // A backup may have the lease without its keys, such as that of a lock.
      onAbort(channel.sameStore.signal, () => this.#end('the store was restored or replaced')),
    ];
    this.#renewLater();
  }

  /** Aborted when the lease is lost or released. Its reason says which. */
  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  #renewLater(): void {
    const leftMs = this.#lostAtMs - performance.now();
    if (leftMs <= 0) return this.#end('the lease was not renewed in time');
    const waitMs = Math.min(leftMs, (1000 * this.ttlSeconds) / 3);
    this.#cancelTimer = after(waitMs, () => void this.#renew());
  }

  async #renew(): Promise<void> {
    const request = leaseRequest.encode({ ID: this.id });
    const leftMs = this.#lostAtMs - performance.now();
    if (leftMs <= 0) return this.#end('the lease was not renewed in time');
    try {
      // If a server does not answer, there must be time for another one.
      const firstAttemptMs = Math.min(3000, leftMs / 2);
      const { answer, askedAtMs } = await ask(
        this.#channel,
        '/etcdserverpb.Lease/LeaseKeepAlive',
        request,
        { timeoutMs: leftMs, firstAttemptMs },
      );
      if (this.signal.aborted) return;
      const { TTL } = leaseKeepAliveResponse.decode(answer);
      if (TTL <= 0) return this.#end('the store has ended the lease');
      this.#lostAtMs = askedAtMs + 1000 * TTL;
    } catch {
      // There may be time for another attempt.
    }
    if (!this.signal.aborted) this.#renewLater();
  }

  #end(reason: string): void {
    this.#cancelTimer();
    for (const forget of this.#forget) forget();
    this.#controller.abort(new StoreError(codes.notFound, reason, false));
  }

  /** Ends the lease now. The store deletes its keys. */
  async release(): Promise<void> {
    if (this.signal.aborted) return;
    this.#end('the lease was released');
    const request = leaseRequest.encode({ ID: this.id });
    const revoking = this.#channel.call('/etcdserverpb.Lease/LeaseRevoke', request, {
      isRepeatable: true,
    });
    await revoking.catch(() => {
      // It ends by itself.
    });
  }

  /** Releases the lease at the end of its block, with `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }
}

/** A lock that this client holds, or its leadership. Release it to give it back. */
export class Hold extends Lease {
  /**
   * The key that stands for it. It exists as long as nobody else can have what this client holds, so
   * that it can be a condition of a write.
   */
  readonly key: string;
  /**
   * A number that is higher than that of every earlier holder of this name: the revision that has created `key`.
   * Send it with each write to a resource outside the store. The resource must refuse a lower one than it has seen.
   */
  readonly fencingToken: number = 0;

  /** @internal */
  constructor(key: string, ...lease: ConstructorParameters<typeof Lease>) {
    super(...lease);
    this.key = key;
  }
}

/** The ID of a lease that is given as itself, as its ID, or as `{ lease }`. 0 for none. */
export function leaseIdOf(form: Form, lease: unknown): bigint {
  if (lease === undefined || lease === null || lease === false) return 0n;
  const id = typeof lease === 'object' ? (lease as Fields)['id'] : lease;
  if (typeof id === 'bigint') return id;
  if (typeof lease !== 'object' || 'then' in lease) {
    throw notA(form, 'the lease', 'the result of await store.lease(ttlSeconds)', lease);
  }
  return leaseIdOf(form, fieldsOf({ ...form, names: ['lease'] }, 'the lease', lease)['lease']);
}

/** The time to live in whole seconds. */
export function secondsOf(form: Form, ttlSeconds: unknown): number {
  const seconds = Math.ceil(numberOf(ttlSeconds));
  if (Number.isSafeInteger(seconds) && numberOf(ttlSeconds) >= 0) return seconds;
  throw notA(form, 'ttlSeconds', 'a number of seconds', ttlSeconds);
}

/** @throws StoreError */
export async function grantLease(channel: Channel, ttlSeconds: number): Promise<Lease> {
  return new Lease(...(await grant(channel, ttlSeconds)));
}

/** Grants a lease for a key below the name. */
export async function grantHold(channel: Channel, ttlSeconds: number, name: string): Promise<Hold> {
  const lease = await grant(channel, ttlSeconds);
  return new Hold(`${name}/${BigInt.asUintN(64, lease[1]).toString(16)}`, ...lease);
}

async function grant(
  channel: Channel,
  ttlSeconds: number,
): Promise<ConstructorParameters<typeof Lease>> {
  const request = leaseGrantRequest.encode({ TTL: ttlSeconds });
  // If it is granted twice, the other one ends by itself.
  const path = '/etcdserverpb.Lease/LeaseGrant';
  const { answer, askedAtMs } = await ask(channel, path, request, { isChange: true });
  const { ID, TTL } = leaseGrantResponse.decode(answer);
  return [channel, ID, TTL, askedAtMs];
}

/** Also returns when the attempt began that was answered: the time of a lease counts from then. */
async function ask(
  channel: Channel,
  path: string,
  request: Uint8Array,
  options: Pick<CallOptions, 'timeoutMs' | 'firstAttemptMs' | 'isChange'>,
): Promise<{ readonly answer: Buffer; readonly askedAtMs: number }> {
  let askedAtMs = 0;
  const onAttempt = (): void => {
    askedAtMs = performance.now();
  };
  const answer = await channel.call(path, request, { ...options, isRepeatable: true, onAttempt });
  return { answer, askedAtMs };
}
