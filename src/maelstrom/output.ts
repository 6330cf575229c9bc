/**
 * Writes protocol lines, and nothing else, to the output: one write per event loop iteration,
 * or more if the buffer fills up.
 *
 * Maelstrom stops reading from a node after the first line that is not a message. So while a node
 * runs, `process.stdout.write`, and with it `console.log`, writes to stderr.
 */

import type { Writable } from 'node:stream';
import { inNextTurn } from '../common/timers.ts';
import { type MaelstromMessage, membersOf } from './message.ts';

/** Receives a node's messages, one by one. */
export interface MessageSink {
  /** The size of the messages that the reader has not consumed yet, in bytes. */
  readonly bufferedBytes: number;
  /** Adds a message. It may be sent at once, or at the next `flush`. */
  push(message: MaelstromMessage): void;
  /** Sends all messages, and calls `taken` once they are written or the reader has closed the stream. */
  flush(taken?: () => void): void;
}

/** Called for each line that is written, with its receiver and its size in bytes. */
export type OnLine = (dest: string, bytes: number) => void;

/** Once this many characters are buffered, they are written without waiting for the next event loop turn. */
const flushThresholdChars = 32 * 1024;

/** While the reader leaves this many bytes unread, the node stops reading its input. */
export const maxUnreadBytes: number = 64 * 1024 * 1024;

/** Pending requests and timers still produce messages then. Beyond this many bytes they are lost, as on a network. */
const maxBufferedBytes = 2 * maxUnreadBytes;

export class LineWriter implements MessageSink {
  readonly #stream: Writable;
  readonly #write: (lines: Buffer, taken?: () => void) => void;
  readonly #onLine: OnLine | null;
  #lines = '';
  /** The recipient and end offset of each buffered line. Recorded only if `onLine` is set. */
  #ends: { readonly dest: string; readonly end: number }[] = [];
  #isFlushDue = false;

  constructor(stream: Writable, onLine: OnLine | null) {
    this.#stream = stream;
    this.#onLine = onLine;
    // Bind `write` now, because `lineWriterTo` may later redirect `process.stdout.write` to stderr.
    this.#write = stream.write.bind(stream);
  }

  /** The size of the buffered output. Lines not yet passed to the stream are counted in characters, not bytes. */
  get bufferedBytes(): number {
    return this.#lines.length + this.#stream.writableLength;
  }

  push(message: MaelstromMessage): void {
    if (this.#stream.writableLength > maxBufferedBytes) return;
    this.#lines += `{${membersOf(message)}\n`;
    if (this.#onLine !== null) this.#ends.push({ dest: message.dest, end: this.#lines.length });
    if (this.#lines.length >= flushThresholdChars) return this.#writeLines();
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    inNextTurn(() => this.flush());
  }

  flush(taken?: () => void): void {
    this.#isFlushDue = false;
    this.#writeLines();
    if (taken !== undefined) this.#write(Buffer.alloc(0), taken);
  }

  #writeLines(): void {
    if (this.#lines === '') return;
    const lines = this.#lines;
    this.#lines = '';
    // Write a Buffer. If the reader is slow, V8 would keep a queued string as a rope of many small allocations.
    const bytes = Buffer.from(lines);
    if (this.#onLine !== null) this.#reportSizes(this.#onLine, lines, bytes.length);
    this.#write(bytes);
  }

  /** Reports the size of each line. If all text is ASCII, each character is one byte. */
  #reportSizes(onLine: OnLine, lines: string, bytes: number): void {
    const ends = this.#ends;
    this.#ends = [];
    const isAscii = bytes === lines.length;
    let start = 0;
    for (const { dest, end } of ends) {
      onLine(dest, isAscii ? end - start : Buffer.byteLength(lines.slice(start, end)));
      start = end;
    }
  }
}

/** Creates a writer for `output`. If it uses stdout, the default, other writes to stdout are redirected to stderr. */
export function lineWriterTo(output: Writable | undefined, onLine: OnLine | null): LineWriter {
  const writer = new LineWriter(output ?? process.stdout, onLine);
  if (output === undefined) process.stdout.write = process.stderr.write.bind(process.stderr);
  return writer;
}
