/**
 * Sorts more byte strings than fit into memory. Whenever the memory is full, its strings are sorted, and written to a
 * file as a run. A reader merges all runs, and keeps one block of each. If all strings fit into memory, no file is
 * written.
 */

import { sortSteps } from '../../mvcc/sorting.ts';
import { awaited, type Steps } from '../../mvcc/steps.ts';
import { defaultThresholds } from '../../tuning/thresholds.ts';

/** A temporary file. If its methods are synchronous, the steps of a sort can be run synchronously. */
export interface Scratch {
  write(bytes: Buffer, offset: number): void | Promise<void>;
  read(offset: number, length: number): Buffer | Promise<Buffer>;
  /** Frees the file's disk space. */
  close(): void | Promise<void>;
}

/** The memory overhead of a string, excluding its characters, in bytes. */
const overheadBytes = 40;

/** The number of blocks per run. Merging this many runs needs as much memory as building one run. */
const blocksInRun = 512;

/** A sorted sequence of strings in the file. Within a block, each string has a four-byte length prefix. */
interface Run {
  readonly offset: number;
  readonly blockLengths: readonly number[];
}

export class ExternalSort {
  readonly #scratch: Scratch;
  readonly #runBytes: number;
  readonly #runs: Run[] = [];
  #strings: string[] = [];
  #bytes = 0;
  #fileBytes = 0;

  /** @param runBytes how much memory the strings may take */
  constructor(scratch: Scratch, runBytes: number) {
    this.#scratch = scratch;
    this.#runBytes = runBytes;
  }

  /** Adds the string that consists of these parts. */
  *add(...parts: readonly string[]): Steps<void> {
    // `+` would keep the parts in memory, and also the strings that they are slices of.
    const text = parts.join('');
    this.#strings.push(text);
    this.#bytes += overheadBytes + text.length;
    if (this.#bytes >= this.#runBytes) yield* this.#writeRun();
  }

  /** Call it after the last `add`. */
  *finish(): Steps<void> {
    if (this.#runs.length > 0) yield* this.#writeRun();
    else this.#strings = [...(yield* sortSteps(this.#strings, defaultThresholds.stepPairs))];
  }

  *#writeRun(): Steps<void> {
    const strings = yield* sortSteps(this.#strings, defaultThresholds.stepPairs);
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
      if (bytes < this.#runBytes / blocksInRun && at < strings.length - 1) continue;
      // latin1 takes the low byte of each character.
      const block = Buffer.from(parts.join(''), 'latin1');
      yield this.#scratch.write(block, this.#fileBytes);
      this.#fileBytes += block.length;
      blockLengths.push(block.length);
      [parts, bytes] = [[], 0];
    }
  }

  /** Returns a function that yields the next batch of strings in sorted order, and an empty batch at the end. */
  reader(): () => Steps<readonly string[]> {
    let open = this.#runs.map((run) => new RunReader(this.#scratch, run));
    let inMemory = this.#strings;
    return function* () {
      for (const run of open) if (run.isEmpty) yield* run.readBlock();
      open = open.filter(({ isEmpty }) => !isEmpty);
      if (open.length === 0) {
        const strings = inMemory;
        inMemory = [];
        return strings;
      }
      // Strings up to the smallest last string of the current blocks are safe to emit: no unread block has a smaller
      // one.
      const bound = open.map(({ last }) => last).reduce((a, b) => (a < b ? a : b));
      const strings: string[] = [];
      for (const run of open) run.takeUpTo(bound, strings);
      return yield* sortSteps(strings, defaultThresholds.stepPairs);
    };
  }

  async close(): Promise<void> {
    this.#strings = [];
    await this.#scratch.close();
  }
}

class RunReader {
  readonly #scratch: Scratch;
  readonly #lengths: Iterator<number>;
  #offset: number;
  /** The unread strings of the current block, in reverse order. */
  readonly #strings: string[] = [];

  constructor(scratch: Scratch, { offset, blockLengths }: Run) {
    this.#scratch = scratch;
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
    const block = yield* awaited(this.#scratch.read(this.#offset, length));
    this.#offset += length;
    for (let at = 0; at < length; ) {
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
