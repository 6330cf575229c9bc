/**
 * Compresses byte strings in the block format of LZ4. The zlib of Node.js packs tighter, but takes five times as long
 * for a few kilobytes.
 *
 * A block is a list of sequences. Each has some literal bytes, and then a match: a copy of earlier bytes.
 *
 *     token (4 bits for each length)   more of the first length   literals   distance (2 bytes)   more of the second
 *
 * The last sequence has no match. See doc/lz4_Block_format.md in github.com/lz4/lz4.
 */

/** The longest text. So every earlier position is within the reach of a match. */
export const maxTextBytes: number = 64 * 1024;

const minMatch = 4;

/** The format wants no match to begin in the last 12 bytes, and none to cover the last 5. */
const lastMatchStart = 12;
const lastLiterals = 5;

/** Copies move four bytes at a time, and may pass their end. Bytes that do not compress grow by 1 in 255. */
const slackBytes = 512;

const plain = Buffer.alloc(maxTextBytes + slackBytes);
const packed = Buffer.alloc(maxTextBytes + slackBytes);
const plainWords = new DataView(plain.buffer);
const packedWords = new DataView(packed.buffer);

/** By the hash of four bytes, where they were last seen. */
const hashBits = 11;
const positions = new Uint16Array(1 << hashBits);

/** The result is valid until the next call of this module. */
export function compress(text: string): Uint8Array {
  const end = plain.write(text, 0, maxTextBytes, 'latin1');
  if (end < text.length) throw new RangeError('the text is too long for one block');
  positions.fill(0);
  let written = 0;
  let literalsFrom = 0;
  for (let at = 1; at < end - lastMatchStart; ) {
    const word = plainWords.getInt32(at, true);
    const hash = Math.imul(word, 0x9e37_79b1) >>> (32 - hashBits);
    const earlier = positions[hash] as number;
    positions[hash] = at;
    if (plainWords.getInt32(earlier, true) !== word) {
      // The longer nothing matches, the more is skipped. So random bytes cost little.
      at += 1 + ((at - literalsFrom) >> 5);
      continue;
    }
    const length = matchLength(earlier, at, end - lastLiterals);
    written = writeLiterals(written, literalsFrom, at, length - minMatch);
    packedWords.setUint16(written, at - earlier, true);
    written = writeRest(written + 2, length - minMatch);
    at += length;
    literalsFrom = at;
  }
  return packed.subarray(0, writeLiterals(written, literalsFrom, end, 0));
}

function matchLength(earlier: number, start: number, end: number): number {
  for (let length = minMatch; start + length < end; length += 4) {
    const difference =
      plainWords.getInt32(earlier + length, true) ^ plainWords.getInt32(start + length, true);
    if (difference === 0) continue;
    const sameBytes = (31 - Math.clz32(difference & -difference)) >> 3;
    return Math.min(length + sameBytes, end - start);
  }
  return end - start;
}

/** Writes a sequence up to its distance. Returns the position behind it, like `writeRest`. */
function writeLiterals(start: number, from: number, to: number, matchCode: number): number {
  const length = to - from;
  packed[start] = (Math.min(length, 15) << 4) | Math.min(matchCode, 15);
  const at = writeRest(start + 1, length);
  for (let done = 0; done < length; done += 4)
    packedWords.setInt32(at + done, plainWords.getInt32(from + done, true), true);
  return at + length;
}

/** Writes the part of a length that its four bits cannot hold. */
function writeRest(start: number, length: number): number {
  let at = start;
  for (let rest = length - 15; rest >= 0; rest -= 255) packed[at++] = Math.min(rest, 255);
  return at;
}

/** @throws Error when it is no block of a text of at most `maxTextBytes` */
export function decompress(block: Uint8Array): string {
  const end = block.length;
  packed.set(block);
  let written = 0;
  for (let at = 0; at < end; ) {
    const token = packed[at++] as number;
    let literals = token >> 4;
    if (literals === 15) {
      do literals += packed[at] as number;
      while (packed[at++] === 255);
    }
    for (let done = 0; done < literals; done += 4)
      plainWords.setInt32(written + done, packedWords.getInt32(at + done, true), true);
    written += literals;
    at += literals;
    if (at === end && written <= maxTextBytes) return plain.toString('latin1', 0, written);
    const distance = packedWords.getUint16(at, true);
    at += 2;
    let length = (token & 15) + minMatch;
    if (length === 15 + minMatch) {
      do length += packed[at] as number;
      while (packed[at++] === 255);
    }
    if (distance === 0 || distance > written || written + length > maxTextBytes) break;
    copyMatch(written, distance, length);
    written += length;
  }
  throw new Error('a compressed value is damaged');
}

/** A match may overlap its own result. That repeats the bytes. */
function copyMatch(start: number, distance: number, length: number): void {
  const end = start + length;
  if (distance < 4) for (let at = start; at < end; at++) plain[at] = plain[at - distance] as number;
  else {
    for (let at = start; at < end; at += 4)
      plainWords.setInt32(at, plainWords.getInt32(at - distance, true), true);
  }
}
