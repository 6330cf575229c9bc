/** The client of a store. */

import { onAbort } from '../../common/on-abort.ts';
import { checkOptionsOf } from '../../common/options.ts';
import { after } from '../../rpc/timers.ts';
import {
  deleteRangeRequest,
  deleteRangeResponse,
  type KeyValue,
  putRequest,
  putResponse,
  type RangeRequest,
  type RangeResponse,
  rangeRequest,
  rangeResponse,
} from '../api/kv.ts';
import { eventTypes } from '../api/watch.ts';
import type { Channel } from './channel.ts';
import { type Codec, fromByteString, toByteString } from './codecs.ts';
import {
  type Commit,
  type CommitResult,
  decodeCommit,
  encodeCommit,
  isRead,
  type Operation,
} from './commit.ts';
import { type Entry, fromStored, toEntry, toStored } from './entries.ts';
import { isCompacted } from './errors.ts';
import { Watch } from './events.ts';
import { type Keys, keysOf } from './keys.ts';
import { grantHold, grantLease, type Hold, type Lease } from './lease.ts';
import { type Transaction, transact } from './transaction.ts';
import { waitForTurn } from './turns.ts';
import { Watching } from './watching.ts';

/** How to read. */
export interface ReadOptions {
  /** An earlier state. Default: the newest. */
  readonly revision?: number;
  /** Whether an old state is good enough. It comes sooner, and also from a server without a leader. */
  readonly mayBeOld?: boolean;
}

/** How to hold a lock or to lead. */
export interface HoldOptions {
  /** How long it lasts when this client is gone, in seconds. Default: 15. */
  readonly ttlSeconds?: number;
  /** Stops the wait. */
  readonly signal?: AbortSignal;
}

/** How many entries a page of a range has. */
const pageEntries = 500;

/** How long to wait until a lock that is not wanted any more is given back, in milliseconds. */
const givingBackMs = 1000;

/** A client of a store, or of etcd. */
export class StoreClient<Value> {
  readonly #channel: Channel;
  readonly #watching: Watching;
  readonly #codec: Codec<Value>;

  /** @internal */
  constructor(channel: Channel, codec: Codec<Value>, watching: Watching = new Watching(channel)) {
    this.#channel = channel;
    this.#watching = watching;
    this.#codec = codec;
  }

  /** The same client for keys with values of another type. Closing one of them closes both. */
  withCodec<Other>(codec: Codec<Other>): StoreClient<Other> {
    return new StoreClient(this.#channel, codec, this.#watching);
  }

  /** The value of a key; undefined if there is none. */
  async get(key: string, options: ReadOptions = {}): Promise<Value | undefined> {
    return (await this.entry(key, options))?.value;
  }

  /** A key with its revisions; undefined if there is none. */
  async entry(key: string, options: ReadOptions = {}): Promise<Entry<Value> | undefined> {
    const { kvs } = await this.#range(Object.assign(readFields(options), keysOf(key)));
    return kvs[0] && toEntry(this.#codec, kvs[0]);
  }

  /** All entries of some keys, in the order of the keys. They are of one revision. */
  async *range(keys: Keys, options: ReadOptions = {}): AsyncGenerator<Entry<Value>, void> {
    const { key, rangeEnd } = keysOf(keys);
    let from = key;
    let revision = options.revision ?? 0;
    let store: AbortSignal | undefined;
    for (;;) {
      const read = { ...readFields(options), revision, limit: pageEntries };
      const { kvs, more, header } = await this.#range({ key: from, rangeEnd, ...read }, store);
      store ??= this.#channel.sameStore.signal;
      revision ||= header?.revision ?? 0;
      for (const kv of kvs) yield toEntry(this.#codec, kv);
      const last = kvs.at(-1);
      if (!more || last === undefined) return;
      from = `${last.key}\0`;
    }
  }

  /** The number of keys. */
  async count(keys: Keys, options: ReadOptions = {}): Promise<number> {
    const request = { countOnly: true, ...keysOf(keys), ...readFields(options) };
    return (await this.#range(request)).count;
  }

  async #range(request: Partial<RangeRequest>, store?: AbortSignal): Promise<RangeResponse> {
    const answer = this.#call('KV/Range', rangeRequest.encode(request), true, store);
    return rangeResponse.decode(await answer);
  }

  /**
   * Stores a value. Returns the revision that this has made.
   *
   * @param lease the key ends with it
   */
  async put(key: string, value: Value, lease?: Lease): Promise<number> {
    const stored = toStored(this.#codec, value);
    const request = { key: toByteString(key), value: stored, lease: lease?.id ?? 0n };
    const answer = await this.#call('KV/Put', putRequest.encode(request), false);
    return putResponse.decode(answer).header?.revision ?? 0;
  }

  /** Deletes keys. Returns how many there were. */
  async delete(keys: Keys): Promise<number> {
    const request = deleteRangeRequest.encode(keysOf(keys));
    const answer = await this.#call('KV/DeleteRange', request, false);
    return deleteRangeResponse.decode(answer).deleted;
  }

  /**
   * Reads, decides and writes as if nobody else did anything meanwhile. If somebody has changed a key
   * that `work` has read, `work` is called again, so it should change nothing else.
   */
  transaction<Result>(
    work: (transaction: Transaction<Value>) => Promise<Result> | Result,
  ): Promise<Result> {
    return transact(this.#channel, this.#codec, work);
  }

  /**
   * A transaction in one request: if all conditions hold, it does what `do` says, and otherwise what
   * `else` says. The results have the types of the operations.
   *
   * ```ts
   * const taken = await store.commit({
   *   if: [{ key: 'seat/7', exists: false }],
   *   do: [{ put: 'seat/7', value: 'anna' }],
   *   else: [{ get: 'seat/7' }],
   * });
   * if (!taken.succeeded) console.log('taken by', taken.results[0]?.value);
   * ```
   *
   * @throws TypeError when a condition names nothing but its key
   */
  async commit<
    const Do extends readonly Operation<Value>[] = readonly [],
    const Else extends readonly Operation<Value>[] = readonly [],
  >(commit: Commit<Value, Do, Else>): Promise<CommitResult<Value, Do, Else>> {
    const request = encodeCommit(this.#codec, commit);
    const answer = await this.#call('KV/Txn', request, isRead(commit));
    return decodeCommit(this.#codec, commit, answer);
  }

  /**
   * The changes of some keys, from now on or from a revision on.
   *
   * @param options.signal ends the watch
   */
  watch(
    keys: Keys,
    options: { readonly from?: number; readonly signal?: AbortSignal } = {},
  ): Watch<Value> {
    const toValue = (kv: KeyValue | undefined): Value | undefined =>
      kv && fromStored(this.#codec, kv);
    return new Watch<Value>(
      this.#watching,
      keysOf(keys),
      options.from ?? 0,
      ({ type, kv, prevKv }) => ({
        kind: type === eventTypes.delete ? 'delete' : 'put',
        key: fromByteString(kv?.key ?? ''),
        value: type === eventTypes.delete ? undefined : toValue(kv),
        before: toValue(prevKv),
        revision: kv?.modRevision ?? 0,
      }),
      options.signal,
    );
  }

  /**
   * All values of some keys, now and again after each change, as one map that is always up to date. It
   * changes only between two rounds of the loop. A slow loop skips states.
   *
   * ```ts
   * for await (const config of store.follow({ prefix: 'config/' })) apply(config);
   * ```
   *
   * @param options.signal ends the loop
   */
  follow(
    keys: Keys,
    options: { readonly signal?: AbortSignal } = {},
  ): AsyncGenerator<ReadonlyMap<string, Value>, void> {
    return follow(
      () => this.watch(keys, options),
      (revision) => this.range(keys, { revision }),
      options.signal,
    );
  }

  /** Grants a lease, which renews itself until it is released. */
  lease(ttlSeconds: number): Promise<Lease> {
    return grantLease(this.#channel, ttlSeconds);
  }

  /**
   * Waits until this client holds a lock. Release the lease that is returned to give it back. Its
   * `signal` is aborted if the lock is lost.
   */
  lock(name: string, options: HoldOptions = {}): Promise<Hold> {
    return this.#hold(name, new Uint8Array(0), options);
  }

  /**
   * Waits until this client leads those who campaign for a name. Release the lease that is returned to
   * resign.
   *
   * @param value what others see of the leader
   */
  campaign(name: string, value: Value, options: HoldOptions = {}): Promise<Hold> {
    return this.#hold(name, this.#codec.encode(value), options);
  }

  /** The value of who leads; undefined if nobody does. */
  async leader(name: string): Promise<Value | undefined> {
    const range = { ...keysOf({ prefix: `${name}/` }), limit: 1 };
    const byCreation = { sortOrder: 1, sortTarget: 2 };
    const [kv] = (await this.#range({ ...range, ...byCreation })).kvs;
    return kv && fromStored(this.#codec, kv);
  }

  /**
   * When the signal is aborted, what was asked for is given back first. But if no server answers, this
   * goes on in the background.
   */
  async #hold(name: string, value: Uint8Array, options: HoldOptions): Promise<Hold> {
    checkOptionsOf('a lock', options, { ttlSeconds: 'number', signal: 'object' });
    const { signal } = options;
    signal?.throwIfAborted();
    const taking = this.#take(name, value, options);
    if (signal === undefined) return taking;
    return new Promise((resolve, reject) => {
      let cancel = (): void => {};
      const forget = onAbort(signal, () => {
        cancel = after(givingBackMs, () => reject(signal.reason));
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

  async #take(
    name: string,
    value: Uint8Array,
    { ttlSeconds = 15, signal }: HoldOptions,
  ): Promise<Hold> {
    const hold = await grantHold(this.#channel, ttlSeconds, name);
    try {
      await waitForTurn({
        channel: this.#channel,
        watching: this.#watching,
        name,
        value,
        hold,
        signal: signal === undefined ? hold.signal : AbortSignal.any([hold.signal, signal]),
      });
      return hold;
    } catch (error) {
      await hold.release();
      throw error;
    }
  }

  #call(
    method: string,
    request: Uint8Array,
    isRepeatable: boolean,
    store?: AbortSignal,
  ): Promise<Buffer> {
    return this.#channel.call(`/etcdserverpb.${method}`, request, { isRepeatable, store });
  }

  /** Closes the connection. Watches end, and leases are no longer renewed. */
  close(): void {
    this.#watching.close();
    this.#channel.close();
  }
}

const readFields = ({ revision = 0, mayBeOld = false }: ReadOptions) => ({
  revision,
  serializable: mayBeOld,
});

/**
 * The current entries of some keys, again after each change.
 *
 * @param read reads all entries as of a revision
 */
async function* follow<Value>(
  startWatch: () => Watch<Value>,
  read: (revision: number) => AsyncIterable<Entry<Value>>,
  signal: AbortSignal | undefined,
): AsyncGenerator<ReadonlyMap<string, Value>, void> {
  while (!signal?.aborted) {
    const watch = startWatch();
    try {
      const entries = new Map<string, Value>();
      const firstRevision = await watch.ready;
      for await (const { key, value } of read(firstRevision - 1)) entries.set(key, value);
      yield entries;
      for await (const { kind, key, value } of watch) {
        if (kind === 'delete') entries.delete(key);
        else entries.set(key, value as Value);
        if (watch.unread === 0) yield entries;
      }
    } catch (error) {
      // If changes were compacted before they came, or the store was restored, the entries are read again.
      if (!isCompacted(error) && !signal?.aborted) throw error;
    } finally {
      await watch.return();
    }
  }
}
