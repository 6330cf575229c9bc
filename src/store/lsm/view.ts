/**
 * A point-in-time view of an engine. Creating one copies nothing, because memtables can be read at a watermark and
 * levels are immutable.
 */

import { checkBytes, checkRange, checkRead } from './arguments.ts';
import type { Block } from './block.ts';
import { hashKey } from './bloom.ts';
import { copyBytes } from './bytes.ts';
import { type Cursor, isEmpty, type KeyRange } from './cursor.ts';
import type { Entries, View } from './handles.ts';
import type { Levels } from './levels.ts';
import type { Memtable } from './memtable.ts';
import { MergingCursor } from './merge.ts';
import type { Table } from './table.ts';

/** A memtable, with the watermark at which it is read. */
export interface MemtableView {
  readonly memtable: Memtable;
  readonly watermark: number;
}

/** The maximum watermark, at which all writes are visible, including future ones. */
export const latestWatermark: number = 2 ** 31 - 1;

/** A scan yields to the event loop after this many entries. */
export const stepEntries = 2000;

/** A range read packs about this many of the keys that it returns into one allocated array. */
const sharedKeys = 64;

export class StoredView implements View {
  /** The memtables, newest first. */
  readonly #memtables: readonly MemtableView[];
  readonly #levels: Levels;
  readonly #pause: (() => Promise<void>) | null;
  #isReleased = false;
  #finalizer: FinalizationRegistry<Levels> | null = null;

  /** @param pause yields to the event loop; null for a loaded view, whose reads must be synchronous */
  constructor(
    memtables: readonly MemtableView[],
    levels: Levels,
    pause: (() => Promise<void>) | null,
  ) {
    this.#memtables = memtables;
    this.#levels = levels.retain();
    this.#pause = pause;
  }

  get(key: Uint8Array): Uint8Array | undefined | Promise<Uint8Array | undefined> {
    checkBytes('a key', key);
    const hash = hashKey(key, 0, key.length);
    for (const { memtable, watermark } of this.#memtables) {
      const node = memtable.find(key, hash, watermark);
      if (node !== 0) return memtable.valueOf(node);
    }
    return this.#levels.get(key, hash);
  }

  read(
    range: KeyRange,
    limit: number,
    isReverse = false,
    isEnough?: (bytes: number) => boolean,
  ): Entries | Promise<Entries> {
    checkRead(range, limit, isReverse);
    const entries: [Uint8Array, Uint8Array][] = [];
    // Pack many keys into one array, because allocating an array per key takes longer than reading it.
    let keys = new Uint8Array(0);
    let used = 0;
    const add = ({ key, keyStart, keyEnd, value, valueStart, valueEnd }: Cursor): boolean => {
      const length = keyEnd - keyStart;
      if (used + length > keys.length) {
        keys = new Uint8Array(length * Math.min(sharedKeys, limit - entries.length));
        used = 0;
      }
      copyBytes(key, keyStart, keyEnd, keys, used);
      entries.push([keys.subarray(used, used + length), value.subarray(valueStart, valueEnd)]);
      used += length;
      return entries.length < limit && !isEnough?.(length + valueEnd - valueStart);
    };
    const scanning = limit <= 0 ? null : this.scan(range, isReverse, add);
    return scanning === null ? entries : scanning.then(() => entries);
  }

  count(range: KeyRange): number | Promise<number> {
    checkRange(range);
    let count = 0;
    const scanning = this.scan(range, false, () => ++count > 0);
    return scanning === null ? count : scanning.then(() => count);
  }

  scan(
    range: KeyRange,
    isReverse: boolean,
    visit: (entry: Cursor) => boolean,
  ): Promise<void> | null {
    if (isEmpty(range)) return null;
    const memtables = this.#memtables.map(({ memtable, watermark }) =>
      memtable.cursor(range, watermark, isReverse),
    );
    const tables = this.#levels.cursors(range, isReverse, cachedBlock);
    const cursor = new MergingCursor([...memtables, ...tables], isReverse);
    const run = (): Promise<void> | null => {
      for (let steps = 0; !cursor.isAtEnd; steps++) {
        if (steps === stepEntries && this.#pause !== null) {
          return this.#pause().then(() => run() ?? undefined);
        }
        if (!cursor.isDeletion && !visit(cursor)) return null;
        const waiting = cursor.next();
        if (waiting !== null) return waiting.then(() => run() ?? undefined);
      }
      return null;
    };
    const starting = cursor.start();
    const scanning = starting === null ? run() : starting.then(() => run() ?? undefined);
    if (scanning === null) return null;
    // Retain the tables until the asynchronous scan ends, because the caller may release the view before then.
    this.#levels.retain();
    return scanning.finally(() => this.#levels.release());
  }

  /** Reads a range, and then releases the view. */
  readOnce(range: KeyRange, limit: number, isReverse: boolean): Entries | Promise<Entries> {
    const entries = this.read(range, limit, isReverse);
    this.release();
    return entries;
  }

  /** Releases the view when it is garbage collected, in case the caller forgets to. */
  releaseOnGc(finalizer: FinalizationRegistry<Levels>): void {
    this.#finalizer = finalizer;
    finalizer.register(this, this.#levels, this);
  }

  release(): void {
    if (this.#isReleased) return;
    this.#isReleased = true;
    this.#finalizer?.unregister(this);
    this.#levels.release();
  }
}

function cachedBlock(table: Table, at: number): Block | Promise<Block> {
  const cached = table.block(at);
  return cached instanceof Promise ? cached.then(({ block }) => block) : cached.block;
}
