/**
 * Encodes columns of integers as text, using delta encoding and a base-64 varint. Each delta is zigzag-encoded, so its
 * lowest bit is the sign. Each character holds five bits, lowest first, and a continuation bit. Most deltas are small
 * and need one character.
 */

const alphabet = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/';

const digitOf = new Int8Array(128).fill(-1);
for (let digit = 0; digit < alphabet.length; digit++) {
  digitOf[alphabet.charCodeAt(digit)] = digit;
}

/** The greatest magnitude that a column may hold. */
export const maxColumnValue: number = 2 ** 50;

/**
 * Delta-encodes integers as text.
 *
 * @throws RangeError if a value is not an integer, or is too large
 */
export function encodeColumn(values: Iterable<number>): string {
  const parts: string[] = [];
  let previous = 0;
  for (const value of values) {
    if (!Number.isInteger(value) || Math.abs(value) > maxColumnValue) {
      throw new RangeError(`column value must be an integer within ±2^50: ${value}`);
    }
    const difference = value - previous;
    previous = value;
    let rest = difference < 0 ? -2 * difference - 1 : 2 * difference;
    // Bitwise operators would truncate timestamps to 32 bits.
    while (rest >= 32) {
      parts.push(alphabet.charAt((rest % 32) + 32));
      rest = Math.floor(rest / 32);
    }
    parts.push(alphabet.charAt(rest));
  }
  return parts.join('');
}

/** Like `encodeColumn`, for untrusted numbers: rounds them, and clamps them to the range. */
export function encodeBounded(values: readonly number[]): string {
  return encodeColumn(
    values.map((value) =>
      Math.max(-maxColumnValue, Math.min(maxColumnValue, Math.round(value) || 0)),
    ),
  );
}

/**
 * The inverse of `encodeColumn`.
 *
 * @throws RangeError unless `text` holds exactly `count` numbers
 */
export function decodeColumn(text: string, count: number): Float64Array {
  const values = new Float64Array(count);
  let at = 0;
  let value = 0;
  for (let row = 0; row < count; row++) {
    let encoded = 0;
    let scale = 1;
    let digit = 32;
    while (digit >= 32) {
      digit = digitOf[text.charCodeAt(at++)] ?? -1;
      if (digit < 0)
        throw new RangeError(`column of ${count} values is truncated or invalid at offset ${at}`);
      encoded += (digit % 32) * scale;
      scale *= 32;
    }
    value += encoded % 2 === 0 ? encoded / 2 : -(encoded + 1) / 2;
    values[row] = value;
  }
  if (at !== text.length)
    throw new RangeError(`column of ${count} values has trailing data at offset ${at}`);
  return values;
}

/** Returns the number of values in an encoded column. */
export function countColumn(text: string): number {
  let count = 0;
  for (let at = 0; at < text.length; at++) if ((digitOf[text.charCodeAt(at)] ?? 0) < 32) count++;
  return count;
}
