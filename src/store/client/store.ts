/** The client's public methods. They validate their arguments, and delegate to the other modules in this folder. */

// biome-ignore-all lint/complexity/noArguments: detects extra arguments, which the types do not allow

import { isApiError } from '../api/errors.ts';
import {
  compactionRequest,
  compare,
  deleteRangeRequest,
  deleteRangeResponse,
  putRequest,
  putResponse,
  txnResponse,
} from '../api/kv.ts';
import {
  acquire,
  type HoldOptions,
  lockNameOf,
  type OwnershipStrategy,
  type ResolvedHoldOptions,
  resolveHoldOptions,
} from './acquire.ts';
import {
  booleanOf,
  integerOf,
  keyOf,
  lastArgument,
  onlyAsync,
  optionsAt,
  signalOf,
  wrongTypeError,
} from './arguments.ts';
import { fromByteString } from './byte-strings.ts';
import type { CallOptions } from './call.ts';
import type { Channel } from './channel.ts';
import { type Codec, checkCodec } from './codecs.ts';
import {
  type Commit,
  type CommitResult,
  compareTargets,
  decodeCommit,
  isReadOnly,
  type Operation,
  planOf,
  putOperation,
} from './commit.ts';
import { Counters } from './counters.ts';
import { defaultErrorHandler, type LeadingOptions, whileLeading } from './election-loop.ts';
import { type Entry, fromStored, toEntry, toStored } from './entries.ts';
import { StoreError } from './errors.ts';
import { toEvent, Watch } from './events.ts';
import { follow } from './follow.ts';
import { type Keys, keysOf, prefixSpan, type Span } from './keys.ts';
import {
  grantLease,
  type Hold,
  type Lease,
  lifetimeOf,
  type PutOptions,
  putOptionsOf,
  secondsOf,
} from './lease.ts';
import {
  addMember,
  type Health,
  healthOf,
  type Member,
  removeMember,
  updateMember,
} from './members.ts';
import { LockHeldError, tryOwnership, waitForOwnership } from './ownership.ts';
import { type Range, readRange } from './range.ts';
import {
  defaultReadOptions,
  type RangeOptions,
  type ReadOptions,
  read,
  resolveReadOptions,
} from './read-options.ts';
import { signatures } from './signatures.ts';
import { claimTick, tickOf } from './ticks.ts';
import { type Transaction, transact } from './transaction.ts';
import { TtlLeases, ttlOf } from './ttl-leases.ts';
import { WatchMultiplexer } from './watch-multiplexer.ts';

/** A client for a raftwright store or for etcd. All methods throw a TypeError for invalid arguments. */
export class StoreClient<Value> {
  readonly #channel: Channel;
  readonly #multiplexer: WatchMultiplexer;
  readonly #codec: Codec<Value>;
  readonly #expiry: TtlLeases;
  readonly #counters: Counters;

  /** @internal */
  constructor(
    channel: Channel,
    codec: Codec<Value>,
    watching: WatchMultiplexer = new WatchMultiplexer(channel),
    expiry: TtlLeases = new TtlLeases(channel),
    counters: Counters = new Counters(channel, expiry),
  ) {
    this.#channel = channel;
    this.#multiplexer = watching;
    this.#codec = codec;
    this.#expiry = expiry;
    this.#counters = counters;
  }

  /** Returns a client with another codec that shares this client's connections. Closing either closes both. */
  withCodec<Other>(codec: Codec<Other>): StoreClient<Other> {
    lastArgument(signatures.withCodec, arguments, 0);
    checkCodec(signatures.withCodec, codec);
    return new StoreClient(this.#channel, codec, this.#multiplexer, this.#expiry, this.#counters);
  }

  /** The value of a key; undefined if there is none. */
  get(key: string, options?: ReadOptions): Promise<Value | undefined>;
  async get(key: string): Promise<Value | undefined> {
    const span = { key: keyOf(signatures.get, key) };
    const [kv] = (await read(this.#channel, span, resolveReadOptions(signatures.get, arguments)))
      .kvs;
    return kv && fromStored(this.#codec, kv);
  }

  /** Returns a key's value together with its version and revisions, or undefined if the key does not exist. */
  entry(key: string, options?: ReadOptions): Promise<Entry<Value> | undefined>;
  async entry(key: string): Promise<Entry<Value> | undefined> {
    const span = { key: keyOf(signatures.entry, key) };
    const [kv] = (await read(this.#channel, span, resolveReadOptions(signatures.entry, arguments)))
      .kvs;
    return kv && toEntry(this.#codec, kv);
  }

  /** Iterates over entries in key order. All are read at the same revision, available as `range.revision`. */
  range(keys: Keys, options?: RangeOptions): Range<Value>;
  range(keys: Keys): Range<Value> {
    return readRange(
      this.#channel,
      this.#codec,
      keysOf(signatures.range, keys),
      resolveReadOptions(signatures.range, arguments),
    );
  }

  /** Returns the number of existing keys that match `keys`. */
  count(keys: Keys, options?: ReadOptions): Promise<number>;
  async count(keys: Keys): Promise<number> {
    const request = { countOnly: true, ...keysOf(signatures.count, keys) };
    return (await read(this.#channel, request, resolveReadOptions(signatures.count, arguments)))
      .count;
  }

  /** Stores a value only if the key does not exist. Returns whether it was stored. */
  put(
    key: string,
    value: Value,
    options: PutOptions & { readonly ifAbsent: true },
  ): Promise<boolean>;
  /**
   * Stores a value. Returns the revision of the write.
   *
   * @param options the key's TTL or lease
   */
  put(key: string, value: Value, options?: PutOptions | Lease): Promise<number>;
  async put(key: string, value: Value): Promise<number | boolean> {
    const signature = signatures.put;
    const options = putOptionsOf(signature, lastArgument(signature, arguments, 2));
    const name = keyOf(signature, key);
    const ifAbsent = booleanOf(signature, 'ifAbsent', options['ifAbsent'] ?? false);
    const lifetime = lifetimeOf(signature, options);
    if (!ifAbsent && lifetime.ttlSeconds === undefined) {
      const request = {
        key: name,
        value: toStored(this.#codec, name, value),
        lease: lifetime.lease,
      };
      const response = await this.#write('Put', putRequest.encode(request));
      return putResponse.decode(response).header?.revision ?? 0;
    }
    const plan = {
      compare: ifAbsent
        ? [compare.create({ key: name, target: compareTargets.version, version: 0 })]
        : [],
      success: [putOperation(this.#codec, name, value, lifetime)],
    };
    const { succeeded, header } = txnResponse.decode(
      await this.#expiry.send(plan, { isRepeatable: false }),
    );
    return ifAbsent ? succeeded : (header?.revision ?? 0);
  }

  /**
   * Adds an integer to a counter, and returns the new value. A missing key counts as 0. The value is stored in decimal
   * digits, whatever the codec.
   *
   * @param by default: 1
   * @param options.ttlSeconds the counter expires after this time, unless it already has a TTL or lease
   * @throws TypeError when `by` is not an integer
   */
  increment(key: string, by?: number, options?: { readonly ttlSeconds?: number }): Promise<number>;
  async increment(key: string, by = 1): Promise<number> {
    const signature = signatures.increment;
    if (!Number.isSafeInteger(by)) throw wrongTypeError(signature, 'by', 'an integer', by);
    return this.#counters.add(
      keyOf(signature, key),
      by,
      ttlOf(signature, optionsAt(signature, arguments, 2)),
    );
  }

  /** Deletes keys. Returns the number of deleted keys. */
  async delete(keys: Keys): Promise<number> {
    lastArgument(signatures.delete, arguments, 0);
    const request = deleteRangeRequest.encode(keysOf(signatures.delete, keys));
    return deleteRangeResponse.decode(await this.#write('DeleteRange', request)).deleted;
  }

  /**
   * Discards the history before a revision, to free its space. Reads and watches of earlier revisions fail afterwards.
   * It does nothing if that history has already been discarded.
   *
   * @throws StoreError when the store has not reached that revision
   */
  async compact(revision: number): Promise<void> {
    lastArgument(signatures.compact, arguments, 0);
    const request = { revision: integerOf(signatures.compact, 'the revision', revision, 1) };
    const options: CallOptions = { isRepeatable: true, isChange: true };
    try {
      await this.#channel.call(
        '/etcdserverpb.KV/Compact',
        compactionRequest.encode(request),
        options,
      );
    } catch (error) {
      if (!(error instanceof StoreError && isApiError(error, 'compacted'))) throw error;
    }
  }

  /**
   * Runs `work` as an optimistic, serializable transaction. If another client changes a key that `work` has read,
   * `work` is called again, so it should have no other side effects.
   *
   * @throws TypeError when `work` is not a function
   */
  async transaction<Result>(
    work: (transaction: Transaction<Value>) => Promise<Result> | Result,
  ): Promise<Result> {
    lastArgument(signatures.transaction, arguments, 0);
    if (typeof work !== 'function')
      throw wrongTypeError(signatures.transaction, 'the argument', 'a function', work);
    return transact(this.#channel, this.#expiry, this.#codec, work);
  }

  /**
   * Executes a transaction in one request (etcd's `Txn`): the operations in `do` if all conditions hold, otherwise
   * those in `else`. Each result is typed according to its operation.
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
    lastArgument(signatures.commit, arguments, 0);
    const plan = planOf(this.#codec, commit);
    const response = await this.#expiry.send(plan, { isRepeatable: isReadOnly(commit) });
    return decodeCommit(this.#codec, commit, response);
  }

  /**
   * Watches keys for changes, starting now or at the revision `from`.
   *
   * @param options.signal ends the watch
   */
  watch(
    keys: Keys,
    options?: { readonly from?: number; readonly signal?: AbortSignal },
  ): Watch<Value>;
  watch(keys: Keys): Watch<Value> {
    const signature = signatures.watch;
    const options = optionsAt(signature, arguments, 1);
    const from = integerOf(signature, 'from', options['from'] ?? 0, 0);
    return onlyAsync(
      signature,
      this.#watch(keysOf(signature, keys), from, signalOf(signature, options)),
    );
  }

  #watch(span: Span, from: number, signal: AbortSignal | undefined): Watch<Value> {
    return new Watch(this.#multiplexer, span, from, (event) => toEvent(this.#codec, event), signal);
  }

  /**
   * Mirrors keys into a map, and yields that map initially and after each change. The map changes only between
   * iterations. A slow loop skips intermediate states.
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
    const span = keysOf(signatures.follow, keys);
    const signal = signalOf(signatures.follow, optionsAt(signatures.follow, arguments, 1));
    const states = follow(
      () => this.#watch(span, 0, signal),
      (revision) =>
        readRange(this.#channel, this.#codec, span, { ...defaultReadOptions, revision, signal }),
      signal,
    );
    return onlyAsync(signatures.follow, states);
  }

  /** Grants a lease, which renews itself until it is released. */
  async lease(ttlSeconds: number): Promise<Lease> {
    lastArgument(signatures.lease, arguments, 0);
    return grantLease(this.#channel, secondsOf(signatures.lease, ttlSeconds));
  }

  /**
   * Waits until this client acquires a lock. Call `release` on the result to unlock. Its `signal` is aborted if the
   * lock is lost.
   */
  lock(name: string, options?: HoldOptions): Promise<Hold>;
  async lock(name: string): Promise<Hold> {
    const signature = signatures.lock;
    const options = resolveHoldOptions(signature, optionsAt(signature, arguments, 1));
    return this.#acquire(lockNameOf(signature, name), '', options);
  }

  /** Like `lock`, but returns null if another caller is holding the lock or is already waiting for it. */
  tryLock(name: string, options?: HoldOptions): Promise<Hold | null>;
  async tryLock(name: string): Promise<Hold | null> {
    const signature = signatures.tryLock;
    const options = resolveHoldOptions(signature, optionsAt(signature, arguments, 1));
    const key = lockNameOf(signature, name);
    // Read first, so that no write is needed if the lock is already held.
    const others = { countOnly: true, ...prefixSpan(`${key}/`) };
    if (
      (await read(this.#channel, others, { ...defaultReadOptions, signal: options.signal })).count >
      0
    )
      return null;
    return this.#acquire(key, '', options, tryOwnership).catch((error: unknown) => {
      if (error instanceof LockHeldError) return null;
      throw error;
    });
  }

  /**
   * Waits until this client wins the election of this name. To resign, release the lease that is
   * returned.
   *
   * @param value the value that `leader(name)` returns while this client leads
   */
  campaign(name: string, value: Value, options?: HoldOptions): Promise<Hold>;
  async campaign(name: string, value: Value): Promise<Hold> {
    const signature = signatures.campaign;
    const key = lockNameOf(signature, name);
    const options = resolveHoldOptions(signature, optionsAt(signature, arguments, 2));
    return this.#acquire(key, toStored(this.#codec, key, value), options);
  }

  /**
   * Calls `work` each time this client wins the election of this name. Resolves once `options.signal` or `close` has
   * stopped the campaign, and `work` has returned.
   *
   * @param work must end when its signal is aborted. If it returns earlier, this client keeps leading. If it throws,
   * this client resigns and campaigns again
   * @throws StoreError on a permanent error, such as a missing permission
   */
  whileLeading(
    name: string,
    work: (signal: AbortSignal, leadership: Hold) => unknown,
    options?: LeadingOptions<Value>,
  ): Promise<void>;
  async whileLeading(
    name: string,
    work: (signal: AbortSignal, leadership: Hold) => unknown,
  ): Promise<void> {
    const signature = signatures.whileLeading;
    const key = lockNameOf(signature, name);
    if (typeof work !== 'function') throw wrongTypeError(signature, 'work', 'a function', work);
    const options = optionsAt(signature, arguments, 2);
    const { ttlSeconds, signal } = resolveHoldOptions(signature, options);
    const value =
      options['value'] === undefined ? '' : toStored(this.#codec, key, options['value'] as Value);
    const onError = options['onError'] ?? defaultErrorHandler(name);
    if (typeof onError !== 'function')
      throw wrongTypeError(signature, 'onError', 'a function', onError);
    return whileLeading({
      campaign: (stopped) => this.#acquire(key, value, { ttlSeconds, signal: stopped }),
      work,
      onError: (error) => onError(error),
      stopSignals: [this.#channel.closed, ...(signal ? [signal] : [])],
    });
  }

  /**
   * Decides which replica of an application runs a scheduled job. For each scheduled time (tick), returns true to at
   * most one caller. Returns false if a later tick has already been claimed.
   *
   * @param tick the time for which the job is scheduled. It must be a whole second, and the same on every replica
   */
  shouldRun(name: string, tick: Date): Promise<boolean>;
  /** The overload that node-cron calls when this client is its `runCoordinator`. `key` is `JOB_NAME:SCHEDULED_TIME`. */
  shouldRun(key: string, ttlMs: number): Promise<boolean>;
  async shouldRun(name: string): Promise<boolean> {
    return claimTick(
      this.#channel,
      ...tickOf(name, lastArgument(signatures.shouldRun, arguments, 1)),
    );
  }

  /** Returns the value published by the current leader of the named election, or undefined if there is no leader. */
  leader(name: string, options?: ReadOptions): Promise<Value | undefined>;
  async leader(name: string): Promise<Value | undefined> {
    const span = prefixSpan(`${lockNameOf(signatures.leader, name)}/`);
    // Sort by create revision, in ascending order.
    const oldest = { limit: 1, sortOrder: 1, sortTarget: 2, ...span };
    const [kv] = (
      await read(this.#channel, oldest, resolveReadOptions(signatures.leader, arguments))
    ).kvs;
    return kv && fromStored(this.#codec, kv);
  }

  /** Acquires a lock or wins an election. `name` and `value` are byte strings. */
  #acquire(
    name: string,
    value: string,
    options: ResolvedHoldOptions,
    takeOwnership: OwnershipStrategy = waitForOwnership,
  ): Promise<Hold> {
    const request = { name: fromByteString(name), value: Buffer.from(value, 'latin1'), ...options };
    return acquire(
      { channel: this.#channel, multiplexer: this.#multiplexer, ...request },
      takeOwnership,
    );
  }

  /**
   * Reports whether the store has a quorum, and its leader and members. Does not throw if the store is unavailable.
   *
   * @param options.timeoutMs how long to wait for a majority to respond. Default: 800
   */
  health(options?: { readonly timeoutMs?: number }): Promise<Health>;
  health(): Promise<Health> {
    return healthOf(this.#channel, arguments);
  }

  /**
   * Adds a member. Start it afterwards, with an empty directory. The call can be repeated after a timeout.
   *
   * @param address the new member's peer address, such as `10.0.0.4:2380`
   */
  async addMember(address: string): Promise<Member> {
    lastArgument(signatures.addMember, arguments, 0);
    return addMember(this.#channel, address);
  }

  /** Removes a member permanently. If it is running, it stops. The call can be retried after a timeout. */
  async removeMember(nameOrId: string): Promise<void> {
    lastArgument(signatures.removeMember, arguments, 0);
    return removeMember(this.#channel, nameOrId);
  }

  /** Changes a member's peer address. Afterwards, restart the member at the new address. */
  async updateMember(nameOrId: string, address: string): Promise<Member> {
    lastArgument(signatures.updateMember, arguments, 1);
    return updateMember(this.#channel, nameOrId, address);
  }

  #write(method: string, request: Uint8Array): Promise<Buffer> {
    return this.#channel.call(`/etcdserverpb.KV/${method}`, request, { isRepeatable: false });
  }

  /** Closes the connection. Watches end, and leases are no longer renewed. */
  close(): void {
    this.#multiplexer.close();
    this.#channel.close();
  }

  /** Closes the client when a variable declared with `using` goes out of scope. */
  [Symbol.dispose](): void {
    this.close();
  }

  /** Closes the client when a variable declared with `await using` goes out of scope. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
  }
}
