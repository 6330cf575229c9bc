/**
 * Atomic counters. etcd's API has no increment, so the client reads the key, and writes the sum if the key is
 * unchanged. At most one such write is in flight per key. Increments that arrive meanwhile are batched into the next
 * write.
 */

import { describeValue } from '../../common/options.ts';
import { after } from '../../common/timers.ts';
import {
  compare,
  type KeyValue,
  putRequest,
  rangeRequest,
  rangeResponse,
  requestOp,
  txnResponse,
} from '../api/kv.ts';
import { codes } from '../rpc/grpc/status.ts';
import { fromByteString } from './byte-strings.ts';
import type { Channel } from './channel.ts';
import { compareTargets, getOperation } from './commit.ts';
import { StoreError } from './errors.ts';
import type { TtlLeases } from './ttl-leases.ts';

interface PendingIncrement {
  readonly by: number;
  readonly ttlSeconds: number | undefined;
  /** Whether a write that includes this caller's amount is in flight. */
  isSent: boolean;
  resolve(value: number): void;
  reject(error: unknown): void;
}

/** A counter as it was read. */
interface CounterState {
  readonly kv: KeyValue | undefined;
  /** Aborted if the store is restored or replaced after the counter was read. */
  readonly storeSignal: AbortSignal;
}

/** Batches concurrent increments of the same counter. Keys are byte strings (one character per byte). */
export class Counters {
  readonly #channel: Channel;
  readonly #expiry: TtlLeases;
  /** The pending `increment` calls for each key. */
  readonly #pending = new Map<string, Set<PendingIncrement>>();

  constructor(channel: Channel, expiry: TtlLeases) {
    this.#channel = channel;
    this.#expiry = expiry;
  }

  /** Adds `by` to the counter at `key`, and returns the new value. */
  add(key: string, by: number, ttlSeconds: number | undefined): Promise<number> {
    return new Promise((resolve, reject) => {
      const callers = this.#pending.get(key) ?? new Set();
      const leave = (): void => {
        callers.delete(caller);
        cancel();
      };
      const caller: PendingIncrement = {
        by,
        ttlSeconds,
        isSent: false,
        resolve(value) {
          leave();
          resolve(value);
        },
        reject(error) {
          leave();
          reject(error);
        },
      };
      const cancel = after(this.#channel.timeoutMs + this.#channel.distanceMs, () =>
        caller.reject(new StoreError(codes.deadlineExceeded, 'no response in time', caller.isSent)),
      );
      callers.add(caller);
      if (!this.#pending.has(key)) void this.#serve(key, callers);
    });
  }

  async #serve(key: string, callers: Set<PendingIncrement>): Promise<void> {
    this.#pending.set(key, callers);
    while (callers.size > 0) {
      let batch = [...callers];
      try {
        // Read the counter again even after a successful write. The extra round trip gives other clients, whose writes
        // conflicted with this client's write, time to retry first.
        let state: CounterState | null = await this.#read(key);
        while (state !== null && callers.size > 0) {
          batch = [...callers];
          state = await this.#write(key, state, batch);
        }
      } catch (error) {
        for (const caller of batch) caller.reject(error);
      }
    }
    this.#pending.delete(key);
  }

  async #read(key: string): Promise<CounterState> {
    const request = rangeRequest.encode({ key });
    const response = await this.#channel.call('/etcdserverpb.KV/Range', request, {
      isRepeatable: true,
    });
    return {
      kv: rangeResponse.decode(response).kvs[0],
      storeSignal: this.#channel.sameStore.signal,
    };
  }

  /**
   * Applies a batch of increments with one compare-and-swap. On success, resolves the callers' promises and returns
   * null. After a conflict, returns the counter's current state, for the retry.
   */
  async #write(
    key: string,
    { kv, storeSignal }: CounterState,
    batch: readonly PendingIncrement[],
  ): Promise<CounterState | null> {
    const values = new Map<PendingIncrement, number>();
    let sum = parseCounter(kv);
    for (const caller of batch) {
      if (Number.isSafeInteger(sum + caller.by)) {
        sum += caller.by;
        values.set(caller, sum);
      } else {
        caller.reject(new RangeError(`increment: ${sum} + ${caller.by} is not a safe integer`));
      }
    }
    if (values.size === 0) return null;
    const ignoreLease = Boolean(kv?.lease);
    const requestPut = putRequest.create({ key, value: `${sum}`, ignoreLease });
    const callers = [...values.keys()];
    const ttlSeconds = ignoreLease ? undefined : callers.find((it) => it.ttlSeconds)?.ttlSeconds;
    const modRevision = kv?.modRevision ?? 0;
    const plan = {
      compare: [compare.create({ key, target: compareTargets.modRevision, modRevision })],
      success: [{ ...requestOp.create({ requestPut }), ttlSeconds }],
      failure: [getOperation(key)],
    };
    for (const caller of callers) caller.isSent = true;
    const response = await this.#expiry.send(plan, { isRepeatable: false, store: storeSignal });
    const { succeeded, responses } = txnResponse.decode(response);
    for (const [caller, value] of values) {
      caller.isSent = false;
      if (succeeded) caller.resolve(value);
    }
    return succeeded ? null : { kv: responses[0]?.responseRange?.kvs[0], storeSignal };
  }
}

function parseCounter(kv: KeyValue | undefined): number {
  if (kv === undefined) return 0;
  if (/^-?\d+$/.test(kv.value) && Number.isSafeInteger(Number(kv.value))) return Number(kv.value);
  const [key, value] = [kv.key, kv.value].map((text) => describeValue(fromByteString(text)));
  throw new TypeError(`increment: the value of ${key} must be a safe integer, got ${value}`);
}
