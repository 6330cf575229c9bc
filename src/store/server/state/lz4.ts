/**
 * Compresses byte strings in the LZ4 block format. Node.js's zlib compresses better, but takes five times as long
 * for a few kilobytes.
 *
 * A block is a list of sequences. Each has some literal bytes, and then a match: a copy of earlier bytes.
 *
 *     token (4 bits for each length)   more of the first length   literals   distance (2 bytes)   more of the second
 *
 * The last sequence has no match. See doc/lz4_Block_format.md in github.com/lz4/lz4.
 *
 * The compressor and the decompressor each keep their buffers in a closure, where V8 treats them as constants: see
 * persistence/integrity/crc32c.ts.
 */

/** The maximum input size, chosen so that a 16-bit match offset can reach every earlier position. */
export const maxInputBytes: number = 64 * 1024;

const minMatch = 4;

/** The format forbids a match that begins in the last 12 bytes, or covers the last 5. */
const lastMatchStart = 12;
const lastLiterals = 5;

/** Extra buffer space: word-sized copies may overrun their end, and incompressible input grows by 1 byte in 255. */
const slackBytes = 512;

/** Compresses the input to an LZ4 block. The returned buffer is reused by the next call. */
export const compress: (input: string | Uint8Array) => Uint8Array = createCompression();

/** @throws Error unless `block` is valid, and decompresses to at most `maxInputBytes` */
export const decompress: (block: Uint8Array) => string = createDecompression();

function createCompression(): (input: string | Uint8Array) => Uint8Array {
  const plain = Buffer.alloc(maxInputBytes + slackBytes);
  const packed = Buffer.alloc(maxInputBytes + slackBytes);
  const plainWords = new DataView(plain.buffer);
  const packedWords = new DataView(packed.buffer);
  /**
   * The match table maps a hash of six bytes to the last position of those bytes. Shorter matches are not searched for,
   * because they take as much time to process and save little space.
   */
  const hashBits = 11;
  const positions = new Uint16Array(1 << hashBits);

  const matchLength = (earlier: number, start: number, end: number): number => {
    for (let length = minMatch; start + length < end; length += 4) {
      const difference =
        plainWords.getInt32(earlier + length, true) ^ plainWords.getInt32(start + length, true);
      if (difference === 0) continue;
      const sameBytes = (31 - Math.clz32(difference & -difference)) >> 3;
      return Math.min(length + sameBytes, end - start);
    }
    return end - start;
  };

  /** Writes the extension bytes of a length that does not fit in the token's four bits. Returns the next position. */
  const writeRest = (start: number, length: number): number => {
    let at = start;
    for (let rest = length - 15; rest >= 0; rest -= 255) packed[at++] = Math.min(rest, 255);
    return at;
  };

  /** Writes the token and literals of an LZ4 sequence. Returns the position for the match distance. */
  const writeLiterals = (start: number, from: number, to: number, matchCode: number): number => {
    const length = to - from;
    packed[start] = (Math.min(length, 15) << 4) | Math.min(matchCode, 15);
    const at = writeRest(start + 1, length);
    let done = 0;
    do {
      packedWords.setInt32(at + done, plainWords.getInt32(from + done, true), true);
      packedWords.setInt32(at + done + 4, plainWords.getInt32(from + done + 4, true), true);
      packedWords.setInt32(at + done + 8, plainWords.getInt32(from + done + 8, true), true);
      done += 12;
    } while (done < length);
    return at + length;
  };

  return (input) => {
    const end = input.length;
    if (end > maxInputBytes) throw new RangeError('input is too long for one LZ4 block');
    if (typeof input === 'string') plain.write(input, 0, 'latin1');
    else plain.set(input);
    positions.fill(0);
    let written = 0;
    let literalsFrom = 0;
    const [lastStart, lastEnd] = [end - lastMatchStart, end - lastLiterals];
    for (let at = 1; at < lastStart;) {
      const word = plainWords.getInt32(at, true);
      const sixBytes = word ^ Math.imul(plainWords.getUint16(at + 4, true), 0x85eb_ca6b);
      const hash = Math.imul(sixBytes, 0x9e37_79b1) >>> (32 - hashBits);
      const earlier = positions[hash] as number;
      positions[hash] = at;
      if (plainWords.getInt32(earlier, true) !== word) {
        // Skip further ahead the longer no match is found, so that incompressible input is processed quickly.
        at += 1 + ((at - literalsFrom) >> 5);
        continue;
      }
      const length = matchLength(earlier, at, lastEnd);
      written = writeLiterals(written, literalsFrom, at, length - minMatch);
      packedWords.setUint16(written, at - earlier, true);
      written = writeRest(written + 2, length - minMatch);
      at += length;
      literalsFrom = at;
    }
    return packed.subarray(0, writeLiterals(written, literalsFrom, end, 0));
  };
}

function createDecompression(): (block: Uint8Array) => string {
  const plain = Buffer.alloc(maxInputBytes + slackBytes);
  const packed = Buffer.alloc(maxInputBytes + slackBytes);
  const plainWords = new DataView(plain.buffer);
  const packedWords = new DataView(packed.buffer);

  /** Most copies are short, and copying extra bytes is cheaper than a mispredicted loop branch. */
  const copy = (source: DataView, from: number, to: number, length: number): void => {
    let done = 0;
    do {
      plainWords.setInt32(to + done, source.getInt32(from + done, true), true);
      plainWords.setInt32(to + done + 4, source.getInt32(from + done + 4, true), true);
      plainWords.setInt32(to + done + 8, source.getInt32(from + done + 8, true), true);
      plainWords.setInt32(to + done + 12, source.getInt32(from + done + 12, true), true);
      done += 16;
    } while (done < length);
  };

  return (block) => {
    const end = block.length;
    packed.set(block);
    let written = 0;
    for (let at = 0; at < end;) {
      const token = packed[at++] as number;
      let literals = token >> 4;
      if (literals === 15) {
        do literals += packed[at] as number;
        while (packed[at++] === 255);
      }
      copy(packedWords, at, written, literals);
      written += literals;
      at += literals;
      if (at === end && written <= maxInputBytes) return plain.toString('latin1', 0, written);
      const distance = packedWords.getUint16(at, true);
      at += 2;
      let length = (token & 15) + minMatch;
      if (length === 15 + minMatch) {
        do length += packed[at] as number;
        while (packed[at++] === 255);
      }
      if (distance === 0 || distance > written || written + length > maxInputBytes) break;
      // A match may overlap the bytes that it produces, in which case it repeats a pattern.
      if (distance >= 4) copy(plainWords, written - distance, written, length);
      else
        for (let to = written; to < written + length; to++)
          plain[to] = plain[to - distance] as number;
      written += length;
    }
    throw new Error('a compressed value is damaged');
  };
}
