/** Splits a byte stream into lines of bounded length, regardless of chunk boundaries. */

import { isUtf8 } from 'node:buffer';

export type Line =
  | { readonly kind: 'text'; readonly text: string; readonly bytes: number }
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

  /** Consumes the first `length` bytes of `chunk`, and emits each completed line. The caller may reuse `chunk` afterwards. */
  push(chunk: Buffer, length: number = chunk.length): void {
    if (!this.#emitAsciiLines(chunk, length)) this.#split(chunk.subarray(0, length));
  }

  /** Handles the usual chunk, which consists of whole lines of ASCII, by decoding it at once. Returns false for any other. */
  #emitAsciiLines(chunk: Buffer, length: number): boolean {
    if (this.#partBytes > 0 || length > this.#maxBytes || chunk[length - 1] !== newline)
      return false;
    const lines = chunk.toString(undefined, 0, length);
    if (lines.length !== length || lines.includes('\ufffd')) return false;
    for (let start = 0; start < length;) {
      const end = lines.indexOf('\n', start);
      this.#onLine({ kind: 'text', text: lines.slice(start, end), bytes: end - start });
      start = end + 1;
    }
    return true;
  }

  #split(bytes: Buffer): void {
    let start = 0;
    for (let end = bytes.indexOf(newline); end >= 0; end = bytes.indexOf(newline, start)) {
      this.#bufferPart(bytes.subarray(start, end));
      this.#finishLine();
      start = end + 1;
    }
    if (start < bytes.length) this.#bufferPart(bytes.subarray(start));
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
  return { kind: 'text', text, bytes: bytes.length };
}
