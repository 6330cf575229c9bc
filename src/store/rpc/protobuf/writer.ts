/** Writes the primitives of the protobuf wire format into a growable buffer. */

import { keepHiddenClass } from '../../../common/keep-hidden-class.ts';
import { maxLeb128Bytes, writeBigLeb128, writeLeb128 } from '../../../common/leb128.ts';

const maxSafe = BigInt(Number.MAX_SAFE_INTEGER);

export class Writer {
  #buffer: Buffer;
  #at = 0;

  /** @param memory the initial buffer, which is replaced if it is too small */
  constructor(memory: Buffer = Buffer.allocUnsafe(256)) {
    this.#buffer = memory;
  }

  /** The number of bytes written so far. */
  get length(): number {
    return this.#at;
  }

  /** Returns the written bytes. The writer must not be used afterwards. */
  finish(): Buffer {
    return this.#buffer.subarray(0, this.#at);
  }

  /** Makes room for this many more bytes. */
  #reserve(bytes: number): void {
    const needed = this.#at + bytes;
    if (needed <= this.#buffer.length) return;
    const larger = Buffer.allocUnsafe(Math.max(needed, 2 * this.#buffer.length));
    this.#buffer.copy(larger, 0, 0, this.#at);
    this.#buffer = larger;
  }

  /** Writes an integer. A negative one takes ten bytes, as an int64 does. */
  varint(value: number): void {
    if (value < 0) return this.bigVarint(BigInt(value));
    this.#reserve(maxLeb128Bytes);
    this.#at = writeLeb128(this.#buffer, this.#at, value);
  }

  /** Writes a tag, followed by a varint value. */
  field(tag: number, value: number): void {
    this.varint(tag);
    this.varint(value);
  }

  bigVarint(value: bigint): void {
    if (value >= 0n && value <= maxSafe) return this.varint(Number(value));
    this.#reserve(maxLeb128Bytes);
    this.#at = writeBigLeb128(this.#buffer, this.#at, BigInt.asUintN(64, value));
  }

  /** Writes length-prefixed bytes. A string is encoded as Latin-1. */
  byteString(value: string | Uint8Array): void {
    this.varint(value.length);
    if (typeof value !== 'string') return this.encoded(value);
    this.#reserve(value.length);
    this.#buffer.write(value, this.#at, 'latin1');
    this.#at += value.length;
  }

  /** Appends fields that are already encoded. */
  encoded(fields: Uint8Array): void {
    this.#reserve(fields.length);
    this.#buffer.set(fields, this.#at);
    this.#at += fields.length;
  }

  /** Writes a length-prefixed UTF-8 string. */
  text(value: string): void {
    const bytes = Buffer.byteLength(value);
    this.varint(bytes);
    this.#reserve(bytes);
    this.#buffer.write(value, this.#at);
    this.#at += bytes;
  }

  /** Calls `write`, and then inserts the length of its output as a prefix. */
  lengthPrefixed(write: () => void): void {
    this.#reserve(1);
    const start = this.#at++;
    write();
    const length = this.#at - start - 1;
    if (length < 128) {
      this.#buffer[start] = length;
      return;
    }
    // The length prefix needs more than the one byte that was reserved, so move the payload to make room.
    const end = this.#at;
    const extraBytes = length < 2 ** 14 ? 1 : length < 2 ** 21 ? 2 : length < 2 ** 28 ? 3 : 4;
    this.#reserve(extraBytes);
    this.#buffer.copyWithin(start + 1 + extraBytes, start + 1, end);
    this.#at = start;
    this.varint(length);
    this.#at = end + extraBytes;
  }
}

keepHiddenClass(new Writer(Buffer.alloc(0)));
