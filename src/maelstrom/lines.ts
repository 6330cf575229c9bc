/** Splits a byte stream into lines of bounded length, regardless of chunk boundaries. */

import { isAscii, isUtf8 } from 'node:buffer';
import { JsonTexts } from '../machine/json.ts';

export type Line =
  | {
      readonly kind: 'text';
      readonly text: string;
      readonly bytes: number;
      /** The batch of lines that was decoded together with this line, if any. Pass it on to `parseJson`. */
      readonly batch: JsonTexts | null;
    }
  /** `text` is the line with invalid UTF-8 replaced, or its beginning if the line was too long. */
  | { readonly kind: 'faulty'; readonly fault: string; readonly text: string };

const newline = 0x0a;

/** The number of leading bytes kept from an oversized line. */
const prefixBytes = 1024;

export class LineReader {
  readonly #maxBytes: number;
  readonly #onLine: (line: Line) => void;
  /** The beginning of a line whose end has not arrived yet. */
  #parts: Buffer[] = [];
  #partBytes = 0;
  #isOversized = false;

  /** @param maxBytes the maximum line length. A longer line is truncated and reported as faulty */
  constructor(maxBytes: number, onLine: (line: Line) => void) {
    this.#maxBytes = maxBytes;
    this.#onLine = onLine;
  }

  /** Consumes a chunk of input, and emits each completed line. The caller may reuse `chunk` afterwards. */
  push(chunk: Buffer): void {
    let start = 0;
    if (this.#partBytes > 0) {
      start = chunk.indexOf(newline) + 1;
      if (start === 0) return this.#bufferPart(chunk);
      this.#bufferPart(chunk.subarray(0, start - 1));
      this.#finishLine();
    }
    const end = chunk.lastIndexOf(newline) + 1;
    if (end > start) this.#emitLines(chunk.subarray(start, end));
    if (end < chunk.length) this.#bufferPart(chunk.subarray(end));
  }

  /** Handles complete lines. */
  #emitLines(bytes: Buffer): void {
    if (bytes.length > this.#maxBytes || !isAscii(bytes)) return this.#emitEachLine(bytes);
    // Most lines are ASCII, and decoding many at once is cheaper.
    const text = bytes.toString('latin1');
    const batch = new JsonTexts(text);
    let start = 0;
    for (let end = text.indexOf('\n'); end >= 0; end = text.indexOf('\n', start)) {
      const line = text.slice(start, end);
      this.#onLine({ kind: 'text', text: line, bytes: end - start, batch });
      start = end + 1;
    }
  }

  #emitEachLine(bytes: Buffer): void {
    let start = 0;
    for (let end = bytes.indexOf(newline); end >= 0; end = bytes.indexOf(newline, start)) {
      this.#bufferPart(bytes.subarray(start, end));
      this.#finishLine();
      start = end + 1;
    }
  }

  /** The beginning of the line whose end has not arrived yet. */
  get unfinished(): string {
    return Buffer.concat(this.#parts).subarray(0, prefixBytes).toString();
  }

  /** Ends the stream. The last line need not end in a newline. */
  end(): void {
    if (this.#partBytes > 0) this.#finishLine();
  }

  #bufferPart(part: Buffer): void {
    this.#partBytes += part.length;
    if (this.#isOversized) return;
    this.#parts.push(Buffer.from(part));
    if (this.#partBytes > this.#maxBytes) {
      this.#isOversized = true;
      this.#parts = [Buffer.concat(this.#parts).subarray(0, prefixBytes)];
    }
  }

  #finishLine(): void {
    const [first] = this.#parts;
    const bytes =
      this.#parts.length === 1 && first !== undefined ? first : Buffer.concat(this.#parts);
    const length = this.#partBytes;
    const isOversized = this.#isOversized;
    this.#parts = [];
    this.#partBytes = 0;
    this.#isOversized = false;
    this.#onLine(decode(bytes, isOversized ? length : null));
  }
}

function decode(bytes: Buffer, oversizedLength: number | null): Line {
  const text = bytes.toString('utf8');
  if (oversizedLength !== null) {
    return { kind: 'faulty', fault: `${oversizedLength} bytes long`, text };
  }
  // Invalid UTF-8 is decoded to U+FFFD, but the sender may also have sent U+FFFD itself.
  if (text.includes('\ufffd') && !isUtf8(bytes)) {
    return { kind: 'faulty', fault: 'not UTF-8', text };
  }
  return { kind: 'text', text, bytes: bytes.length, batch: null };
}
