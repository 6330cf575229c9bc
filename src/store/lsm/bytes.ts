/**
 * Helpers for byte strings. The engine treats keys and values as opaque bytes, and orders keys lexicographically.
 *
 * Most functions take an array with `start` and `end` offsets, because allocating a subarray would cost more than the
 * operation itself.
 */

/** Negative if `a` comes before `b`, 0 if they are the same, positive if it comes after. */
export function compareBytes(
  a: Uint8Array,
  aStart: number,
  aEnd: number,
  b: Uint8Array,
  bStart: number,
  bEnd: number,
): number {
  const shift = bStart - aStart;
  const end = Math.min(aEnd, bEnd - shift);
  for (let at = aStart; at < end; at++) {
    const difference = (a[at] as number) - (b[at + shift] as number);
    if (difference !== 0) return difference;
  }
  return aEnd - aStart - (bEnd - bStart);
}

export function compareKeys(a: Uint8Array, b: Uint8Array): number {
  return compareBytes(a, 0, a.length, b, 0, b.length);
}

/** At this length and above, `Uint8Array.set` is faster than a loop. */
const longBytes = 64;

/** Copies a part of `from` to position `at` of `to`. */
export function copyBytes(
  from: Uint8Array,
  start: number,
  end: number,
  to: Uint8Array,
  at: number,
): void {
  if (end - start >= longBytes) {
    return to.set(end - start === from.length ? from : from.subarray(start, end), at);
  }
  for (let source = start, target = at; source < end;) to[target++] = from[source++] as number;
}

/** The length of the common prefix of two byte strings. */
export function commonPrefixLength(
  a: Uint8Array,
  aStart: number,
  aEnd: number,
  b: Uint8Array,
  bStart: number,
  bEnd: number,
): number {
  const maxLength = Math.min(aEnd - aStart, bEnd - bStart);
  let length = 0;
  while (length < maxLength && a[aStart + length] === b[bStart + length]) length++;
  return length;
}

/** Returns `array` if it can hold `bytes` bytes, and otherwise a larger copy. */
export function ensureCapacity(array: Uint8Array, bytes: number): Uint8Array {
  if (bytes <= array.length) return array;
  const larger = new Uint8Array(Math.max(bytes, 2 * array.length));
  larger.set(array);
  return larger;
}

/** Reads a little-endian unsigned 32-bit integer. */
export function readUint32(bytes: Uint8Array, at: number): number {
  const low =
    (bytes[at] as number) | ((bytes[at + 1] as number) << 8) | ((bytes[at + 2] as number) << 16);
  return (low | ((bytes[at + 3] as number) << 24)) >>> 0;
}

export function writeUint32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value;
  bytes[at + 1] = value >>> 8;
  bytes[at + 2] = value >>> 16;
  bytes[at + 3] = value >>> 24;
}
