/**
 * Writes an SSTable. Entries must be added in key order, without duplicates.
 *
 * `add` only buffers in memory. The caller periodically calls `write` to write out the finished blocks, and yields to
 * the event loop. The table is complete and durable after `finish`.
 */

import { keepHiddenClass } from '../../common/keep-hidden-class.ts';
import { bytesPerSync, type Disk, type DiskFile } from '../../persistence/disk/disk.ts';
import { crc32c } from '../../persistence/integrity/crc32c.ts';
import { BlockBuilder } from './block.ts';
import { addKey, createFilter, hashKey } from './bloom.ts';
import { commonPrefixLength, ensureCapacity } from './bytes.ts';
import type { Cursor } from './cursor.ts';
import {
  blockHandleBytes,
  encodeBlockHandle,
  encodeFooter,
  footerBytes,
  footerChecksum,
  type TableInfo,
  tableName,
} from './table-format.ts';

/** The target block size. A block is finished once its entries reach this many bytes. */
const blockBytes = 4096;
/** The approximate size of each disk write. */
const chunkBytes = 256 * 1024;
/** The number of keys to add to the Bloom filter before yielding to the event loop. */
const sliceKeys = 10_000;

export class TableWriter {
  readonly number: number;
  readonly #file: DiskFile;
  readonly #block = new BlockBuilder();
  readonly #index = new BlockBuilder();
  readonly #handle = new Uint8Array(blockHandleBytes);
  /** The finished blocks that are not written yet. They start at the file offset `#written`. */
  #chunk: Uint8Array = new Uint8Array(chunkBytes);
  #chunkUsed = 0;
  #written = 0;
  #synced = 0;
  #hashes = new Int32Array(4096);
  #entries = 0;
  #deletions = 0;
  #smallest = new Uint8Array(0);
  /** The last key of the previous block. The buffer is reused, because allocation would dominate the cost. */
  #last: Uint8Array = new Uint8Array(256);
  #lastLength = 0;

  private constructor(number: number, file: DiskFile) {
    this.number = number;
    this.#file = file;
  }

  static {
    // This writer is never used, so it needs no file.
    keepHiddenClass(new TableWriter(0, {} as DiskFile));
  }

  static async create(disk: Disk, number: number): Promise<TableWriter> {
    return new TableWriter(number, await disk.open(tableName(number)));
  }

  /** The approximate size of the file so far. */
  get size(): number {
    return this.#written + this.#chunkUsed + this.#block.size;
  }

  get isEmpty(): boolean {
    return this.#entries === 0;
  }

  /** Adds a cursor's current entry. */
  add(entry: Cursor): void {
    const { key, keyStart, keyEnd, value, valueStart, valueEnd, isDeletion } = entry;
    if (this.#block.count === 0) this.#beginBlock(key, keyStart, keyEnd);
    this.#block.add(key, keyStart, keyEnd, value, valueStart, valueEnd, isDeletion);
    if (this.#entries === this.#hashes.length) {
      const larger = new Int32Array(2 * this.#entries);
      larger.set(this.#hashes);
      this.#hashes = larger;
    }
    this.#hashes[this.#entries++] = hashKey(key, keyStart, keyEnd);
    if (isDeletion) this.#deletions++;
    if (this.#block.size >= blockBytes) this.#endBlock();
  }

  /**
   * Adds the index entry of a new block. Its key only has to separate this block from the previous one, so it is
   * truncated after the first byte that differs.
   */
  #beginBlock(key: Uint8Array, start: number, end: number): void {
    let indexEnd = end;
    // Copy the key explicitly, because `slice` does not copy if the key is a Buffer.
    if (this.#entries === 0) this.#smallest = new Uint8Array(key.subarray(start, end));
    else
      indexEnd = start + 1 + commonPrefixLength(key, start, end, this.#last, 0, this.#lastLength);
    // The block handle is not known yet: `#endBlock` sets it.
    this.#index.add(key, start, indexEnd, this.#handle, 0, blockHandleBytes, false);
  }

  #endBlock(): void {
    const last = this.#block.lastKey;
    this.#last = ensureCapacity(this.#last, last.length);
    this.#last.set(last);
    this.#lastLength = last.length;
    const start = this.#chunkUsed;
    this.#chunk = ensureCapacity(this.#chunk, start + this.#block.maxBytes);
    this.#chunkUsed = this.#block.finish(this.#chunk, start);
    const checksum = crc32c(this.#chunk, start, this.#chunkUsed);
    const [at, length] = [this.#written + start, this.#chunkUsed - start];
    encodeBlockHandle({ at, length, checksum }, this.#handle);
    this.#index.replaceLastValue(this.#handle);
  }

  /**
   * Writes the finished blocks to disk once they nearly fill the buffer. Do not call `add` until the write completes.
   */
  write(): Promise<void> | null {
    return this.#chunkUsed < chunkBytes - 8 * blockBytes ? null : this.#writeChunk();
  }

  async #writeChunk(): Promise<void> {
    await this.#file.write(this.#chunk.subarray(0, this.#chunkUsed), this.#written);
    this.#written += this.#chunkUsed;
    this.#chunkUsed = 0;
    if (this.#written - this.#synced < bytesPerSync) return;
    this.#synced = this.#written;
    await this.#file.sync();
  }

  /**
   * Completes the table and fsyncs it. Its directory entry becomes durable with the next `syncNames`.
   *
   * @param pause yields to the event loop
   */
  async finish(pause: () => Promise<void>): Promise<TableInfo> {
    if (this.#block.count > 0) this.#endBlock();
    await this.#writeChunk();
    const filterAt = this.#written;
    const filter = createFilter(this.#entries);
    for (let key = 0; key < this.#entries; key++) {
      if (key % sliceKeys === sliceKeys - 1) await pause();
      addKey(filter, this.#hashes[key] as number);
    }
    const indexAt = filterAt + filter.length;
    const tail = new Uint8Array(filter.length + this.#index.maxBytes + footerBytes);
    tail.set(filter);
    const indexEnd = this.#index.finish(tail, filter.length);
    const checksum = crc32c(tail, 0, indexEnd);
    const footer = encodeFooter({ filterAt, indexAt, entries: this.#entries, checksum });
    tail.set(footer, indexEnd);
    await this.#file.write(tail.subarray(0, indexEnd + footerBytes), filterAt);
    await this.#file.sync();
    await this.#file.close();
    return {
      number: this.number,
      bytes: filterAt + indexEnd + footerBytes,
      entries: this.#entries,
      deletions: this.#deletions,
      checksum: footerChecksum(footer),
      smallest: this.#smallest,
      largest: this.#last.slice(0, this.#lastLength),
    };
  }

  /** Closes the file of a table that is not needed. */
  close(): Promise<void> {
    return this.#file.close();
  }
}
