/** One attempt at an optimistic transaction: its read set and its buffered writes. */

import {
  compare,
  deleteRangeRequest,
  type KeyValue,
  type PutRequest,
  type RangeRequest,
  type RangeResponse,
  rangeRequest,
  rangeResponse,
  requestOp,
  txnResponse,
} from '../api/kv.ts';
import type { CallOptions } from './call.ts';
import type { Channel } from './channel.ts';
import type { Codec } from './codecs.ts';
import { compareTargets, putOperation, results } from './commit.ts';
import { fromStored } from './entries.ts';
import { guardedTxn } from './guards.ts';
import { isWithin, type Span } from './keys.ts';
import type { Lifetime } from './lease.ts';
import { pagesOf } from './range.ts';
import type { TrackedRead } from './tracked-read.ts';
import type { PlannedOperation, TtlLeases } from './ttl-leases.ts';

/** One attempt to run an optimistic transaction. Keys are byte strings (one character per byte). */
export class TransactionAttempt<Value> {
  readonly #channel: Channel;
  readonly #codec: Codec<Value>;
  readonly #timeoutMs: number | undefined;
  /** The store revision at which this transaction attempt reads; 0 until the first read has completed. */
  revision = 0;
  /** Whether the transaction's callback has finished. Writes made after that point would never be committed. */
  isOver = false;
  /** The promises that `get` has returned to the program. */
  readonly reads: TrackedRead<unknown>[] = [];
  /** The number of read requests in flight. */
  #readsInFlight = 0;
  #storeSignal: AbortSignal | undefined;
  /** The first read, which determines the revision. Concurrent reads wait for it. */
  #firstRead: Promise<void> | null = null;
  /** The `modRevision` of each key that was read. */
  readonly #readSet = new Map<string, number>();
  readonly #values = new Map<string, Value | undefined>();
  /** The parts of ranges that were read. */
  readonly #scanned = new Set<Span>();
  /** The transaction's buffered puts. The commit applies them after the buffered deletions. */
  readonly #puts = new Map<string, PlannedOperation>();
  readonly #deletedKeys = new Set<string>();
  readonly #deletedRanges: Span[] = [];

  constructor(channel: Channel, codec: Codec<Value>, timeoutMs: number | undefined) {
    this.#channel = channel;
    this.#codec = codec;
    this.#timeoutMs = timeoutMs;
  }

  async get(key: string): Promise<Value | undefined> {
    const put = this.#puts.get(key);
    if (put !== undefined) return this.#valueOf(put);
    if (this.#isDeleted(key)) return undefined;
    if (this.#values.has(key)) return this.#values.get(key);
    return this.#recordRead(key, (await this.#read({ key })).kvs[0]);
  }

  /**
   * Iterates over a key range, including the puts that this transaction buffered before the scan began. Only the part
   * of the range that the caller consumes is checked for conflicts at commit.
   */
  async *range(
    span: Span,
    expected: number,
  ): AsyncGenerator<readonly [key: string, value: Value], void> {
    const bufferedKeys = [...this.#puts.keys()]
      .filter((key) => isWithin(key, span))
      .sort()
      .reverse();
    const scanned = { ...span };
    const pages = pagesOf(span, expected, this.#channel.timeoutMs, (page) => this.#read(page));
    for await (const [key, kv] of mergeKeys(pages, bufferedKeys)) {
      const put = this.#puts.get(key);
      if (put === undefined && this.#isDeleted(key)) continue;
      scanned.rangeEnd = `${key}\0`;
      this.#scanned.add(scanned);
      yield [key, put === undefined ? (this.#recordRead(key, kv) as Value) : this.#valueOf(put)];
    }
    scanned.rangeEnd = span.rangeEnd;
    this.#scanned.add(scanned);
  }

  put(key: string, value: Value, lifetime: Lifetime): void {
    // Encode now, because the caller may change the value before the commit.
    this.#puts.set(key, putOperation(this.#codec, key, value, lifetime));
    this.#deletedKeys.delete(key);
  }

  delete(span: Span): void {
    if (span.rangeEnd === '') {
      this.#puts.delete(span.key);
      this.#deletedKeys.add(span.key);
    } else {
      for (const key of this.#puts.keys()) if (isWithin(key, span)) this.#puts.delete(key);
      this.#deletedRanges.push(span);
    }
  }

  get hasOpenRead(): boolean {
    return this.#readsInFlight > 0 || this.reads.some(({ isTaken }) => !isTaken);
  }

  /** Commits the writes if the read set is unchanged. Returns false on a conflict. */
  async commit(expiry: TtlLeases): Promise<boolean> {
    const deletions = [
      ...[...this.#deletedKeys].map((key) => ({ key, rangeEnd: '' })),
      ...this.#deletedRanges.flatMap((span) => splitAround(span, [...this.#puts.keys()])),
    ];
    const writes = [
      ...deletions.map((span) =>
        requestOp.create({ requestDeleteRange: deleteRangeRequest.create(span) }),
      ),
      ...this.#puts.values(),
    ];
    if (writes.length === 0) return true;
    const target = compareTargets.modRevision;
    const unchanged = [
      // A range comparison detects new and changed keys. Detecting a deletion needs a comparison on the key itself.
      ...[...this.#scanned].map((span) =>
        compare.create({ target, result: results.less, modRevision: this.revision + 1, ...span }),
      ),
      ...[...this.#readSet].map(([key, modRevision]) =>
        compare.create({ key, target, modRevision }),
      ),
    ];
    const response = await expiry.send(guardedTxn(unchanged, writes), this.#options(false));
    return txnResponse.decode(response).succeeded;
  }

  #valueOf({ requestPut }: PlannedOperation): Value {
    return fromStored(this.#codec, requestPut as PutRequest);
  }

  #isDeleted(key: string): boolean {
    return this.#deletedKeys.has(key) || this.#deletedRanges.some((span) => isWithin(key, span));
  }

  #recordRead(key: string, kv: KeyValue | undefined): Value | undefined {
    this.#readSet.set(key, kv?.modRevision ?? 0);
    if (!this.#values.has(key)) this.#values.set(key, kv && fromStored(this.#codec, kv));
    return this.#values.get(key);
  }

  async #read(request: Partial<RangeRequest>): Promise<RangeResponse> {
    while (this.#firstRead !== null) await this.#firstRead;
    const pending = this.#sendRead(request);
    const endFirst = (): void => {
      this.#firstRead = null;
    };
    if (this.revision === 0) this.#firstRead = pending.then(endFirst, endFirst);
    return pending;
  }

  async #sendRead(request: Partial<RangeRequest>): Promise<RangeResponse> {
    const encoded = rangeRequest.encode({ revision: this.revision, ...request });
    this.#readsInFlight++;
    const responseBytes = this.#channel.call(
      '/etcdserverpb.KV/Range',
      encoded,
      this.#options(true),
    );
    const response = rangeResponse.decode(await responseBytes.finally(() => this.#readsInFlight--));
    this.revision ||= response.header?.revision ?? 0;
    this.#storeSignal ??= this.#channel.sameStore.signal;
    return response;
  }

  #options(isRepeatable: boolean): CallOptions {
    return { isRepeatable, timeoutMs: this.#timeoutMs, store: this.#storeSignal };
  }
}

/**
 * Merges stored keys with other keys in ascending order, without duplicates.
 *
 * @param others sorted in descending order; the array is consumed
 */
async function* mergeKeys(
  pages: AsyncIterable<readonly KeyValue[]>,
  others: string[],
): AsyncGenerator<readonly [key: string, stored?: KeyValue], void> {
  for await (const page of pages) {
    for (const kv of page) {
      for (let key = others.at(-1); key !== undefined && key <= kv.key; key = others.at(-1)) {
        others.pop();
        if (key !== kv.key) yield [key];
      }
      yield [kv.key, kv];
    }
  }
  for (const key of others.reverse()) yield [key];
}

/** Splits a range into subranges that exclude `keys`, because one etcd request may not both delete and put a key. */
function splitAround(span: Span, keys: readonly string[]): Span[] {
  const inside = keys.filter((key) => isWithin(key, span)).sort();
  const starts = [span.key, ...inside.map((key) => `${key}\0`)];
  const parts = starts.map((key, at) => ({ key, rangeEnd: inside[at] ?? span.rangeEnd }));
  return parts.filter((part) => isWithin(part.key, part));
}
