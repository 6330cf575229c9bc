/**
 * A cursor over a sorted run: a sequence of tables with disjoint key ranges, such as a level or a single table.
 */

import { keepHiddenClass } from '../../common/keep-hidden-class.ts';
import type { Block } from './block.ts';
import { compareKeys, copyBytes, ensureCapacity } from './bytes.ts';
import { Cursor, fullRange, type KeyRange } from './cursor.ts';
import type { Table } from './table.ts';

/** Fetches a block for a cursor, either through the block cache or as part of a sequential scan of the whole table. */
export type GetBlock = (table: Table, at: number) => Block | Promise<Block>;

export class RunCursor extends Cursor {
  readonly #tables: readonly Table[];
  readonly #range: KeyRange;
  readonly #isReverse: boolean;
  readonly #getBlock: GetBlock;
  #table = 0;
  #blockAt = 0;
  #block: Block | null = null;
  #entry = 0;
  /** The exclusive end index of the scan within the current block. In reverse, it may be -1. */
  #end = 0;

  constructor(tables: readonly Table[], range: KeyRange, isReverse: boolean, getBlock: GetBlock) {
    super();
    this.#tables = tables;
    this.#range = range;
    this.#isReverse = isReverse;
    this.#getBlock = getBlock;
  }

  start(): Promise<void> | null {
    const { from, to } = this.#range;
    const key = this.#isReverse ? to : from;
    this.#table = key === null ? this.#tables.length : firstEndingFrom(this.#tables, key);
    let table = this.#tables[this.#table];
    if (table === undefined && this.#isReverse) {
      this.#table = this.#tables.length - 1;
      table = this.#tables[this.#table];
    }
    if (table === undefined) return null;
    this.#blockAt = key === null ? table.blockCount - 1 : table.blockWith(key);
    return this.#enter((block) => {
      const at = key === null ? block.count : block.lowerBound(key);
      return this.#isReverse ? at - 1 : at;
    });
  }

  next(): Promise<void> | null {
    this.#entry += this.#isReverse ? -1 : 1;
    const block = this.#block as Block;
    if (this.#entry === this.#end) return this.#leave(block);
    this.#loadEntry(block);
    return null;
  }

  /** Moves to the next block, or ends the scan if the range ends within this one. */
  #leave(block: Block): Promise<void> | null {
    if (this.#end < 0 || this.#end === block.count) return this.#nextBlock();
    this.isAtEnd = true;
    return null;
  }

  #nextBlock(): Promise<void> | null {
    const step = this.#isReverse ? -1 : 1;
    this.#blockAt += step;
    if (this.#blockAt < 0 || this.#blockAt === this.#tables[this.#table]?.blockCount) {
      this.#table += step;
      const table = this.#tables[this.#table];
      if (table === undefined) {
        this.isAtEnd = true;
        return null;
      }
      this.#blockAt = this.#isReverse ? table.blockCount - 1 : 0;
    }
    return this.#enter((block) => (this.#isReverse ? block.count - 1 : 0));
  }

  /** Fetches the current block, and positions the cursor on the entry that `entryOf` selects. */
  #enter(entryOf: (block: Block) => number): Promise<void> | null {
    const block = this.#getBlock(this.#tables[this.#table] as Table, this.#blockAt);
    if (!(block instanceof Promise)) return this.#positionAt(block, entryOf(block));
    return block.then((read) => this.#positionAt(read, entryOf(read)) ?? undefined);
  }

  #positionAt(block: Block, entry: number): Promise<void> | null {
    const { from, to } = this.#range;
    this.#block = block;
    this.#entry = entry;
    if (this.#isReverse) this.#end = block.lowerBound(from) - 1;
    else this.#end = to === null ? block.count : block.lowerBound(to);
    if (entry === this.#end) return this.#leave(block);
    this.isAtEnd = false;
    this.value = block.bytes;
    this.key = ensureCapacity(this.key, block.prefixLength);
    copyBytes(block.bytes, block.prefixAt, block.keysAt, this.key, 0);
    this.#loadEntry(block);
    return null;
  }

  #loadEntry(block: Block): void {
    const entry = this.#entry;
    const { keysAt, valuesAt, prefixLength } = block;
    const [start, end] = [keysAt + block.keyStart(entry), keysAt + block.keyEnd(entry)];
    this.keyEnd = prefixLength + end - start;
    if (this.keyEnd > this.key.length) this.key = ensureCapacity(this.key, this.keyEnd);
    copyBytes(block.bytes, start, end, this.key, prefixLength);
    this.valueStart = valuesAt + block.valueStart(entry);
    this.valueEnd = valuesAt + block.valueEnd(entry);
    this.isDeletion = block.isDeletion(entry);
  }
}

/** The index of the first table whose largest key is >= `key`. */
export function firstEndingFrom(tables: readonly Table[], key: Uint8Array): number {
  let low = 0;
  let high = tables.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (compareKeys((tables[middle] as Table).info.largest, key) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

keepHiddenClass(new RunCursor([], fullRange, false, (table, at) => table.reader()(at)));
