/**
 * The block cache keeps the blocks that are read most, up to a size. Tables find their blocks in
 * it without a search, because each has a list of its own ones.
 *
 * Which block has to go is decided by "second chance", which comes close to "least recently used",
 * but a read only sets a mark. All blocks stand in a queue. If the first one has a mark, it loses
 * that, and goes to the end. Otherwise it is removed. (Corbató, 1968)
 *
 * A pinned block leaves the queue when it is the first one, and comes back when nobody needs it any
 * more. So to make room takes no longer when many blocks are pinned.
 */

import type { Block } from './block.ts';

/** Blocks up to this length, in bytes, are read into memory that is used again. */
const spareBytes = 8192;

/** The most pieces of such memory to keep. */
const maxSpares = 64;

/**
 * With n blocks in the cache, the last n / 8 reads are recent. If reads are spread evenly over a larger state, few blocks
 * then qualify by chance.
 */
const recentDivisor = 8;

/** A block in the cache. */
export interface CachedBlock {
  readonly block: Block;
  /** The list in which its table finds it, and its place there. */
  readonly home: (CachedBlock | undefined)[];
  readonly at: number;
  /** Whether it was read since it was first in the queue. */
  isUsed: boolean;
  /** As long as this is not 0, it stays. */
  pins: number;
  isInQueue: boolean;
  /** The one behind it in the queue. */
  next: CachedBlock | null;
}

/** About how much memory a block takes besides its bytes. */
const overheadBytes = 300;

export class BlockCache {
  readonly #maxBytes: number;
  #first: CachedBlock | null = null;
  #last: CachedBlock | null = null;
  #count = 0;
  #bytes = 0;
  /** Counts the reads from the disk. */
  #reads = 0;
  readonly #spares: Uint8Array[] = [];

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /**
   * Notes a read from the disk. Returns whether the block should stay in the cache: there is room,
   * or it was read lately.
   *
   * Most blocks of a large state are not read again soon. They would only replace better ones, and
   * be work for the garbage collector. (Einziger, Friedman and Manes, "TinyLFU", 2017)
   *
   * @param lastReads for each block of the table, the number of its last read
   */
  noteRead(length: number, lastReads: Uint32Array, at: number): boolean {
    const before = lastReads[at] as number;
    this.#reads = (this.#reads + 1) >>> 0;
    lastReads[at] = this.#reads;
    const hasRoom = this.#bytes + length + overheadBytes <= this.#maxBytes;
    return hasRoom || (before !== 0 && this.#reads - before <= this.#count / recentDivisor);
  }

  /** Memory for a block that does not stay. `giveBack` ends its use. */
  borrow(length: number): Uint8Array {
    if (length > spareBytes) return new Uint8Array(length);
    return this.#spares.pop() ?? new Uint8Array(spareBytes);
  }

  giveBack(memory: Uint8Array): void {
    const isSpare = memory.length === spareBytes && this.#spares.length < maxSpares;
    if (isSpare) this.#spares.push(memory);
  }

  /** Adds a block that was read from the disk. */
  add(block: Block, home: (CachedBlock | undefined)[], at: number): CachedBlock {
    const cached = { block, home, at, isUsed: false, pins: 0, isInQueue: false, next: null };
    this.#bytes += block.bytes.length + overheadBytes;
    this.#makeRoom();
    this.#append(cached);
    home[at] = cached;
    return cached;
  }

  /** Keeps a block until `unpin`, also if it has just been removed. */
  pin(cached: CachedBlock): CachedBlock {
    const { block, home, at } = cached;
    const present = home[at] ?? this.add(block, home, at);
    present.pins++;
    return present;
  }

  unpin(cached: CachedBlock): void {
    cached.pins--;
    if (cached.pins > 0 || cached.isInQueue) return;
    this.#append(cached);
    this.#makeRoom();
  }

  /** Frees the blocks of a table that is closed. */
  drop(home: (CachedBlock | undefined)[]): void {
    if (!home.some((cached) => cached !== undefined)) return;
    for (let left = this.#count; left > 0; left--) {
      const first = this.#takeFirst() as CachedBlock;
      if (first.home === home && first.pins === 0) this.#remove(first);
      else this.#append(first);
    }
  }

  #remove({ block, home, at }: CachedBlock): void {
    this.#bytes -= block.bytes.length + overheadBytes;
    home[at] = undefined;
  }

  #append(cached: CachedBlock): void {
    if (this.#last === null) this.#first = cached;
    else this.#last.next = cached;
    this.#last = cached;
    cached.isInQueue = true;
    this.#count++;
  }

  #takeFirst(): CachedBlock | null {
    const first = this.#first;
    if (first === null) return null;
    this.#first = first.next;
    if (this.#first === null) this.#last = null;
    first.next = null;
    first.isInQueue = false;
    this.#count--;
    return first;
  }

  #makeRoom(): void {
    while (this.#bytes > this.#maxBytes) {
      const first = this.#takeFirst();
      if (first === null) return;
      if (first.pins > 0) continue;
      if (first.isUsed) {
        first.isUsed = false;
        this.#append(first);
      } else this.#remove(first);
    }
  }
}
