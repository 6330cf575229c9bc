/**
 * A stable external merge sort of key-value records. Whenever the in-memory buffer is full, it is sorted and written to
 * a temporary file as a *run*. A reader merges the runs, holding one block of each in memory. If all records fit into
 * the buffer, no file is written.
 *
 * Keys are strings, which V8 compares natively. Values stay in buffers, which its garbage collector does not copy.
 */

import type { Bytes } from '../../mvcc/requests.ts';
import { sortSteps } from '../../mvcc/sorting.ts';
import { awaited, type Steps } from '../../mvcc/steps.ts';
import { defaultThresholds } from '../../tuning/thresholds.ts';
import { writeLatin1 } from '../state/records.ts';

/** The temporary file of an external sort. If its methods are synchronous, the whole sort can run synchronously. */
export interface TempFile {
  write(bytes: Buffer, offset: number): void | Promise<void>;
  read(offset: number, length: number): Buffer | Promise<Buffer>;
  /** Frees the file's disk space. */
  close(): void | Promise<void>;
}

/** A record of an external sort. Its value is the part of `bytes` from `start` to `end`. */
export interface SortRecord {
  readonly key: string;
  readonly bytes: Buffer;
  readonly start: number;
  readonly end: number;
}

/** The memory overhead of a record, excluding its key's characters and its value, in bytes. */
const overheadBytes = 100;

/**
 * The number of blocks in each sorted run. The merge holds one block per run in memory, so merging this many runs needs
 * as much memory as building one run.
 */
const blocksPerRun = 512;

/** In a block, a record begins with the lengths of its key and its value, in four bytes each. */
const headerBytes = 8;

/** The size of the batches in which a sort without runs is read. */
const maxBatchRecords = 500;

/** A sorted sequence of records in the file. */
interface Run {
  readonly offset: number;
  readonly blockLengths: readonly number[];
}

const byKey = ({ key: a }: SortRecord, { key: b }: SortRecord): number =>
  a < b ? -1 : a === b ? 0 : 1;

const memoryOf = ({ key, start, end }: SortRecord): number =>
  overheadBytes + key.length + end - start;

export class ExternalSort {
  /** The number of records that were added. */
  count = 0;
  readonly #tempFile: TempFile;
  readonly #runBytes: number;
  readonly #blockBytes: number;
  readonly #stepItems: number;
  readonly #runs: Run[] = [];
  #records: SortRecord[] = [];
  #bytes = 0;
  /** The buffer that receives the next values, from `#chunkEnd` on. */
  #chunk = Buffer.alloc(0);
  #chunkEnd = 0;
  #fileBytes = 0;

  /**
   * @param runBytes the memory limit for buffered records, in bytes
   * @param stepItems how many records one step sorts. Larger steps are faster, but block other work
   */
  constructor(
    tempFile: TempFile,
    runBytes: number,
    stepItems: number = defaultThresholds.stepPairs,
  ) {
    this.#stepItems = stepItems;
    this.#tempFile = tempFile;
    this.#runBytes = runBytes;
    this.#blockBytes = Math.ceil(runBytes / blocksPerRun);
  }

  /** Adds a record whose value is the concatenation of `parts`. They are copied before the first step ends. */
  *add(key: string, ...parts: readonly Bytes[]): Steps<void> {
    let length = 0;
    for (const part of parts) length += part.length;
    if (this.#chunkEnd + length > this.#chunk.length) {
      this.#chunk = Buffer.allocUnsafeSlow(Math.max(length, 8 * this.#blockBytes));
      this.#chunkEnd = 0;
    }
    const start = this.#chunkEnd;
    for (const part of parts) this.#chunkEnd = writeLatin1(this.#chunk, this.#chunkEnd, part);
    const record = { key, bytes: this.#chunk, start, end: this.#chunkEnd };
    this.count++;
    this.#records.push(record);
    this.#bytes += memoryOf(record);
    if (this.#bytes >= this.#runBytes) yield* this.#writeRun();
  }

  /** Sorts the records that are still buffered. Must be called after the last `add`, and before reading. */
  *finish(): Steps<void> {
    if (this.#runs.length > 0) yield* this.#writeRun();
    else this.#records = [...(yield* sortSteps(this.#records, this.#stepItems, byKey))];
  }

  *#writeRun(): Steps<void> {
    const records = yield* sortSteps(this.#records, this.#stepItems, byKey);
    this.#records = [];
    this.#bytes = 0;
    const blockLengths: number[] = [];
    this.#runs.push({ offset: this.#fileBytes, blockLengths });
    for (let from = 0, to = 0; from < records.length; from = to) {
      for (let bytes = 0; bytes < this.#blockBytes && to < records.length; to++)
        bytes += memoryOf(records[to] as SortRecord);
      const block = encodeBlock(records.slice(from, to));
      yield this.#tempFile.write(block, this.#fileBytes);
      this.#fileBytes += block.length;
      blockLengths.push(block.length);
    }
  }

  /** Returns a function that yields the next batch of records in sorted order, and an empty batch at the end. */
  reader(): () => Steps<readonly SortRecord[]> {
    let open = this.#runs.map((run) => new RunReader(this.#tempFile, run));
    const stepItems = this.#stepItems;
    const inMemory = this.#records;
    let position = 0;
    return function* () {
      for (const run of open) if (run.isEmpty) yield* run.readBlock();
      open = open.filter(({ isEmpty }) => !isEmpty);
      if (open.length === 0) {
        position += maxBatchRecords;
        return inMemory.slice(position - maxBatchRecords, position);
      }
      // No unread block contains a key below the smallest of the current blocks' last keys. The limiting run may
      // continue with that key, so equal keys in later runs must wait.
      const limiting = open.reduce((a, b) => (a.lastKey <= b.lastKey ? a : b));
      const { lastKey } = limiting;
      const records: SortRecord[] = [];
      let bound = `${lastKey}\0`;
      for (const run of open) {
        run.takeBelow(bound, records);
        if (run === limiting) bound = lastKey;
      }
      return yield* sortSteps(records, stepItems, byKey);
    };
  }

  async close(): Promise<void> {
    this.#records = [];
    await this.#tempFile.close();
  }
}

function encodeBlock(records: readonly SortRecord[]): Buffer {
  let length = 0;
  for (const { key, start, end } of records) length += headerBytes + key.length + end - start;
  const block = Buffer.allocUnsafe(length);
  let at = 0;
  for (const { key, bytes, start, end } of records) {
    at = block.writeUInt32LE(key.length, at);
    at = block.writeUInt32LE(end - start, at);
    at = writeLatin1(block, at, key);
    at += bytes.copy(block, at, start, end);
  }
  return block;
}

function decodeBlock(bytes: Buffer): SortRecord[] {
  const records: SortRecord[] = [];
  for (let at = 0; at < bytes.length;) {
    const start = at + headerBytes + bytes.readUInt32LE(at);
    const end = start + bytes.readUInt32LE(at + 4);
    records.push({ key: bytes.toString('latin1', at + headerBytes, start), bytes, start, end });
    at = end;
  }
  return records;
}

class RunReader {
  readonly #tempFile: TempFile;
  readonly #lengths: Iterator<number>;
  #offset: number;
  /** The unread records of the current block, in reverse order. */
  #records: SortRecord[] = [];

  constructor(tempFile: TempFile, { offset, blockLengths }: Run) {
    this.#tempFile = tempFile;
    this.#lengths = blockLengths.values();
    this.#offset = offset;
  }

  get isEmpty(): boolean {
    return this.#records.length === 0;
  }

  get lastKey(): string {
    return this.#records[0]?.key ?? '';
  }

  *readBlock(): Steps<void> {
    const { done, value: length } = this.#lengths.next();
    if (done === true) return;
    const block = yield* awaited(this.#tempFile.read(this.#offset, length));
    this.#offset += length;
    this.#records = decodeBlock(block).reverse();
  }

  takeBelow(bound: string, taken: SortRecord[]): void {
    const records = this.#records;
    while (records.length > 0 && (records[records.length - 1] as SortRecord).key < bound) {
      taken.push(records.pop() as SortRecord);
    }
  }
}
