/**
 * A batch is a single log command that contains the commands of several writes. The state machine applies them in
 * order, each independently. The batch's result contains their individual results.
 *
 *     command   the kind `batch`, and for each write its length in LEB128 and its command
 *     result    for each write, the length in LEB128 and the result
 *
 * A batch of one write is that write's command, and has that write's result.
 */

import { leb128Bytes, readLeb128, writeLeb128 } from '../../../common/leb128.ts';
import { SlabAllocator } from '../../../common/slab-allocator.ts';
import type { Steps } from '../../mvcc/steps.ts';
import type { Thresholds } from '../../tuning/thresholds.ts';
import { commandKinds } from './commands.ts';
import { putsIn } from './legacy-commands.ts';

/** Slab-allocated, because commands stay in memory until a snapshot covers them. */
const logMemory = new SlabAllocator();

const omittedResult = new Uint8Array(0);

/** Encodes a batch. @param commands one or more commands, none of which is itself a batch */
export function batchOf(commands: readonly Uint8Array[]): Uint8Array {
  if (commands.length === 1) return logMemory.keep(commands[0] as Uint8Array);
  const batch = logMemory.take(1 + joinedBytes(commands));
  batch[0] = commandKinds.batch;
  let at = 1;
  for (const command of commands) at = writePart(batch, at, command);
  return batch;
}

/**
 * Splits a log command into the commands of its individual writes.
 *
 * @throws Error when it is malformed
 */
export function commandsIn(command: Uint8Array): readonly Uint8Array[] {
  if (command[0] === commandKinds.batch) return split(command, 1);
  return command[0] === commandKinds.puts ? putsIn(command) : [command];
}

/**
 * Collects the results of the writes in one log entry. Small commands can have huge results, so results beyond
 * `resultBytes` are omitted. The affected writes are still applied, but their clients get a timeout.
 */
export class BatchResult {
  readonly #isBatch: boolean;
  readonly #thresholds: Thresholds;
  readonly #results: Uint8Array[] = [];
  #bytes = 0;

  constructor(command: Uint8Array, thresholds: Thresholds) {
    this.#isBatch = command[0] === commandKinds.batch;
    this.#thresholds = thresholds;
  }

  add(result: Uint8Array): void {
    const isKept = this.#bytes < this.#thresholds.resultBytes;
    if (!isKept) this.#thresholds.onMode?.('a result is omitted');
    this.#results.push(isKept ? result : omittedResult);
    this.#bytes += result.length;
  }

  /** The result of a command that is not a batch. For the legacy `puts` command, this is the result of its last put. */
  get #last(): Uint8Array {
    return this.#results.at(-1) ?? omittedResult;
  }

  /** Encodes the batch result, yielding after each write's result. */
  *encode(): Steps<Uint8Array> {
    const results = this.#results;
    if (!this.#isBatch) return this.#last;
    const bytes = Buffer.allocUnsafe(joinedBytes(results));
    let at = 0;
    for (const result of results) {
      at = writePart(bytes, at, result);
      yield;
    }
    return bytes;
  }
}

/** Splits a batch result into the results of its writes. An omitted result is null or missing. */
export function resultsIn(result: Uint8Array, writes: number): readonly (Uint8Array | null)[] {
  if (writes === 1) return [result];
  try {
    return split(result, 0).map((each) => (each.length === 0 ? null : each));
  } catch {
    // A malformed response from the leader must not crash this member.
    return [];
  }
}

const joinedBytes = (parts: readonly Uint8Array[]): number =>
  parts.reduce((sum, { length }) => sum + leb128Bytes(length) + length, 0);

/** Writes a length-prefixed part, and returns the offset after it. */
function writePart(bytes: Buffer, start: number, part: Uint8Array): number {
  const at = writeLeb128(bytes, start, part.length);
  bytes.set(part, at);
  return at + part.length;
}

function split(bytes: Uint8Array, start: number): Uint8Array[] {
  const parts: Uint8Array[] = [];
  const cursor = { bytes, at: start };
  while (cursor.at < bytes.length) {
    const length = readLeb128(cursor);
    if (!(length <= bytes.length - cursor.at)) throw new Error('truncated batch');
    parts.push(bytes.subarray(cursor.at, cursor.at + length));
    cursor.at += length;
  }
  return parts;
}
