/** Reads the parts of a protobuf message from bytes. */

import { latin1 } from '../../common/latin1.ts';

/** The bytes are not a protobuf message. */
export class ProtobufFault extends Error {
  override readonly name: string = 'ProtobufFault';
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
  /** The last varint: its lower and its upper 32 bits, both without a sign. */
  #low = 0;
  #high = 0;

  constructor(bytes: Uint8Array) {
    this.bytes =
      bytes instanceof Buffer
        ? bytes
        : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    this.at = 0;
  }

  /** @throws ProtobufFault when the number is longer than 64 bits or goes past `end` */
  #varint(end: number): void {
    const { bytes } = this;
    let low = 0;
    let high = 0;
    for (let shift = 0; shift < 70; shift += 7) {
      if (this.at >= end) throw new ProtobufFault('a number is cut off');
      const byte = bytes[this.at++] as number;
      const bits = byte & 127;
      if (shift < 28) low |= bits << shift;
      else if (shift === 28) {
        low |= bits << 28;
        high = bits >>> 4;
      } else if (shift < 63) high |= bits << (shift - 32);
      else high |= (bits & 1) << 31;
      if (byte < 128) {
        this.#low = low >>> 0;
        this.#high = high >>> 0;
        return;
      }
    }
    throw new ProtobufFault('a number is too long');
  }

  /** A tag, a length, or another number of 32 bits. Higher bits are dropped. */
  uint32(end: number): number {
    const byte = this.bytes[this.at];
    if (byte !== undefined && byte < 128 && this.at < end) {
      this.at++;
      return byte;
    }
    this.#varint(end);
    return this.#low;
  }

  /** The length of what follows. */
  length(end: number): number {
    const length = this.uint32(end);
    if (length > end - this.at) throw new ProtobufFault('a field is cut off');
    return length;
  }

  /** A text or a byte string, after its length. */
  text(end: number, encoding: 'utf8' | 'latin1'): string {
    const length = this.length(end);
    if (length === 0) return '';
    const start = this.at;
    this.at = start + length;
    if (encoding === 'latin1') return latin1(this.bytes, start, this.at);
    return this.bytes.toString(encoding, start, this.at);
  }

  /** An int64 as a number. Beyond 2 ** 53 it is the nearest number. */
  int53(end: number): number {
    const byte = this.bytes[this.at];
    if (byte !== undefined && byte < 128 && this.at < end) {
      this.at++;
      return byte;
    }
    this.#varint(end);
    const high = this.#high | 0;
    return high * 2 ** 32 + this.#low;
  }

  int64(end: number): bigint {
    return BigInt.asIntN(64, this.uint64(end));
  }

  uint64(end: number): bigint {
    this.#varint(end);
    if (this.#high === 0) return BigInt(this.#low);
    return (BigInt(this.#high) << 32n) | BigInt(this.#low);
  }

  /** Skips a field that is not known, as the format demands. */
  skip(tag: number, end: number, depth = 0): void {
    switch (tag & 7) {
      case wireTypes.varint:
        return this.#varint(end);
      case wireTypes.fixed64:
        return this.#advance(8, end);
      case wireTypes.bytes:
        return this.#advance(this.length(end), end);
      case wireTypes.fixed32:
        return this.#advance(4, end);
      case wireTypes.groupStart:
        return this.#skipGroup(tag, end, depth);
      default:
        throw new ProtobufFault(`a field has the unknown type ${tag & 7}`);
    }
  }

  #skipGroup(tag: number, end: number, depth: number): void {
    if (depth > 50) throw new ProtobufFault('groups are nested too deep');
    for (;;) {
      const next = this.uint32(end);
      if ((next & 7) === wireTypes.groupEnd) {
        if (next >>> 3 === tag >>> 3) return;
        throw new ProtobufFault('a group ends that has not begun');
      }
      this.skip(next, end, depth + 1);
    }
  }

  #advance(bytes: number, end: number): void {
    if (bytes > end - this.at) throw new ProtobufFault('a field is cut off');
    this.at += bytes;
  }
}
