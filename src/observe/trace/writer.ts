/**
 * Writes a trace file during a run. Lines are buffered, and written when the buffer fills or on `flush`. Written data
 * is in the page cache, so it survives a process kill.
 */

import { closeSync, openSync, writeSync } from 'node:fs';
import { encodeEvent, encodeHeader } from './encode.ts';
import type { TraceEvent, TraceHeader } from './format.ts';

/** Receives lines in order, each with its line break. */
export interface LineSink {
  write(lines: string): void;
}

/** A line sink that writes to a file synchronously. */
export class FileSink implements LineSink {
  readonly #file: number;

  /** @throws Error when the file cannot be opened */
  constructor(path: string) {
    this.#file = openSync(path, 'w');
  }

  write(lines: string): void {
    writeAll(this.#file, lines);
  }

  close(): void {
    closeSync(this.#file);
  }
}

/** Writes the whole string synchronously, continuing after short writes. */
export function writeAll(file: number, text: string): void {
  const bytes = Buffer.from(text);
  for (let at = 0; at < bytes.length;) at += writeSync(file, bytes, at);
}

/** Buffered lines are written once they reach this many characters. */
const flushThreshold = 64 * 1024;

export class TraceWriter {
  readonly #sink: LineSink;
  #lines = '';

  constructor(sink: LineSink) {
    this.#sink = sink;
  }

  writeHeader(header: TraceHeader): void {
    this.writeLine(encodeHeader(header));
  }

  write(event: TraceEvent): void {
    this.writeLine(encodeEvent(event));
  }

  /** `line` is one JSON value, without a line break. */
  writeLine(line: string): void {
    this.#lines += `${line}\n`;
    if (this.#lines.length >= flushThreshold) this.flush();
  }

  /** Writes the collected lines. */
  flush(): void {
    if (this.#lines === '') return;
    const lines = this.#lines;
    this.#lines = '';
    this.#sink.write(lines);
  }
}
