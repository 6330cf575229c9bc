/** One reusable array of character codes for each short length. */
const codesOf = Array.from({ length: 25 }, (_, length) => Array.from({ length }, () => 0));

/** Equivalent to `bytes.toString('latin1', from, to)`, but faster for short strings. */
export function latin1(bytes: Uint8Array, from: number, to: number): string {
  const length = to - from;
  if (length >= codesOf.length) return asBuffer(bytes).toString('latin1', from, to);
  const codes = codesOf[length] as number[];
  for (let at = 0; at < length; at++) codes[at] = bytes[from + at] as number;
  return String.fromCharCode.apply(null, codes);
}

/** Views the bytes as a Buffer, without copying them. */
export const asBuffer = (bytes: Uint8Array): Buffer =>
  bytes instanceof Buffer ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
