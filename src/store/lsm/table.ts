/**
 * Reads an SSTable. Its index and Bloom filter are always in memory, at about 2 bytes per 100-byte entry, so a point
 * lookup reads at most one block from disk.
 */

import { isError } from '../../common/realm.ts';
import { type Disk, openToRead, type ReadableFile } from '../../persistence/disk/disk.ts';
import { ReadError } from '../../persistence/disk/read-error.ts';
import { crc32c } from '../../persistence/integrity/crc32c.ts';
import { readWithRetries } from '../../persistence/integrity/file-corruption.ts';
import { Block } from './block.ts';
import { BlockIndex } from './block-index.ts';
import { mayContain } from './bloom.ts';
import type { BlockCache, CachedBlock } from './cache.ts';
import { EngineFault, type EngineProblem, pathIn } from './fault.ts';
import {
  type BlockHandle,
  decodeBlockHandle,
  decodeFooter,
  footerBytes,
  footerChecksum,
  type TableInfo,
  tableName,
} from './table-format.ts';

/** The read size for full scans. */
const chunkBytes = 256 * 1024;
/** The maximum number of blocks to read ahead for a sequential reader. */
const maxReadaheadBlocks = 32;

export class Table {
  readonly info: TableInfo;
  /** How many `Levels` reference this table. */
  refCount: number = 0;
  /** The path of the file. */
  readonly #path: string;
  /** Called whenever a read finds corruption or fails. */
  onReadError: (fault: EngineFault | ReadError) => void = () => {};
  readonly #file: ReadableFile;
  readonly #cache: BlockCache;
  readonly #filter: Uint8Array;
  readonly #index: BlockIndex;
  readonly #cached: (CachedBlock | undefined)[];
  /** See `BlockCache.recordRead`. */
  readonly #lastReads: Uint32Array;
  /** The size of the last readahead, and the index of the block that follows it. */
  #readaheadBlocks = 1;
  #nextLoad = 0;

  private constructor(
    where: string,
    file: ReadableFile,
    info: TableInfo,
    metadata: TableMetadata,
    cache: BlockCache,
  ) {
    this.info = info;
    this.#path = where;
    this.#file = file;
    this.#cache = cache;
    this.#filter = metadata.filter;
    this.#index = metadata.index;
    this.#cached = new Array(metadata.index.block.count);
    this.#lastReads = new Uint32Array(metadata.index.block.count);
  }

  /** @throws EngineFault when the file is missing, or does not match the manifest */
  static async open(
    disk: Disk,
    info: TableInfo,
    cache: BlockCache,
    name: string = tableName(info.number),
  ): Promise<Table> {
    const where = pathIn(disk.path, name);
    const toError = (problem: EngineProblem, what: string): Error =>
      new EngineFault(problem, where, what);
    const file = await readWithRetries(where, () => openToRead(disk, name), toError);
    try {
      const metadata = await readWithRetries(where, () => readMetadata(file, info), toError);
      return new Table(where, file, info, metadata, cache);
    } catch (error) {
      await file.close();
      if (!isError(error) || error.name !== 'RangeError') throw error;
      throw new EngineFault('damaged', where, error.message);
    }
  }

  get blockCount(): number {
    return this.#index.block.count;
  }

  /** The length of a block. */
  blockBytes(at: number): number {
    return this.#handle(at).length;
  }

  /** Whether the Bloom filter may contain a key with this hash. */
  mayContain(hash: number): boolean {
    return mayContain(this.#filter, hash);
  }

  /** The number of the last block that begins at or before a key; 0 when none does. */
  blockWith(key: Uint8Array): number {
    return Math.max(0, this.#index.lastUpTo(key));
  }

  /** Returns a block from the cache or the disk. Returns a promise if the read is asynchronous. */
  block(at: number): CachedBlock | Promise<CachedBlock> {
    return this.cachedBlock(at) ?? this.#load(at);
  }

  /** A block, if it is in the cache. */
  cachedBlock(at: number): CachedBlock | undefined {
    const cached = this.#cached[at];
    if (cached !== undefined) cached.isUsed = true;
    return cached;
  }

  /** Reads a block for a point lookup. `find` must not retain any of its bytes, because the buffer may be reused. */
  search<Found>(at: number, find: (block: Block) => Found): Found | Promise<Found> {
    const handle = this.#handle(at);
    if (this.#cache.recordRead(handle.length, this.#lastReads, at)) {
      const loaded = this.#load(at);
      return loaded instanceof Promise
        ? loaded.then(({ block }) => find(block))
        : find(loaded.block);
    }
    const memory = this.#cache.borrow(handle.length);
    const use = (bytes: Uint8Array): Found => {
      const found = find(this.#check(bytes, handle));
      this.#cache.release(memory);
      return found;
    };
    return this.#read(handle.at, handle.length, memory, use);
  }

  #load(at: number): CachedBlock | Promise<CachedBlock> {
    const end = this.#readaheadEnd(at);
    const start = this.#handle(at).at;
    const last = this.#handle(end - 1);
    const length = last.at + last.length - start;
    return this.#read(start, length, Buffer.allocUnsafeSlow(length), (bytes) => {
      for (let next = at + 1; next < end; next++) this.#add(next, bytes, start);
      return this.#add(at, bytes, start);
    });
  }

  /** Reads synchronously if possible. Errors are always returned as a rejected promise, and never thrown. */
  #read<Result>(
    start: number,
    length: number,
    into: Uint8Array,
    use: (bytes: Uint8Array) => Result,
  ): Result | Promise<Result> {
    const bytes = this.#file.readAtOnce?.(start, length, into) ?? null;
    if (bytes === null) return this.#readAsync(start, length, into).then(use);
    try {
      return use(bytes);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  #readAsync(start: number, length: number, into: Uint8Array): Promise<Uint8Array> {
    return readWithRetries(
      this.#path,
      () => this.#file.read(start, length, into),
      (problem, what) => this.#reportError(problem, start, what),
    ).catch((error: unknown) => {
      if (error instanceof ReadError) this.onReadError(error);
      throw error;
    });
  }

  #reportError(problem: EngineProblem, byte: number, what: string): EngineFault {
    const fault = new EngineFault(problem, `${this.#path}, byte ${byte}`, what);
    this.onReadError(fault);
    return fault;
  }

  /** Returns the end of the range of blocks to read. The readahead doubles while access is sequential. */
  #readaheadEnd(at: number): number {
    this.#readaheadBlocks =
      at === this.#nextLoad ? Math.min(2 * this.#readaheadBlocks, maxReadaheadBlocks) : 1;
    let end = Math.min(at + this.#readaheadBlocks, this.blockCount);
    const start = this.#handle(at).at;
    while (end > at + 1 && this.#handle(end - 1).at - start > chunkBytes) end--;
    this.#nextLoad = end;
    return end;
  }

  /** Adds a block to the cache, unless a concurrent read already has. */
  #add(at: number, bytes: Uint8Array, start: number): CachedBlock {
    const cached = this.#cached[at];
    if (cached !== undefined) return cached;
    const handle = this.#handle(at);
    const blockData = bytes.subarray(handle.at - start, handle.at - start + handle.length);
    // Copy the block out of a shared readahead buffer, so that blocks can be evicted and freed independently.
    const block = this.#check(
      blockData.length < bytes.length ? new Uint8Array(blockData) : blockData,
      handle,
    );
    return this.#cache.add(block, this.#cached, at);
  }

  #handle(at: number): BlockHandle {
    return decodeBlockHandle(this.#index.block.value(at));
  }

  /** @throws EngineFault if the block's length or checksum does not match the index */
  #check(bytes: Uint8Array, { at, length, checksum }: BlockHandle): Block {
    if (bytes.length === length && crc32c(bytes) === checksum) return new Block(bytes);
    const what =
      bytes.length === length
        ? `checksum mismatch in a block of ${length} bytes`
        : 'the file is truncated';
    throw this.#reportError('damaged', at, what);
  }

  /**
   * Returns a function that reads blocks sequentially, with readahead and without the block cache. It must be called
   * for each block in order. A returned block is valid until the next call.
   */
  reader(): (at: number) => Block | Promise<Block> {
    let chunk: Chunk | null = null;
    let next = this.#readChunk(0);
    return (at) => {
      if (chunk !== null && at < chunk.end) return this.#blockIn(chunk, at);
      return next.then((read) => {
        if (read.end < this.blockCount) next = this.#readChunk(read.end, chunk?.memory);
        chunk = read;
        return this.#blockIn(read, at);
      });
    };
  }

  #blockIn({ start, bytes }: Chunk, at: number): Block {
    const handle = this.#handle(at);
    return this.#check(
      bytes.subarray(handle.at - start, handle.at - start + handle.length),
      handle,
    );
  }

  /** Reads about `chunkBytes` of consecutive blocks, and at least one block, starting at index `first`. */
  #readChunk(first: number, free?: Uint8Array): Promise<Chunk> {
    const start = this.#handle(first).at;
    let end = first;
    let bytes = 0;
    while (end < this.blockCount && bytes < chunkBytes) bytes += this.#handle(end++).length;
    const memory =
      free !== undefined && free.length >= bytes ? free : Buffer.allocUnsafeSlow(bytes);
    const chunk = this.#readAsync(start, bytes, memory).then((read) => ({
      start,
      end,
      bytes: read,
      memory,
    }));
    // Avoid an unhandled rejection if the scan is abandoned. A reader that awaits the chunk still gets the error.
    chunk.catch(() => {});
    return chunk;
  }

  close(): Promise<void> {
    this.#cache.drop(this.#cached);
    return this.#file.close();
  }
}

/** Blocks that were read together. */
interface Chunk {
  /** The file offset of the chunk. */
  readonly start: number;
  /** The index of the first block after the chunk. */
  readonly end: number;
  readonly bytes: Uint8Array;
  /** The backing buffer, which is reused for a later chunk to reduce garbage collection. */
  readonly memory: Uint8Array;
}

interface TableMetadata {
  readonly filter: Uint8Array;
  readonly index: BlockIndex;
}

/** @throws RangeError if the footer, filter or index does not match the manifest */
async function readMetadata(
  file: ReadableFile,
  { bytes, checksum, entries }: TableInfo,
): Promise<TableMetadata> {
  // Read one byte past the footer, to detect a file that is too long.
  const end = await file.read(bytes - footerBytes, footerBytes + 1);
  const footer = decodeFooter(end);
  if (footerChecksum(end) !== checksum || footer.entries !== entries) {
    throw new RangeError('the table does not match the manifest');
  }
  const tail = await file.read(footer.filterAt, bytes - footerBytes - footer.filterAt);
  if (crc32c(tail) !== footer.checksum) throw new RangeError('index checksum mismatch');
  const filterBytes = footer.indexAt - footer.filterAt;
  const index = new BlockIndex(new Block(tail.subarray(filterBytes)));
  return { filter: tail.subarray(0, filterBytes), index };
}
