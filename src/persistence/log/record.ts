/**
 * How a write-ahead log is divided into records: a header, a body, and an end mark. docs/internals/log-on-disk.md
 * also describes each byte.
 *
 * ```
 *  0  u8   kind of the body, never 0        21  u32  how much of this segment was durable when
 *  1  u64  number in the log, from 1                 this record was written
 *  9  u32  length of the body               25  u32  CRC-32C of the bytes 0 to 24, seeded with
 * 13  u32  CRC-32C of the body                       the CRC of the store ID
 * 17  u32  header CRC of the prior record  29  u8   0xa5
 * 30  …    the body, followed by the end mark 0x5a
 * ```
 *
 * Numbers are little-endian. Each record contains the previous record's checksum, which chains the whole log together.
 * The first and last byte of a header and the last byte of a record are never 0. Because segments are preallocated with
 * zeros, a 0 in one of these positions indicates a torn write rather than corruption: see segment-scan.ts.
 */

import { crc32c } from '../integrity/crc32c.ts';

export const headerBytes = 30;
/** The size of a record without its body. */
export const overheadBytes: number = headerBytes + 1;

const headerMark = 0xa5;
export const endMark = 0x5a;

/** The sequence number and checksum of the log's last record, which the next record links to. */
export interface ChainEnd {
  /** The number of the last record; 0 before the first. */
  readonly number: number;
  /** The checksum of the last record; 0 before the first. */
  readonly checksum: number;
}

export interface RecordHeader {
  readonly kind: number;
  readonly number: number;
  readonly length: number;
  readonly bodyChecksum: number;
  readonly previousChecksum: number;
  readonly durableBytes: number;
  readonly checksum: number;
}

/** Encodes consecutive records into one buffer, so that they can be appended to a segment with a single write. */
export class RecordBatch {
  #buffer: Buffer = Buffer.allocUnsafe(64 * 1024);
  #view = viewOf(this.#buffer);
  #length = 0;
  #end: ChainEnd = { number: 0, checksum: 0 };
  #number = 0;
  #checksum = 0;
  #durableBytes = 0;
  readonly #seed: number;

  /** @param seed the checksum of the store's id */
  constructor(seed: number) {
    this.#seed = seed;
  }

  /** Starts a new batch that follows the record `end`. `durableBytes` is the segment's fsynced length so far. */
  begin(end: ChainEnd, durableBytes: number): void {
    this.#end = end;
    this.#number = end.number;
    this.#checksum = end.checksum;
    this.#durableBytes = durableBytes;
    // Shrink the buffer if it grew for a large write and the previous batch used only a small part of it.
    const isTooLarge = this.#buffer.length > Math.max(4 * 1024 * 1024, 16 * this.#length);
    if (isTooLarge) this.#use(Buffer.allocUnsafe(64 * 1024));
    this.#length = 0;
  }

  get length(): number {
    return this.#length;
  }

  /** The bytes of the batch, valid until the next `begin` or `add`. */
  get bytes(): Buffer {
    return this.#buffer.subarray(0, this.#length);
  }

  /** The sequence number and checksum of the log's last record once this batch is appended. */
  get end(): ChainEnd {
    return this.#number === this.#end.number
      ? this.#end
      : { number: this.#number, checksum: this.#checksum };
  }

  /** Adds a record whose body has a known length. `fill` writes the body into the buffer. */
  add(
    kind: number,
    length: number,
    fill: (buffer: Buffer, offset: number, view: DataView) => void,
  ): void {
    const start = this.#length;
    this.#reserve(overheadBytes + length);
    const buffer = this.#buffer;
    const bodyStart = start + headerBytes;
    fill(buffer, bodyStart, this.#view);
    this.#number++;
    // The methods of a DataView compile to single instructions, unlike those of a Buffer.
    const view = this.#view;
    buffer[start] = kind;
    writeU64(view, start + 1, this.#number);
    view.setUint32(start + 9, length, true);
    view.setUint32(start + 13, crc32c(buffer, bodyStart, bodyStart + length), true);
    view.setUint32(start + 17, this.#checksum, true);
    view.setUint32(start + 21, this.#durableBytes, true);
    this.#checksum = crc32c(buffer, start, start + 25, this.#seed);
    view.setUint32(start + 25, this.#checksum, true);
    buffer[start + 29] = headerMark;
    buffer[bodyStart + length] = endMark;
    this.#length = bodyStart + length + 1;
  }

  #reserve(bytes: number): void {
    const needed = this.#length + bytes;
    if (needed <= this.#buffer.length) return;
    const larger = Buffer.allocUnsafe(Math.max(needed, 2 * this.#buffer.length));
    this.#buffer.copy(larger, 0, 0, this.#length);
    this.#use(larger);
  }

  #use(buffer: Buffer): void {
    this.#buffer = buffer;
    this.#view = viewOf(buffer);
  }
}

const viewOf = ({ buffer, byteOffset, length }: Buffer): DataView =>
  new DataView(buffer, byteOffset, length);

/** The valid header at `offset`, or null when there is none. */
export function readHeader(bytes: Buffer, offset: number, seed: number): RecordHeader | null {
  if (offset + headerBytes > bytes.length || bytes[offset + 29] !== headerMark) return null;
  const checksum = bytes.readUInt32LE(offset + 25);
  if (bytes[offset] === 0 || crc32c(bytes, offset, offset + 25, seed) !== checksum) return null;
  return unverifiedHeader(bytes, offset);
}

/** The header at `offset`, without a check of its checksum. */
export function unverifiedHeader(bytes: Buffer, offset: number): RecordHeader {
  return {
    kind: bytes[offset] ?? 0,
    number: readU64(bytes, offset + 1),
    length: bytes.readUInt32LE(offset + 9),
    bodyChecksum: bytes.readUInt32LE(offset + 13),
    previousChecksum: bytes.readUInt32LE(offset + 17),
    durableBytes: bytes.readUInt32LE(offset + 21),
    checksum: bytes.readUInt32LE(offset + 25),
  };
}

/** Whether a record's body matches the checksum in its header, and is followed by the end marker byte. */
export function isBodyIntact(bytes: Buffer, offset: number, header: RecordHeader): boolean {
  const start = offset + headerBytes;
  const end = start + header.length;
  if (end >= bytes.length || bytes[end] !== endMark) return false;
  return crc32c(bytes, start, end) === header.bodyChecksum;
}

/** Writes an integer up to 2**53 - 1. */
export function writeU64(view: DataView, offset: number, value: number): void {
  view.setUint32(offset, value >>> 0, true);
  view.setUint32(offset + 4, Math.floor(value / 2 ** 32), true);
}

export function readU64(bytes: Buffer, offset: number): number {
  const low = bytes.readUInt32LE(offset);
  const high = bytes.readUInt32LE(offset + 4);
  // Skip the multiplication for small values: V8 would store its result as a heap number (see raft/types.ts).
  return high === 0 ? low : low + high * 2 ** 32;
}
