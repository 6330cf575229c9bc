/** The client of a store. */

// biome-ignore-all lint/complexity/noArguments: it shows extra arguments, which the types do not allow

import { messageOf } from '../../common/message-of.ts';
import { onAbort } from '../../common/on-abort.ts';
import { after } from '../../rpc/timers.ts';
import {
  compactionRequest,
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
import {
  booleanOf,
  type Fields,
  type Form,
  integerOf,
  keyOf,
  lastArgument,
  notA,
  onlyAsync,
  optionsAt,
  signalOf,
} from './arguments.ts';
import type { Channel } from './channel.ts';
import { type Codec, checkCodec, fromByteString } from './codecs.ts';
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
import { forms } from './forms.ts';
import { type Keys, keysOf, type Span, spanBelow } from './keys.ts';
import { grantHold, grantLease, type Hold, type Lease, leaseIdOf, secondsOf } from './lease.ts';
import { addMember, type Health, healthOf, type Member, removeMember } from './members.ts';
import { waitForOwnership } from './ownership.ts';
import { limitOf, pagesOf, type Range, withRevision } from './range.ts';
import { type Transaction, transact } from './transaction.ts';
import { Watching } from './watching.ts';

/** How to read. */
export interface ReadOptions {
  /** An earlier state. Default: the newest. */
  readonly revision?: number;
  /** Whether an old state is good enough. It comes sooner, and also from a server without a leader. */
  readonly mayBeOld?: boolean;
  /** Stops the wait. The call then throws its reason. */
  readonly signal?: AbortSignal;
}

/** How to read a range. */
export interface RangeOptions extends ReadOptions {
  /** The most entries. Default: all. */
  readonly limit?: number;
}

/** How to hold a lock or to lead. */
export interface HoldOptions {
  /** How long it lasts when this client is gone, in seconds. Default: 15. */
  readonly ttlSeconds?: number;
  /** Stops the wait. */
  readonly signal?: AbortSignal;
}

/** How long to wait until a lock that is not wanted any more is given back, in milliseconds. */
const givingBackMs = 1000;

/** A client of a store, or of etcd. Each method throws a TypeError for an argument that it cannot use. */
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
    lastArgument(forms.withCodec, arguments, 0);
    checkCodec(forms.withCodec, codec);
    return new StoreClient(this.#channel, codec, this.#watching);
  }

  /** The value of a key; undefined if there is none. */
  get(key: string, options?: ReadOptions): Promise<Value | undefined>;
  async get(key: string): Promise<Value | undefined> {
    const span = { key: keyOf(forms.get, key) };
    const [kv] = (await this.#read(span, readingOf(forms.get, arguments))).kvs;
    return kv && fromStored(this.#codec, kv);
  }

  /** A key with its revisions; undefined if there is none. */
  entry(key: string, options?: ReadOptions): Promise<Entry<Value> | undefined>;
  async entry(key: string): Promise<Entry<Value> | undefined> {
    const span = { key: keyOf(forms.entry, key) };
    const [kv] = (await this.#read(span, readingOf(forms.entry, arguments))).kvs;
    return kv && toEntry(this.#codec, kv);
  }

  /** The entries of some keys, in the order of the keys. They are of one revision, which the range tells. */
  range(keys: Keys, options?: RangeOptions): Range<Value>;
  range(keys: Keys): Range<Value> {
    return this.#range(keysOf(forms.range, keys), readingOf(forms.range, arguments));
  }

  #range(span: Span, reading: Reading): Range<Value> {
    const codec = this.#codec;
    let revision = reading.revision;
    let store: AbortSignal | undefined;
    const pages = pagesOf(span, reading.limit, this.#channel.timeoutMs, async (page) => {
      const response = await this.#read(page, { ...reading, revision }, store);
      store ??= this.#channel.sameStore.signal;
      revision ||= response.header?.revision ?? 0;
      return response;
    });
    async function* entries(): AsyncGenerator<Entry<Value>, void> {
      let left = reading.limit;
      for await (const page of pages) {
        for (const kv of page) {
          reading.signal?.throwIfAborted();
          yield toEntry(codec, kv);
          if (--left === 0) return;
        }
      }
    }
    return onlyAsync(
      forms.range,
      withRevision(entries(), () => revision),
    );
  }

  /** The number of keys. */
  count(keys: Keys, options?: ReadOptions): Promise<number>;
  async count(keys: Keys): Promise<number> {
    const request = { countOnly: true, ...keysOf(forms.count, keys) };
    return (await this.#read(request, readingOf(forms.count, arguments))).count;
  }

  async #read(
    request: Partial<RangeRequest>,
    { revision, serializable, signal }: Reading,
    store?: AbortSignal,
  ): Promise<RangeResponse> {
    signal?.throwIfAborted();
    const encoded = rangeRequest.encode({ revision, serializable, ...request });
    const answer = this.#call('KV/Range', encoded, true, store);
    return rangeResponse.decode(await (signal ? unlessAborted(answer, signal) : answer));
  }

  /**
   * Stores a value. Returns the revision that this has made.
   *
   * @param lease the key ends with it
   */
  async put(key: string, value: Value, lease?: Lease): Promise<number> {
    lastArgument(forms.put, arguments, 2);
    const name = keyOf(forms.put, key);
    const stored = toStored(this.#codec, name, value);
    const request = { key: name, value: stored, lease: leaseIdOf(forms.put, lease) };
    const answer = await this.#call('KV/Put', putRequest.encode(request), false);
    return putResponse.decode(answer).header?.revision ?? 0;
  }

  /** Deletes keys. Returns how many there were. */
  async delete(keys: Keys): Promise<number> {
    lastArgument(forms.delete, arguments, 0);
    const request = deleteRangeRequest.encode(keysOf(forms.delete, keys));
    const answer = await this.#call('KV/DeleteRange', request, false);
    return deleteRangeResponse.decode(answer).deleted;
  }

  /**
   * Discards the history before a revision, to free its space. Reads and watches of earlier revisions fail afterwards.
   * It does nothing if that history is discarded already.
   */
  async compact(revision: number): Promise<void> {
    lastArgument(forms.compact, arguments, 0);
    const request = { revision: integerOf(forms.compact, 'the revision', revision, 1) };
    const options = { isRepeatable: true, isChange: true };
    try {
      await this.#channel.call(
        '/etcdserverpb.KV/Compact',
        compactionRequest.encode(request),
        options,
      );
    } catch (error) {
      if (!/has been compacted/.test(messageOf(error))) throw error;
    }
  }

  /**
   * Reads, decides and writes as if nobody else did anything meanwhile. If somebody has changed a key
   * that `work` has read, `work` is called again, so it should change nothing else.
   *
   * @throws TypeError when `work` is no function
   */
  async transaction<Result>(
    work: (transaction: Transaction<Value>) => Promise<Result> | Result,
  ): Promise<Result> {
    lastArgument(forms.transaction, arguments, 0);
    if (typeof work !== 'function')
      throw notA(forms.transaction, 'the argument', 'a function', work);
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
   */
  async commit<
    const Do extends readonly Operation<Value>[] = readonly [],
    const Else extends readonly Operation<Value>[] = readonly [],
  >(commit: Commit<Value, Do, Else>): Promise<CommitResult<Value, Do, Else>> {
    lastArgument(forms.commit, arguments, 0);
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
    options?: { readonly from?: number; readonly signal?: AbortSignal },
  ): Watch<Value>;
  watch(keys: Keys): Watch<Value> {
    const form = forms.watch;
    const options = optionsAt(form, arguments, 1);
    const from = integerOf(form, 'from', options['from'] ?? 0, 0);
    return onlyAsync(form, this.#watch(keysOf(form, keys), from, signalOf(form, options)));
  }

  #watch(span: Span, from: number, signal: AbortSignal | undefined): Watch<Value> {
    const toValue = (kv: KeyValue | undefined): Value | undefined =>
      kv && fromStored(this.#codec, kv);
    return new Watch<Value>(
      this.#watching,
      span,
      from,
      ({ type, kv, prevKv }) => ({
        kind: type === eventTypes.delete ? 'delete' : 'put',
        key: fromByteString(kv?.key ?? ''),
        value: type === eventTypes.delete ? undefined : toValue(kv),
        before: toValue(prevKv),
        revision: kv?.modRevision ?? 0,
      }),
      signal,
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
    options?: { readonly signal?: AbortSignal },
  ): AsyncGenerator<ReadonlyMap<string, Value>, void>;
  follow(keys: Keys): AsyncGenerator<ReadonlyMap<string, Value>, void> {
    const span = keysOf(forms.follow, keys);
    const signal = signalOf(forms.follow, optionsAt(forms.follow, arguments, 1));
    const states = follow(
      () => this.#watch(span, 0, signal),
      (revision) => this.#range(span, { ...newest, revision, signal }),
      signal,
    );
    return onlyAsync(forms.follow, states);
  }

  /** Grants a lease, which renews itself until it is released. */
  async lease(ttlSeconds: number): Promise<Lease> {
    lastArgument(forms.lease, arguments, 0);
    return grantLease(this.#channel, secondsOf(forms.lease, ttlSeconds));
  }

  /**
   * Waits until this client holds a lock. Release the lease that is returned to give it back. Its
   * `signal` is aborted if the lock is lost.
   */
  lock(name: string, options?: HoldOptions): Promise<Hold>;
  async lock(name: string): Promise<Hold> {
    const form = forms.lock;
    const options = holdingOf(form, optionsAt(form, arguments, 1));
    return this.#hold(fromByteString(nameOf(form, name)), new Uint8Array(0), options);
  }

  /**
   * Waits until this client wins the election of this name. To resign, release the lease that is
   * returned.
   *
   * @param value what others see of the leader
   */
  campaign(name: string, value: Value, options?: HoldOptions): Promise<Hold>;
  async campaign(name: string, value: Value): Promise<Hold> {
    const form = forms.campaign;
    const key = nameOf(form, name);
    const stored = Buffer.from(toStored(this.#codec, key, value), 'latin1');
    return this.#hold(fromByteString(key), stored, holdingOf(form, optionsAt(form, arguments, 2)));
  }

  /** The leader's value; undefined if there is no leader. */
  leader(name: string, options?: ReadOptions): Promise<Value | undefined>;
  async leader(name: string): Promise<Value | undefined> {
    const span = spanBelow(`${nameOf(forms.leader, name)}/`);
    const oldest = { limit: 1, sortOrder: 1, sortTarget: 2, ...span };
    const [kv] = (await this.#read(oldest, readingOf(forms.leader, arguments))).kvs;
    return kv && fromStored(this.#codec, kv);
  }

  /**
   * When the signal is aborted, what was asked for is given back first. But if no server answers, this
   * goes on in the background.
   */
  async #hold(name: string, value: Uint8Array, options: Holding): Promise<Hold> {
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

  async #take(name: string, value: Uint8Array, { ttlSeconds, signal }: Holding): Promise<Hold> {
    const hold = await grantHold(this.#channel, ttlSeconds, name);
    try {
      const fencingToken = await waitForOwnership({
        channel: this.#channel,
        watching: this.#watching,
        name,
        value,
        hold,
        signal: signal === undefined ? hold.signal : AbortSignal.any([hold.signal, signal]),
      });
      return Object.assign(hold, { fencingToken });
    } catch (error) {
      await hold.release();
      // Closing also ends the lease, which is not the cause.
      if (error === hold.signal.reason) this.#channel.closed.throwIfAborted();
      throw error;
    }
  }

  /**
   * Whether the store has a majority now, who leads, and who the members are. A fault does not make it throw.
   *
   * @param options.timeoutMs how long a majority has to answer. Default: 800
   */
  health(options?: { readonly timeoutMs?: number }): Promise<Health>;
  health(): Promise<Health> {
    return healthOf(this.#channel, arguments);
  }

  /**
   * Adds a member. Start it afterwards, with an empty directory.
   *
   * @param address where it will listen to the other members, such as `10.0.0.4:2380`
   */
  async addMember(address: string): Promise<Member> {
    lastArgument(forms.addMember, arguments, 0);
    return addMember(this.#channel, address);
  }

  /** Removes a member for good. If it runs, it ends. */
  async removeMember(nameOrId: string): Promise<void> {
    lastArgument(forms.removeMember, arguments, 0);
    return removeMember(this.#channel, nameOrId);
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

  /** Closes the client at the end of its block, with `using`. */
  [Symbol.dispose](): void {
    this.close();
  }

  /** Closes the client at the end of its block, with `await using`. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
  }
}

/** `RangeOptions`, checked and with their defaults. */
interface Reading {
  readonly revision: number;
  readonly serializable: boolean;
  readonly limit: number;
  readonly signal: AbortSignal | undefined;
}

const newest: Reading = {
  revision: 0,
  serializable: false,
  limit: Number.POSITIVE_INFINITY,
  signal: undefined,
};

/** @param given the arguments of a read */
function readingOf(form: Form, given: ArrayLike<unknown>): Reading {
  if (given.length === 1) return newest;
  const options = optionsAt(form, given, 1);
  return {
    revision: integerOf(form, 'revision', options['revision'] ?? 0, 0),
    serializable: booleanOf(form, 'mayBeOld', options['mayBeOld'] ?? false),
    limit: form === forms.range ? limitOf(form, options) : newest.limit,
    signal: signalOf(form, options),
  };
}

/** `HoldOptions`, checked and with their defaults. */
interface Holding {
  readonly ttlSeconds: number;
  readonly signal: AbortSignal | undefined;
}

const holdingOf = (form: Form, options: Fields): Holding => ({
  ttlSeconds: secondsOf(form, options['ttlSeconds'] ?? 15),
  signal: signalOf(form, options),
});

/** The name of a lock or an election as a byte string. It may be a number, such as that of an order. */
const nameOf = (form: Form, name: unknown): string =>
  keyOf(form, Number.isFinite(name) || typeof name === 'bigint' ? `${name}` : name, 'the name');

function unlessAborted<Result>(promise: Promise<Result>, signal: AbortSignal): Promise<Result> {
  return new Promise((resolve, reject) => {
    const forget = onAbort(signal, () => reject(signal.reason));
    void promise.then(resolve, reject).finally(forget);
  });
}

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
