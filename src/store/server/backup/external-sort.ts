/**
 * An external merge sort for byte strings. Whenever the in-memory buffer is full, it is sorted and written to a
 * temporary file as a *run*. A reader merges the runs, holding one block of each in memory. If all strings fit into the
 * buffer, no file is written.
 */

import { sortSteps } from '../../mvcc/sorting.ts';
import { awaited, type Steps } from '../../mvcc/steps.ts';
import { defaultThresholds } from '../../tuning/thresholds.ts';

/** The temporary file of an external sort. If its methods are synchronous, the whole sort can run synchronously. */
export interface TempFile {
  write(bytes: Buffer, offset: number): void | Promise<void>;
  read(offset: number, length: number): Buffer | Promise<Buffer>;
  /** Frees the file's disk space. */
  close(): void | Promise<void>;
}

/** The memory overhead of a string, excluding its characters, in bytes. */
const overheadBytes = 40;

/**
 * The number of blocks in each sorted run. The merge holds one block per run in memory, so merging this many runs needs
 * as much memory as building one run.
 */
const blocksPerRun = 512;

/** A sorted sequence of strings in the file. Within a block, each string has a four-byte length prefix. */
interface Run {
  readonly offset: number;
  readonly blockLengths: readonly number[];
}

export class ExternalSort {
  /** The number of strings that were added. */
  count = 0;
  readonly #tempFile: TempFile;
  readonly #runBytes: number;
  readonly #stepItems: number;
  readonly #runs: Run[] = [];
  #strings: string[] = [];
  #bytes = 0;
  #fileBytes = 0;

  /**
   * @param runBytes the memory limit for buffered strings, in bytes
   * @param stepItems how many strings one step sorts. Larger steps are faster, but block other work
   */
  constructor(
    tempFile: TempFile,
    runBytes: number,
    stepItems: number = defaultThresholds.stepPairs,
  ) {
    this.#stepItems = stepItems;
    this.#tempFile = tempFile;
    this.#runBytes = runBytes;
  }

  /** Adds the concatenation of `parts` to the strings to be sorted. */
  *add(...parts: readonly string[]): Steps<void> {
    // Use `join`, because the result of `+` would keep the parts alive, along with any strings they were sliced from.
    const text = parts.join('');
    this.count++;
    this.#strings.push(text);
    this.#bytes += overheadBytes + text.length;
    if (this.#bytes >= this.#runBytes) yield* this.#writeRun();
  }

  /** Sorts the strings that are still buffered. Must be called after the last `add`, and before reading. */
  *finish(): Steps<void> {
    if (this.#runs.length > 0) yield* this.#writeRun();
    else this.#strings = [...(yield* sortSteps(this.#strings, this.#stepItems))];
  }

  *#writeRun(): Steps<void> {
    const strings = yield* sortSteps(this.#strings, this.#stepItems);
    this.#strings = [];
    this.#bytes = 0;
    const blockLengths: number[] = [];
    this.#runs.push({ offset: this.#fileBytes, blockLengths });
    let parts: string[] = [];
    let bytes = 0;
    for (const [at, text] of strings.entries()) {
      const { length } = text;
      parts.push(String.fromCharCode(length >>> 24, length >>> 16, length >>> 8, length), text);
      bytes += overheadBytes + length;
      if (bytes < this.#runBytes / blocksPerRun && at < strings.length - 1) continue;
      // Latin-1 encoding keeps only the low byte of each character, so the length prefixes need no masking.
      const block = Buffer.from(parts.join(''), 'latin1');
      yield this.#tempFile.write(block, this.#fileBytes);
      this.#fileBytes += block.length;
      blockLengths.push(block.length);
      [parts, bytes] = [[], 0];
    }
  }

  /** Returns a function that yields the next batch of strings in sorted order, and an empty batch at the end. */
  reader(): () => Steps<readonly string[]> {
    let open = this.#runs.map((run) => new RunReader(this.#tempFile, run));
    const stepItems = this.#stepItems;
    let inMemory = this.#strings;
    return function* () {
      for (const run of open) if (run.isEmpty) yield* run.readBlock();
      open = open.filter(({ isEmpty }) => !isEmpty);
      if (open.length === 0) {
        const strings = inMemory;
        inMemory = [];
        return strings;
      }
      // Take the last string of each run's current block. Everything up to the smallest of these can be emitted,
      // because no unread block contains a smaller string.
      const bound = open.map(({ last }) => last).reduce((a, b) => (a < b ? a : b));
      const strings: string[] = [];
      for (const run of open) run.takeUpTo(bound, strings);
      return yield* sortSteps(strings, stepItems);
    };
  }

  async close(): Promise<void> {
    this.#strings = [];
    await this.#tempFile.close();
  }
}

class RunReader {
  readonly #tempFile: TempFile;
  readonly #lengths: Iterator<number>;
  #offset: number;
  /** The unread strings of the current block, in reverse order. */
  readonly #strings: string[] = [];

  constructor(tempFile: TempFile, { offset, blockLengths }: Run) {
    this.#tempFile = tempFile;
    this.#lengths = blockLengths.values();
    this.#offset = offset;
  }

  get isEmpty(): boolean {
    return this.#strings.length === 0;
  }

  get last(): string {
    return this.#strings[0] ?? '';
  }

  *readBlock(): Steps<void> {
    const { done, value: length } = this.#lengths.next();
    if (done === true) return;
    const block = yield* awaited(this.#tempFile.read(this.#offset, length));
    this.#offset += length;
    for (let at = 0; at < length;) {
      const end = at + 4 + block.readUInt32BE(at);
      this.#strings.push(block.toString('latin1', at + 4, end));
      at = end;
    }
    this.#strings.reverse();
  }

  takeUpTo(bound: string, taken: string[]): void {
    const strings = this.#strings;
    while (strings.length > 0 && (strings[strings.length - 1] as string) <= bound) {
      taken.push(strings.pop() as string);
    }
  }
}
