/**
 * Unsigned numbers in LEB128, protobuf's "varint": seven bits in a byte, the lowest first. The high bit
 * is set in all bytes but the last.
 */

/** A read position in a byte array. Reading advances it. */
export interface Cursor {
  readonly bytes: Uint8Array;
  at: number;
}

/** The maximum encoded length of a 64-bit number. */
export const maxLeb128Bytes = 10;

/** How many bytes `writeLeb128` writes. */
export function leb128Bytes(value: number): number {
  let bytes = 1;
  for (let rest = value; rest > 127; rest = Math.floor(rest / 128)) bytes++;
  return bytes;
}

/** Writes a safe integer, and returns the position after it. */
export function writeLeb128(bytes: Uint8Array, start: number, value: number): number {
  let at = start;
  let rest = value;
  for (; rest > 127; rest = Math.floor(rest / 128)) bytes[at++] = (rest & 127) | 128;
  bytes[at++] = rest;
  return at;
}

/** Like `writeLeb128`, for a bigint. */
export function writeBigLeb128(bytes: Uint8Array, start: number, value: bigint): number {
  let at = start;
  let rest = value;
  for (; rest > 127n; rest >>= 7n) bytes[at++] = Number(rest & 127n) | 128;
  bytes[at++] = Number(rest);
  return at;
}

/**
 * Reads a varint and advances the cursor. Values above `Number.MAX_SAFE_INTEGER` lose precision.
 *
 * @returns NaN if it goes past `end`, and Infinity if it has more than ten bytes
 */
export function readLeb128(cursor: Cursor, end: number = cursor.bytes.length): number {
  let value = 0;
  for (let factor = 1, remaining = maxLeb128Bytes; remaining > 0; factor *= 128, remaining--) {
    if (cursor.at >= end) return Number.NaN;
    const byte = cursor.bytes[cursor.at++] as number;
    value += (byte & 127) * factor;
    if (byte < 128) return value;
  }
  return Number.POSITIVE_INFINITY;
}

/** Decodes the varint between `start` and `end` as a bigint, without loss of precision. */
export function bigLeb128At(bytes: Uint8Array, start: number, end: number): bigint {
  let value = 0n;
  for (let at = end - 1; at >= start; at--) {
    value = (value << 7n) | BigInt((bytes[at] as number) & 127);
  }
  return value;
}
