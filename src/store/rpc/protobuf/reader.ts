/** Reads the primitives of the protobuf wire format. */

import { asBuffer } from '../../../common/as-buffer.ts';
import { keepHiddenClass } from '../../../common/keep-hidden-class.ts';
import { bigLeb128At, readLeb128 } from '../../../common/leb128.ts';

/** Thrown when the input is not a valid protobuf message. */
export class ProtobufError extends Error {
  override readonly name: string = 'ProtobufError';
}

export const wireTypes = {
  varint: 0,
  fixed64: 1,
  bytes: 2,
  groupStart: 3,
  groupEnd: 4,
  fixed32: 5,
} as const;

export class Reader {
  readonly bytes: Buffer;
  at: number;

  constructor(bytes: Uint8Array) {
    this.bytes = asBuffer(bytes);
    this.at = 0;
  }

  /**
   * Reads a varint. Returns a bigint if the value is not a safe integer.
   *
   * @throws ProtobufError when it is longer than 64 bits or goes past `end`
   */
  #varint(end: number): number | bigint {
    const start = this.at;
    const value = readLeb128(this, end);
    if (value <= Number.MAX_SAFE_INTEGER) return value;
    if (Number.isFinite(value)) return BigInt.asUintN(64, bigLeb128At(this.bytes, start, this.at));
    throw new ProtobufError(Number.isNaN(value) ? 'truncated varint' : 'varint is too long');
  }

  /** Reads a varint, such as a tag or a length, and truncates it to 32 bits. */
  uint32(end: number): number {
    const value = this.#varint(end);
    return typeof value === 'number' ? value >>> 0 : Number(BigInt.asUintN(32, value));
  }

  /** Reads a length prefix, and checks that this many bytes remain. */
  length(end: number): number {
    const length = this.uint32(end);
    if (length > end - this.at) throw new ProtobufError('truncated field');
    return length;
  }

  /** Reads a length-prefixed string. */
  text(end: number, encoding: 'utf8' | 'latin1'): string {
    const length = this.length(end);
    if (length === 0) return '';
    const start = this.at;
    this.at = start + length;
    return this.bytes.toString(encoding, start, this.at);
  }

  /** Reads length-prefixed bytes without copying them. */
  view(end: number): Uint8Array {
    const length = this.length(end);
    this.at += length;
    return this.bytes.subarray(this.at - length, this.at);
  }

  /** Reads an int64 as a number. Values beyond 2 ** 53 are rounded. */
  int53(end: number): number {
    const value = this.#varint(end);
    return typeof value === 'number' ? value : Number(BigInt.asIntN(64, value));
  }

  int64(end: number): bigint {
    return BigInt.asIntN(64, this.uint64(end));
  }

  uint64(end: number): bigint {
    return BigInt(this.#varint(end));
  }

  /** Skips an unknown field, as protobuf requires. */
  skip(tag: number, end: number, depth = 0): void {
    switch (tag & 7) {
      case wireTypes.varint:
        return void this.#varint(end);
      case wireTypes.fixed64:
        return this.#advance(8, end);
      case wireTypes.bytes:
        return this.#advance(this.length(end), end);
      case wireTypes.fixed32:
        return this.#advance(4, end);
      case wireTypes.groupStart:
        return this.#skipGroup(tag, end, depth);
      default:
        throw new ProtobufError(`unknown wire type ${tag & 7}`);
    }
  }

  #skipGroup(tag: number, end: number, depth: number): void {
    if (depth > 50) throw new ProtobufError('groups are nested too deeply');
    for (;;) {
      const next = this.uint32(end);
      if ((next & 7) === wireTypes.groupEnd) {
        if (next >>> 3 === tag >>> 3) return;
        throw new ProtobufError('mismatched end-group tag');
      }
      this.skip(next, end, depth + 1);
    }
  }

  #advance(bytes: number, end: number): void {
    if (bytes > end - this.at) throw new ProtobufError('truncated field');
    this.at += bytes;
  }
}

keepHiddenClass(new Reader(Buffer.alloc(0)));
