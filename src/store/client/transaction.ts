/** Transactions that read, decide, and write, and begin again if somebody else was quicker. */

import { codes } from '../../rpc/grpc/status.ts';
import { rangeRequest, rangeResponse, txnResponse } from '../api/kv.ts';
import { type Channel, pause } from './channel.ts';
import { type Codec, toByteString } from './codecs.ts';
import { encodeCommit, type Operation } from './commit.ts';
import { fromStored } from './entries.ts';
import { isCompacted, StoreError } from './errors.ts';
import type { Lease } from './lease.ts';

/** What a transaction does with a key. */
type Write<Value> = Extract<Operation<Value>, { put: string } | { delete: unknown }>;

/** What a transaction can do. All reads are of one revision, and the writes happen together. */
export class Transaction<Value> {
  readonly #read: (key: string) => Promise<Value | undefined>;
  readonly #writes: Map<string, Write<Value>>;

  /** @internal */
  constructor(
    read: (key: string) => Promise<Value | undefined>,
    writes: Map<string, Write<Value>>,
  ) {
    this.#read = read;
    this.#writes = writes;
  }

  /** The value of a key, also of one that this transaction has written; undefined if there is none. */
  async get(key: string): Promise<Value | undefined> {
    const write = this.#writes.get(key);
    if (write === undefined) return this.#read(key);
    return 'put' in write ? write.value : undefined;
  }

  /**
   * Stores a value, if the transaction is carried out.
   *
   * @param lease the key ends with it
   */
  put(key: string, value: Value, lease?: Lease): void {
    this.#writes.set(key, { put: key, value, ...(lease && { lease }) });
  }

  /** Deletes a key, if the transaction is carried out. */
  delete(key: string): void {
    this.#writes.set(key, { delete: key });
  }
}

export async function transact<Value, Result>(
  channel: Channel,
  codec: Codec<Value>,
  work: (transaction: Transaction<Value>) => Promise<Result> | Result,
): Promise<Result> {
  const untilMs = performance.now() + channel.timeoutMs;
  for (let waitMs = 2; ; waitMs = Math.min(2 * waitMs, 200)) {
    const leftMs = untilMs - performance.now();
    if (leftMs <= 0) {
      throw new StoreError(codes.aborted, 'others have changed the same keys each time', false);
    }
    /** The revision of the first read, and of each key that was read. */
    let revision = 0;
    let store: AbortSignal | undefined;
    const seen = new Map<string, number>();
    const known = new Map<string, Value | undefined>();
    const ask = async (key: string): Promise<Value | undefined> => {
      const request = rangeRequest.encode({ key: toByteString(key), revision });
      const options = { isRepeatable: true, timeoutMs: leftMs, store };
      const answer = await channel.call('/etcdserverpb.KV/Range', request, options);
      const { header, kvs } = rangeResponse.decode(answer);
      if (revision === 0) revision = header?.revision ?? 0;
      store ??= channel.sameStore.signal;
      const [kv] = kvs;
      seen.set(key, kv?.modRevision ?? 0);
      known.set(key, kv && fromStored(codec, kv));
      return known.get(key);
    };
    /** The read that finds out the revision. Those that begin meanwhile wait for it. */
    let first: Promise<void> | null = null;
    const endFirst = (): void => {
      first = null;
    };
    const read = async (key: string): Promise<Value | undefined> => {
      while (first !== null) await first;
      if (seen.has(key)) return known.get(key);
      const asking = ask(key);
      if (revision === 0) first = asking.then(endFirst, endFirst);
      return asking;
    };
    const writes = new Map<string, Write<Value>>();
    try {
      const result = await work(new Transaction(read, writes));
      if (writes.size === 0) return result;
      const unchanged = [...seen].map(([key, modRevision]) => ({ key, modRevision }));
      const request = encodeCommit(codec, { if: unchanged, do: [...writes.values()] });
      const options = { isRepeatable: false, timeoutMs: leftMs, store };
      const answer = await channel.call('/etcdserverpb.KV/Txn', request, options);
      if (txnResponse.decode(answer).succeeded) return result;
    } catch (error) {
      // The next attempt reads a newer revision, or the restored store.
      if (revision === 0 || !isCompacted(error)) throw error;
    }
    await pause(waitMs);
  }
}
