/** The Huffman code of HPACK (RFC 7541, appendix B), and its decoder. */

/**
 * The symbols, grouped by the length of their code in bits. This is a canonical Huffman code: codes are assigned in
 * this order, so they can be derived from their lengths.
 */
const symbolsByLength: readonly (readonly [bits: number, symbols: readonly number[]])[] = [
  [5, [48, 49, 50, 97, 99, 101, 105, 111, 115, 116]],
  [
    6,
    [
      32, 37, 45, 46, 47, 51, 52, 53, 54, 55, 56, 57, 61, 65, 95, 98, 100, 102, 103, 104, 108, 109,
      110, 112, 114, 117,
    ],
  ],
  [
    7,
    [
      58, 66, 67, 68, 69, 70, 71, 72, 73, 74, 75, 76, 77, 78, 79, 80, 81, 82, 83, 84, 85, 86, 87,
      89, 106, 107, 113, 118, 119, 120, 121, 122,
    ],
  ],
  [8, [38, 42, 44, 59, 88, 90]],
  [10, [33, 34, 40, 41, 63]],
  [11, [39, 43, 124]],
  [12, [35, 62]],
  [13, [0, 36, 64, 91, 93, 126]],
  [14, [94, 125]],
  [15, [60, 96, 123]],
  [19, [92, 195, 208]],
  [20, [128, 130, 131, 162, 184, 194, 224, 226]],
  [21, [153, 161, 167, 172, 176, 177, 179, 209, 216, 217, 227, 229, 230]],
  [
    22,
    [
      129, 132, 133, 134, 136, 146, 154, 156, 160, 163, 164, 169, 170, 173, 178, 181, 185, 186, 187,
      189, 190, 196, 198, 228, 232, 233,
    ],
  ],
  [
    23,
    [
      1, 135, 137, 138, 139, 140, 141, 143, 147, 149, 150, 151, 152, 155, 157, 158, 165, 166, 168,
      174, 175, 180, 182, 183, 188, 191, 197, 231, 239,
    ],
  ],
  [24, [9, 142, 144, 145, 148, 159, 171, 206, 215, 225, 236, 237]],
  [25, [199, 207, 234, 235]],
  [26, [192, 193, 200, 201, 202, 205, 210, 213, 218, 219, 238, 240, 242, 243, 255]],
  [
    27,
    [203, 204, 211, 212, 214, 221, 222, 223, 241, 244, 245, 246, 247, 248, 250, 251, 252, 253, 254],
  ],
  [
    28,
    [
      2, 3, 4, 5, 6, 7, 8, 11, 12, 14, 15, 16, 17, 18, 19, 20, 21, 23, 24, 25, 26, 27, 28, 29, 30,
      31, 127, 220, 249,
    ],
  ],
  [30, [10, 13, 22]],
];

/** The length of the longest code. */
const maxBits = 30;

/** The Huffman codes that are `bits` long. They are consecutive numbers that start at `first`. */
interface Codes {
  readonly bits: number;
  readonly first: number;
  readonly symbols: readonly number[];
}

const lengths: readonly Codes[] = (() => {
  let next = 0;
  let before = 0;
  return symbolsByLength.map(([bits, symbols]) => {
    const first = next * 2 ** (bits - before);
    next = first + symbols.length;
    before = bits;
    return { bits, first, symbols };
  });
})();

/** Maps the next eight input bits to `(code length << 8) | symbol`, or to 0 if the code is longer. */
const shortCodeTable: Uint16Array = (() => {
  const table = new Uint16Array(256);
  for (const { bits, first, symbols } of lengths.filter((codes) => codes.bits <= 8)) {
    for (const [at, symbol] of symbols.entries()) {
      const start = (first + at) << (8 - bits);
      table.fill((bits << 8) | symbol, start, start + (1 << (8 - bits)));
    }
  }
  return table;
})();

/** A scratch buffer for the decoded string, reused between calls. */
let decoded: Buffer = Buffer.alloc(1024);

/** Decodes a Huffman-encoded Latin-1 string. Returns null if the encoding is invalid. */
export function decodeHuffman(bytes: Uint8Array, from: number, to: number): string | null {
  // No code is shorter than five bits.
  const maxLength = ((to - from) * 8) / 5;
  if (decoded.length < maxLength) decoded = Buffer.alloc(2 * maxLength);
  const text = decoded;
  let length = 0;
  /** The bits that are read and not decoded yet. */
  let held = 0;
  let heldBits = 0;
  let at = from;
  for (;;) {
    while (heldBits <= 22 && at < to) {
      held = (held << 8) | (bytes[at++] as number);
      heldBits += 8;
    }
    // At the end there may be fewer than eight bits. They are padded with zeros for the lookup.
    const isEnd = heldBits < 8;
    // The string is complete if the remaining bits are all ones, which is HPACK's padding.
    if (isEnd && held === (1 << heldBits) - 1) return text.toString('latin1', 0, length);
    const entry = shortCodeTable[
      isEnd ? held << (8 - heldBits) : held >>> (heldBits - 8)
    ] as number;
    const bits = entry >>> 8;
    if (entry !== 0 && bits <= heldBits) {
      text[length++] = entry;
      heldBits -= bits;
      held &= (1 << heldBits) - 1;
      continue;
    }
    if (isEnd) return null;
    while (heldBits < maxBits && at < to) {
      held = held * 256 + (bytes[at++] as number);
      heldBits += 8;
    }
    const start = (bits: number): number => Math.floor(held / 2 ** (heldBits - bits));
    const codes = lengths.find(
      ({ bits, first, symbols }) => bits <= heldBits && start(bits) < first + symbols.length,
    );
    const symbol = codes?.symbols[start(codes.bits) - codes.first];
    if (codes === undefined || symbol === undefined) return null;
    text[length++] = symbol;
    heldBits -= codes.bits;
    held %= 2 ** heldBits;
  }
}
