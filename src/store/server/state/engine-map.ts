/** A sorted map in a storage engine. Several maps share the engine, each under its own key prefix. */

import { asBuffer } from '../../../common/as-buffer.ts';
import type { KeyRange as StoredRange, View as StoredView } from '../../lsm/index.ts';
import type { Entries, KeyRange, OrderedMap, View } from '../../mvcc/ordered-map.ts';
import { type RecordFormat, writeLatin1 } from './records.ts';
import { Scratch } from './scratch.ts';

const keyMemory = new Scratch();

/** The storage engine operations that an `EngineMap` needs. */
export interface SharedEngine extends Pick<StoredView, 'get'> {
  /** Writes a key, copying both buffers. An undefined value deletes the key. */
  write(key: Uint8Array, value: Uint8Array | undefined): void;
}

export class EngineMap<Value> implements OrderedMap<Value> {
  readonly #engine: SharedEngine;
  readonly format: RecordFormat<Value>;
  /** The first byte of all keys of this map. */
  readonly #prefix: number;

  constructor(engine: SharedEngine, prefix: string, format: RecordFormat<Value>) {
    this.#engine = engine;
    this.#prefix = prefix.charCodeAt(0);
    this.format = format;
  }

  /** The key as stored in the engine, with the map's prefix byte. */
  keyOf(key: string, bytes: Buffer = Buffer.allocUnsafe(1 + key.length)): Uint8Array {
    bytes[0] = this.#prefix;
    writeLatin1(bytes, 1, key);
    return bytes;
  }

  rangeOf({ from, to }: KeyRange): StoredRange {
    const end = to === null ? Uint8Array.of(this.#prefix + 1) : this.keyOf(to);
    return { from: this.keyOf(from), to: end };
  }

  /** @param source a view of the engine. Default: the engine as it is now */
  get(key: string, source: Pick<StoredView, 'get'> = this.#engine): ReturnType<View<Value>['get']> {
    const found = source.get(this.keyOf(key));
    if (found instanceof Promise)
      return found.then((bytes) => bytes && this.format.decode(key, bytes));
    return found && this.format.decode(key, found);
  }

  set(key: string, value: Value): void {
    this.#engine.write(this.keyOf(key, keyMemory.take(1 + key.length)), this.format.encode(value));
  }

  delete(key: string): void {
    this.#engine.write(this.keyOf(key, keyMemory.take(1 + key.length)), undefined);
  }
}

/** A read-only view of one `EngineMap` in a storage engine snapshot. */
export class MapView<Value> implements View<Value> {
  readonly #map: EngineMap<Value>;
  readonly #view: StoredView;

  constructor(map: EngineMap<Value>, view: StoredView) {
    this.#map = map;
    this.#view = view;
  }

  get(key: string): Value | undefined | Promise<Value | undefined> {
    return this.#map.get(key, this.#view);
  }

  read(
    range: KeyRange,
    limit: number,
    isReverse = false,
    maxBytes: number = Number.POSITIVE_INFINITY,
  ): Entries<Value> | Promise<Entries<Value>> {
    const entries: (readonly [string, Value])[] = [];
    const [keyBuffer, valueBuffer] = [cachingAsBuffer(), cachingAsBuffer()];
    let remainingBytes = maxBytes;
    const scanning =
      limit <= 0
        ? null
        : this.#view.scan(this.#map.rangeOf(range), isReverse, (entry) => {
            const { keyStart, keyEnd, valueStart, valueEnd } = entry;
            const key = keyBuffer(entry.key).toString('latin1', keyStart + 1, keyEnd);
            const value = valueBuffer(entry.value).subarray(valueStart, valueEnd);
            entries.push([key, this.#map.format.decode(key, value)]);
            remainingBytes -= keyEnd - keyStart + valueEnd - valueStart;
            return entries.length < limit && remainingBytes > 0;
          });
    const result = (): Entries<Value> =>
      remainingBytes > 0 ? entries : Object.assign(entries, { isCut: true });
    return scanning === null ? result() : scanning.then(result);
  }

  count(range: KeyRange): number | Promise<number> {
    return this.#view.count(this.#map.rangeOf(range));
  }
}

/** Returns an `asBuffer` that reuses its last result. A cursor's arrays rarely change, and creating a view is slow. */
function cachingAsBuffer(): (bytes: Uint8Array) => Buffer {
  let last: Uint8Array | null = null;
  let buffer: Buffer;
  return (bytes) => {
    if (bytes !== last) buffer = asBuffer(bytes);
    last = bytes;
    return buffer;
  };
}
