/** A sorted map in a storage engine. Several maps share the engine, each under its own key prefix. */

import type {
  Loaded,
  Entries as Stored,
  Change as StoredChange,
  KeyRange as StoredRange,
  View as StoredView,
} from '../../../lsm/index.ts';
import type { EventLoop } from '../../../replica/event-loop.ts';
import {
  type Change,
  type Entries,
  everything,
  isOneKey,
  type KeyRange,
  type OrderedMap,
  restOf,
  type View,
} from '../../mvcc/ordered-map.ts';
import type { Version } from '../../mvcc/versions.ts';
import type { Thresholds } from '../../tuning/thresholds.ts';
import { pauses } from '../pauses.ts';
import { KeyCounts } from './key-counts.ts';
import { type RecordFormat, writeLatin1 } from './records.ts';

/** The engine, as its maps use it. */
export interface SharedEngine {
  readonly thresholds: Thresholds;
  readonly loop: EventLoop;
  /** The prefetched entries. Only these can be read synchronously. */
  readonly loaded: Loaded;
  write(changes: readonly StoredChange[]): void;
  view(): { readonly view: StoredView; readonly release: () => void };
}

export class EngineMap<Value> implements OrderedMap<Value> {
  readonly #engine: SharedEngine;
  readonly #format: RecordFormat<Value>;
  /** The first byte of all keys of this map. */
  readonly #prefix: number;
  onWritten: ((changes: readonly Change<unknown>[]) => void) | null = null;

  constructor(engine: SharedEngine, prefix: string, format: RecordFormat<Value>) {
    this.#engine = engine;
    this.#prefix = prefix.charCodeAt(0);
    this.#format = format;
  }

  /** The key as stored in the engine, with the map's prefix byte. */
  keyOf(key: string, bytes: Buffer = Buffer.allocUnsafe(1 + key.length)): Uint8Array {
    bytes[0] = this.#prefix;
    writeLatin1(bytes, 1, key);
    return bytes;
  }

  /** The most bytes of a value in the engine. */
  bytesOf(value: Value): number {
    return this.#format.bytesOf(value);
  }

  /** The value as stored in the engine. */
  encode(value: Value, bytes: Buffer = Buffer.allocUnsafe(this.bytesOf(value))): Uint8Array {
    const length = this.#format.write(bytes, value);
    return length < bytes.length ? bytes.subarray(0, length) : bytes;
  }

  rangeOf({ from, to }: KeyRange): StoredRange {
    const end = to === null ? Uint8Array.of(this.#prefix + 1) : this.keyOf(to);
    return { from: this.keyOf(from), to: end };
  }

  get(key: string): Value | undefined {
    const value = this.#engine.loaded.get(this.keyOf(key));
    return value === undefined ? undefined : this.#format.decode(key, value);
  }

  read(range: KeyRange, limit: number, isReverse?: boolean): Entries<Value> {
    return this.#entries(this.#engine.loaded.read(this.rangeOf(range), limit, isReverse));
  }

  count(range: KeyRange): number {
    return this.#engine.loaded.count(this.rangeOf(range));
  }

  set(key: string, value: Value): void {
    this.write([[key, value]]);
  }

  write(changes: readonly Change<Value>[]): void {
    this.#engine.write(changes.map((change) => this.#stored(change)));
    this.onWritten?.(changes);
  }

  #stored([key, value]: Change<Value>): StoredChange {
    return [this.keyOf(key), value === undefined ? undefined : this.encode(value)];
  }

  view(): View<Value> {
    const { view, release } = this.#engine.view();
    return {
      release,
      read: (range, limit, isReverse, maxBytes = Number.POSITIVE_INFINITY) => {
        if (limit > 0 && isOneKey(range)) return this.#readOne(view, range.from);
        let leftBytes = maxBytes;
        const isEnough = (bytes: number): boolean => {
          leftBytes -= bytes;
          return leftBytes <= 0;
        };
        const decode = (read: Stored): Entries<Value> =>
          leftBytes > 0 ? this.#entries(read) : Object.assign(this.#entries(read), { isCut: true });
        const entries = view.read(this.rangeOf(range), limit, isReverse, isEnough);
        return entries instanceof Promise ? entries.then(decode) : decode(entries);
      },
      count: (range) => view.count(this.rangeOf(range)),
    };
  }

  /** A single key is found faster than a range. */
  #readOne(view: StoredView, key: string): Entries<Value> | Promise<Entries<Value>> {
    const found = (value: Uint8Array | undefined): Entries<Value> =>
      value === undefined ? [] : [[key, this.#format.decode(key, value)]];
    const value = view.get(this.keyOf(key));
    return value instanceof Promise ? value.then(found) : found(value);
  }

  /** All entries, some at a time. */
  async *parts(): AsyncIterable<Entries<Value>> {
    const view = this.view();
    const { stepEntries, stepBytes } = this.#engine.thresholds;
    const pause = pauses(this.#engine.loop);
    try {
      for (let rest: KeyRange | null = everything; rest !== null; await pause()) {
        const entries: Entries<Value> = await view.read(rest, stepEntries, false, stepBytes);
        yield entries;
        rest = restOf(rest, entries, stepEntries);
      }
    } finally {
      view.release?.();
    }
  }

  #entries(entries: Stored): Entries<Value> {
    return entries.map(([bytes, value]) => {
      const { buffer, byteOffset, length } = bytes;
      const key = Buffer.from(buffer, byteOffset, length).toString('latin1', 1);
      return [key, this.#format.decode(key, value)];
    });
  }
}

/** The newest versions of keys. A second map holds the keys without values, so that counting is faster. */
export class CountedMap extends EngineMap<Version> {
  readonly #keys: EngineMap<true>;
  readonly counts: KeyCounts;

  constructor(keys: EngineMap<true>, ...map: ConstructorParameters<typeof EngineMap<Version>>) {
    super(...map);
    this.#keys = keys;
    this.counts = new KeyCounts(() => keys.view(), map[0].thresholds, map[0].loop);
  }

  override write(changes: readonly Change<Version>[]): void {
    super.write(changes);
    const counted = changes.filter(([, kv]) => kv === undefined || kv.version === 1);
    if (counted.length === 0) return;
    this.#keys.write(counted.map(([key, kv]) => [key, kv && true]));
    this.counts.note(counted.map(([key, kv]) => [key, kv === undefined ? -1 : 1]));
  }

  override view(): View<Version> {
    const [view, keys] = [super.view(), this.#keys.view()];
    const release = (): void => {
      view.release?.();
      keys.release?.();
    };
    return { read: view.read, count: this.counts.view(keys), release };
  }
}
