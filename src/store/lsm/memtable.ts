/**
 * The memtable: the newest changes, sorted, in memory. When it is full, it becomes immutable and is
 * written to a table on disk.
 *
 * It is a skip list (Pugh, 1990): a linked list of nodes in the order of their keys. A quarter of
 * the nodes is also in a second list, a quarter of these in a third, and so on. A search begins in
 * the shortest list, and drops to the next lower list before it would pass the key:
 *
 *     level 2   head ---------------------------> m ------------------>
 *     level 1   head ------> c -----------------> m ------> r -------->
 *     level 0   head -> a -> c -> d -> f -> k --> m -> p -> r -> x ---->
 *
 * All nodes, keys and values are stored in one arena, which is accessed both as bytes and as 32-bit words. A million
 * entries are therefore only a few objects for the garbage collector, and each key is next to its node in the CPU
 * cache.
 *
 * The arena is append-only, so a view needs only a watermark: the first free offset at the time of its creation. It
 * sees exactly the nodes below that offset. Overwriting a node that a view can see inserts a new node in front of it.
 * Any other node is updated in place. Each node points to the oldest version of its key, so a scan skips all versions
 * in one step.
 *
 * Keys are often written in ascending order within groups that differ in the first byte, as when several maps share an
 * engine. The memtable therefore keeps a finger per group: the position of its last insert. A key that directly follows
 * the finger is inserted without a search.
 */

import { keepHiddenClass } from '../../common/keep-hidden-class.ts';
import { addKey, createFilter, mayContain } from './bloom.ts';
import { compareBytes, copyBytes } from './bytes.ts';
import { Cursor, fullRange, type KeyRange } from './cursor.ts';

// The offsets of a skip list node's fields, in words: the key length, the byte offset of the value, the value length or
// `deleted`, the oldest node with the same key, and the key. The node's `next` pointers, one per level, are stored
// before these fields, with level 0 last.
const keyLengthOffset = 0;
const valueStartOffset = 1;
const valueLengthOffset = 2;
const oldestOffset = 3;
const keyOffset = 4;
const nextOffset = -1;

const deleted = -1;
const maxLevels = 12;
/** Extra capacity for the batch that fills the memtable, because growing the arena takes milliseconds. */
const headroomBytes = 2 ** 21;
/** The estimated size of an entry, used to size the Bloom filter. */
const expectedBytes = 150;
/** The sentinel node at the start of all lists. */
const head: number = maxLevels;
/** The null node pointer. */
const none = 0;

export class Memtable {
  /** The arena, as bytes and as 32-bit words. */
  bytes: Uint8Array;
  words: Int32Array;
  /** The first free offset in the arena, in words. */
  #used: number = head + keyOffset;
  /**
   * A Bloom filter that avoids most skip list searches, because most reads are for keys that are not in the memtable.
   */
  readonly #filter: Uint8Array;
  #levels = 1;
  /** Nodes below this arena offset may be visible to a point-in-time view, and must not be updated in place. */
  #pinnedWatermark = 0;
  /** The last node before the searched key, for each level. */
  readonly #before = new Int32Array(maxLevels);
  /** Whether the last search has found the key itself. */
  #isFound = false;
  /**
   * The position of the last insert (the "finger") for each first key byte. For each skip list level, it holds the last
   * inserted node, or that node's predecessor if the node does not reach the level.
   */
  readonly #fingers = new Map<number, Int32Array>();
  #random = 0x9e3779b9;
  #writes = 0;
  #keyBytes = 0;

  /** @param capacity the expected size in bytes. Memory is committed only as the memtable fills */
  constructor(capacity: number) {
    this.bytes = createArray(capacity + Math.min(capacity / 4, headroomBytes) + 1024);
    this.words = new Int32Array(this.bytes.buffer);
    this.words.fill(none, 0, this.#used);
    this.#filter = createFilter(capacity / expectedBytes);
  }

  /** The memory used by the memtable's entries, in bytes. */
  get size(): number {
    return 4 * this.#used;
  }

  get meanKeyBytes(): number {
    return this.#keyBytes / Math.max(1, this.#writes);
  }

  get isEmpty(): boolean {
    return this.words[head + nextOffset] === none;
  }

  /** Returns a watermark for `find` and cursors. Reads at that watermark do not see later writes. */
  pinWatermark(): number {
    this.#pinnedWatermark = this.#used;
    return this.#pinnedWatermark;
  }

  /** Sets a key, or writes a tombstone if `value` is undefined. The key and value are copied. */
  set(key: Uint8Array, hash: number, value: Uint8Array | undefined): void {
    const length = value === undefined ? 0 : value.length;
    this.#reserve(4 * (maxLevels + keyOffset + 2) + key.length + length);
    const found = this.#followsFinger(key) ? none : this.#search(key, 0, key.length);
    const isKnown = this.#isFound;
    const canOverwrite = isKnown && found >= this.#pinnedWatermark;
    const node = canOverwrite ? found : this.#insert(key, isKnown ? found : none);
    // A new node's value follows its key. The value of an overwritten node is appended to the arena.
    const valueStart = canOverwrite ? 4 * this.#used : this.#keyStart(node) + key.length;
    this.words[node + valueStartOffset] = valueStart;
    this.words[node + valueLengthOffset] = value === undefined ? deleted : length;
    if (value !== undefined) copyBytes(value, 0, length, this.bytes, valueStart);
    this.#used = (valueStart + length + 3) >>> 2;
    this.#writes++;
    this.#keyBytes += key.length;
    addKey(this.#filter, hash);
  }

  #reserve(bytes: number): void {
    const needed = 4 * this.#used + bytes;
    if (needed <= this.bytes.length) return;
    const larger = createArray(Math.max(needed, 2 * this.bytes.length));
    larger.set(this.bytes);
    this.bytes = larger;
    this.words = new Int32Array(larger.buffer);
  }

  /**
   * Whether a key belongs directly after the last inserted key with the same first byte, so that no search is needed.
   * If so, sets `#before` as a search would.
   */
  #followsFinger(key: Uint8Array): boolean {
    const finger = this.#fingers.get(key[0] ?? 0);
    if (finger === undefined) return false;
    const last = finger[0] as number;
    const next = this.words[last + nextOffset] as number;
    const follows = this.compare(last, key) < 0 && (next === none || this.compare(next, key) > 0);
    if (!follows) return false;
    this.#before.set(finger);
    this.#isFound = false;
    return true;
  }

  /**
   * Inserts a node after the predecessors in `#before`.
   *
   * @param older the newest node of this key so far, or `none`
   */
  #insert(key: Uint8Array, older: number): number {
    const { words } = this;
    const levels = this.#randomHeight();
    const node = this.#used + levels;
    words[node + keyLengthOffset] = key.length;
    words[node + oldestOffset] = older === none ? node : this.#oldest(older);
    copyBytes(key, 0, key.length, this.bytes, this.#keyStart(node));
    for (; this.#levels < levels; this.#levels++) this.#before[this.#levels] = head;
    for (let level = 0; level < levels; level++) {
      const link = this.#linkBefore(key, level);
      words[node + nextOffset - level] = words[link] as number;
      words[link] = node;
      this.#before[level] = node;
    }
    this.#updateFinger(key);
    return node;
  }

  /** Returns the offset of the `next` pointer that must be updated to insert a key at this skip list level. */
  #linkBefore(key: Uint8Array, level: number): number {
    const link = nextOffset - level;
    let node = this.#before[level] as number;
    // The cached predecessors may be stale at higher levels. Level 0 is exact, because `#followsFinger` has checked it.
    if (level === 0) return node + link;
    let next = this.words[node + link] as number;
    while (next !== none && this.compare(next, key) < 0) {
      node = next;
      next = this.words[node + link] as number;
    }
    return node + link;
  }

  /** Remembers the position of the node just inserted, to speed up the next insert with the same first key byte. */
  #updateFinger(key: Uint8Array): void {
    const group = key[0] ?? 0;
    let finger = this.#fingers.get(group);
    if (finger === undefined) {
      finger = new Int32Array(maxLevels);
      this.#fingers.set(group, finger);
    }
    finger.set(this.#before);
    finger.fill(head, this.#levels);
  }

  /** Chooses a node's height. Each level above the first is added with probability 1/4. */
  #randomHeight(): number {
    this.#random ^= this.#random << 13;
    this.#random ^= this.#random >>> 17;
    this.#random ^= this.#random << 5;
    return Math.min(maxLevels, 1 + (Math.clz32(this.#random) >>> 1));
  }

  /**
   * Returns the newest node of the first key that is >= `key`, or `none`.
   *
   * All keys between the current bounds start with the prefix that `key` shares with both bounds, so comparisons skip
   * that prefix.
   */
  #search(key: Uint8Array, start: number, end: number): number {
    const { words, bytes } = this;
    const length = end - start;
    let node = head;
    let next = none;
    // The node at which the search stopped on the level above.
    let limit = none;
    // How many bytes the key has in common with `node` and with `limit`.
    let commonBefore = 0;
    let commonAfter = 0;
    for (let level = this.#levels - 1; level >= 0; level--) {
      for (;;) {
        next = words[node + nextOffset - level] as number;
        if (next === limit || next === none) break;
        const keyStart = this.#keyStart(next);
        const nextLength = this.#keyLength(next);
        const maxCommon = Math.min(length, nextLength);
        let common = Math.min(commonBefore, commonAfter);
        while (common < maxCommon && bytes[keyStart + common] === key[start + common]) common++;
        const isBefore =
          common === maxCommon
            ? nextLength < length
            : (bytes[keyStart + common] as number) < (key[start + common] as number);
        if (!isBefore) {
          commonAfter = common;
          break;
        }
        node = next;
        commonBefore = common;
      }
      limit = next;
      this.#before[level] = node;
    }
    this.#isFound = next !== none && commonAfter === length && this.#keyLength(next) === length;
    return next;
  }

  #keyStart(node: number): number {
    return 4 * (node + keyOffset);
  }

  #keyLength(node: number): number {
    return this.words[node + keyLengthOffset] as number;
  }

  #oldest(node: number): number {
    return this.words[node + oldestOffset] as number;
  }

  /** Compares the key of a node with another one. */
  compare(node: number, key: Uint8Array): number {
    const start = this.#keyStart(node);
    return compareBytes(this.bytes, start, start + this.#keyLength(node), key, 0, key.length);
  }

  /** Returns the key's newest node that is visible at the watermark, or 0 if there is none. */
  find(key: Uint8Array, hash: number, pinWatermark: number): number {
    if (!mayContain(this.#filter, hash)) return 0;
    const node = this.#search(key, 0, key.length);
    return this.#isFound ? this.versionAt(node, pinWatermark) : 0;
  }

  /** The value of a node, or undefined for a deletion. */
  valueOf(node: number): Uint8Array | undefined {
    const length = this.words[node + valueLengthOffset] as number;
    if (length === deleted) return undefined;
    const start = this.words[node + valueStartOffset] as number;
    return this.bytes.subarray(start, start + length);
  }

  /** The newest version of a key, starting at `node`, that is visible at a watermark; 0 if there is none. */
  versionAt(node: number, pinWatermark: number): number {
    let version = node;
    while (version >= pinWatermark) {
      if (this.#oldest(version) === version) return 0;
      version = this.words[version + nextOffset] as number;
    }
    return version;
  }

  /** The newest version of the first key that is not before `key`, or 0. */
  lowerBound(key: Uint8Array): number {
    return this.#search(key, 0, key.length);
  }

  /** Returns the newest node of the key that follows `node`'s key, or 0 if there is none. */
  after(node: number): number {
    return this.words[this.#oldest(node) + nextOffset] as number;
  }

  /** Returns the newest node of the key that precedes `node`'s key, or 0 if there is none. */
  before(node: number): number {
    const start = this.#keyStart(node);
    return this.lastBefore(this.bytes, start, start + this.#keyLength(node));
  }

  /** The newest version of the last key before the given one, or 0. */
  lastBefore(key: Uint8Array, start: number, end: number): number {
    this.#search(key, start, end);
    return this.#newestOf(this.#before[0] as number);
  }

  /** The newest version of the last key, or 0. */
  last(): number {
    let node = head;
    for (let level = this.#levels - 1; level >= 0; level--) {
      const link = nextOffset - level;
      for (let next = this.words[node + link]; next; next = this.words[next + link]) node = next;
    }
    return this.#newestOf(node);
  }

  #newestOf(node: number): number {
    if (node === head) return 0;
    const start = this.#keyStart(node);
    return this.#search(this.bytes, start, start + this.#keyLength(node));
  }

  /** Sets a cursor's current entry to a node. */
  loadCursor(node: number, cursor: Cursor): void {
    const length = this.words[node + valueLengthOffset] as number;
    cursor.key = this.bytes;
    cursor.keyStart = this.#keyStart(node);
    cursor.keyEnd = cursor.keyStart + this.#keyLength(node);
    cursor.isDeletion = length === deleted;
    cursor.value = this.bytes;
    cursor.valueStart = this.words[node + valueStartOffset] as number;
    cursor.valueEnd = cursor.valueStart + Math.max(0, length);
  }

  /** Returns a cursor over the entries of a range that are visible at a watermark. */
  cursor(range: KeyRange, pinWatermark: number, isReverse: boolean): Cursor {
    return new MemtableCursor(this, range, pinWatermark, isReverse);
  }
}

/** Allocates uninitialized memory, because zeroing 16 MiB would take milliseconds. */
function createArray(bytes: number): Uint8Array {
  return new Uint8Array(Buffer.allocUnsafeSlow(4 * Math.ceil(bytes / 4)).buffer);
}

class MemtableCursor extends Cursor {
  readonly #memtable: Memtable;
  readonly #range: KeyRange;
  readonly #watermark: number;
  readonly #isReverse: boolean;
  /** The newest version of the current key, which may be above the watermark. */
  #newest = 0;

  constructor(memtable: Memtable, range: KeyRange, watermark: number, isReverse: boolean) {
    super();
    this.#memtable = memtable;
    this.#range = range;
    this.#watermark = watermark;
    this.#isReverse = isReverse;
  }

  start(): null {
    const { from, to } = this.#range;
    if (!this.#isReverse) this.#newest = this.#memtable.lowerBound(from);
    else if (to === null) this.#newest = this.#memtable.last();
    else this.#newest = this.#memtable.lastBefore(to, 0, to.length);
    return this.#seekVisible();
  }

  next(): null {
    this.#step();
    return this.#seekVisible();
  }

  #step(): void {
    const memtable = this.#memtable;
    this.#newest = this.#isReverse ? memtable.before(this.#newest) : memtable.after(this.#newest);
  }

  /** Advances to the first key, starting at the current one, that is in range and visible at the watermark. */
  #seekVisible(): null {
    for (; this.#newest !== 0 && !this.#isOutside(); this.#step()) {
      const node = this.#memtable.versionAt(this.#newest, this.#watermark);
      if (node === 0) continue;
      this.isAtEnd = false;
      this.#memtable.loadCursor(node, this);
      return null;
    }
    this.isAtEnd = true;
    return null;
  }

  #isOutside(): boolean {
    const { from, to } = this.#range;
    if (this.#isReverse) return this.#memtable.compare(this.#newest, from) < 0;
    return to !== null && this.#memtable.compare(this.#newest, to) >= 0;
  }
}

keepHiddenClass(new Memtable(0).cursor(fullRange, 0, false));
