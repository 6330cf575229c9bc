/**
 * Writes protocol lines, and nothing else, to the output: one write for all messages that result from the same
 * input, or more if the buffer fills up.
 *
 * Maelstrom stops reading from a node after the first line that is not a message. So while a node
 * runs, `process.stdout.write`, and with it `console.log`, writes to stderr.
 */

import { writeSync } from 'node:fs';
import type { Writable } from 'node:stream';
import type { MaelstromMessage } from './message.ts';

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

/** Once this many bytes are buffered, they are written at once. */
const flushThresholdBytes = 32 * 1024;

/** While the reader leaves this many bytes unread, the node stops reading its input. */
export const maxUnreadBytes: number = 64 * 1024 * 1024;

/** Pending requests and timers still produce messages then. Beyond this many bytes they are lost, as on a network. */
const maxBufferedBytes = 2 * maxUnreadBytes;

export class LineWriter implements MessageSink {
  readonly #stream: Writable;
  readonly #write: (lines: Buffer, taken?: () => void) => void;
  readonly #onLine: OnLine | null;
  /** The stream's file descriptor, if lines may be written to it directly. */
  readonly #fd: number | null;
  #lines = '';
  #bytes = 0;

  constructor(stream: Writable, onLine: OnLine | null, fd: number | null = null) {
    this.#stream = stream;
    this.#onLine = onLine;
    this.#fd = fd;
    // Bind `write` now, because `lineWriterTo` may later redirect `process.stdout.write` to stderr.
    this.#write = stream.write.bind(stream);
  }

  get bufferedBytes(): number {
    return this.#bytes + this.#stream.writableLength;
  }

  push(message: MaelstromMessage): void {
    if (this.#stream.writableLength > maxBufferedBytes) return;
    const line = `${JSON.stringify(message)}\n`;
    const bytes = Buffer.byteLength(line);
    this.#lines += line;
    this.#bytes += bytes;
    this.#onLine?.(message.dest, bytes);
    if (this.#bytes >= flushThresholdBytes) this.#writeLines();
  }

  flush(taken?: () => void): void {
    this.#writeLines();
    if (taken !== undefined) this.#write(Buffer.alloc(0), taken);
  }

  #writeLines(): void {
    const lines = this.#lines;
    const bytes = this.#bytes;
    if (bytes === 0) return;
    this.#lines = '';
    this.#bytes = 0;
    const written = this.#writeDirectly(lines);
    // Write a Buffer. If the reader is slow, V8 would keep a queued string as a rope of many small allocations.
    if (written < bytes) this.#write(Buffer.from(lines).subarray(written));
  }

  /**
   * Bypasses the stream while it has nothing queued, which saves about a tenth of a node's CPU time. Returns the number
   * of bytes that the pipe has taken.
   */
  #writeDirectly(lines: string): number {
    if (this.#fd === null || this.#stream.writableLength > 0) return 0;
    try {
      return writeSync(this.#fd, lines);
    } catch {
      // The stream waits for a full pipe, and reports any other error.
      return 0;
    }
  }
}

/** Creates a writer for `output`. If it uses stdout, the default, other writes to stdout are redirected to stderr. */
export function lineWriterTo(output: Writable | undefined, onLine: OnLine | null): LineWriter {
  if (output !== undefined) return new LineWriter(output, onLine);
  const { stdout, stderr } = process;
  const writer = new LineWriter(stdout, onLine, stdout.isTTY ? null : (stdout.fd ?? null));
  stdout.write = stderr.write.bind(stderr);
  return writer;
}
