/**
 * Converts keys between strings and byte strings, which have one character per byte.
 *
 * Other clients may write keys that are not UTF-8. Each invalid byte 0xNN of such a key becomes the lone surrogate
 * U+DCNN, which no valid key contains. So distinct keys stay distinct, and a key that was read can be passed back.
 * (PEP 383, "surrogateescape")
 */

import { isUtf8 } from 'node:buffer';

const escapeBase = 0xdc00;
const escapedByte = /([\udc80-\udcff])/u;

/** A lead byte with as many continuation bytes as it announces, or else one byte that is not ASCII. */
const multiByteSequence =
  /[\xc0-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf7][\x80-\xbf]{3}|[\x80-\xff]/g;

/**
 * Whether a string has an unpaired surrogate. UTF-8 cannot encode those, so distinct strings would get the same bytes.
 */
export const hasLoneSurrogate = (text: string): boolean => /\p{Surrogate}/u.test(text);

/** Encodes a key. If `fromByteString` does not return the same key, it has a lone surrogate that stands for no byte. */
export function toByteString(key: string): string {
  const encodePart = (part: string, at: number): string =>
    at % 2 === 0
      ? Buffer.from(part).toString('latin1')
      : String.fromCharCode(part.charCodeAt(0) - escapeBase);
  return key.split(escapedByte).map(encodePart).join('');
}

export function fromByteString(bytes: string): string {
  const buffer = Buffer.from(bytes, 'latin1');
  return isUtf8(buffer) ? buffer.toString() : bytes.replace(multiByteSequence, decodeSequence);
}

function decodeSequence(sequence: string): string {
  const buffer = Buffer.from(sequence, 'latin1');
  if (isUtf8(buffer)) return buffer.toString();
  return String.fromCharCode(...Array.from(buffer, (byte) => escapeBase + byte));
}
