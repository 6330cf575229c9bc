/**
 * The subset of Blowfish that bcrypt needs. (Schneier, "Description of a New Variable-Length Key, 64-Bit
 * Block Cipher (Blowfish)", 1993)
 */

const keyWords = 18;
const boxWords = 1024;

export class Blowfish {
  readonly #key: Int32Array;
  /** Four S-boxes of 256 words. */
  readonly #boxes: Int32Array;
  /** The two halves of the block. */
  left = 0;
  right = 0;

  constructor() {
    const words = initialWords();
    this.#key = words.slice(0, keyWords);
    this.#boxes = words.slice(keyWords);
  }

  /** Encrypts the block. */
  encrypt(): void {
    const key = this.#key;
    const boxes = this.#boxes;
    let left = this.left ^ (key[0] as number);
    let right = this.right;
    for (let round = 1; round <= 16; round += 2) {
      right ^=
        ((((boxes[left >>> 24] as number) + (boxes[256 + ((left >>> 16) & 255)] as number)) ^
          (boxes[512 + ((left >>> 8) & 255)] as number)) +
          (boxes[768 + (left & 255)] as number)) ^
        (key[round] as number);
      left ^=
        ((((boxes[right >>> 24] as number) + (boxes[256 + ((right >>> 16) & 255)] as number)) ^
          (boxes[512 + ((right >>> 8) & 255)] as number)) +
          (boxes[768 + (right & 255)] as number)) ^
        (key[round + 1] as number);
    }
    this.left = right ^ (key[17] as number);
    this.right = left;
  }

  /**
   * Mixes a key into the tables.
   *
   * @param salt four words, which are mixed in, too
   */
  expandKey(bytes: Uint8Array, salt: readonly number[] = [0, 0, 0, 0]): void {
    for (let at = 0, next = 0; at < keyWords; at++) {
      let word = 0;
      for (let byte = 0; byte < 4; byte++) {
        word = (word << 8) | (bytes[next] as number);
        next = (next + 1) % bytes.length;
      }
      this.#key[at] = (this.#key[at] as number) ^ word;
    }
    this.left = 0;
    this.right = 0;
    let from = 0;
    for (const table of [this.#key, this.#boxes]) {
      for (let at = 0; at < table.length; at += 2) {
        this.left ^= salt[from] as number;
        this.right ^= salt[from + 1] as number;
        from ^= 2;
        this.encrypt();
        table[at] = this.left;
        table[at + 1] = this.right;
      }
    }
  }
}

let cachedWords: Int32Array | null = null;

/** The fractional part of pi, as 32-bit words. */
function initialWords(): Int32Array {
  if (cachedWords !== null) return cachedWords;
  const words = keyWords + boxWords;
  const guard = 64n;
  const one = 1n << (BigInt(32 * words) + guard);
  // Machin's formula.
  const pi = 16n * inverseTangent(5n, one) - 4n * inverseTangent(239n, one);
  const digits = ((pi - 3n * one) >> guard).toString(16).padStart(8 * words, '0');
  cachedWords = Int32Array.from({ length: words }, (_, at) =>
    Number.parseInt(digits.slice(8 * at, 8 * at + 8), 16),
  );
  return cachedWords;
}

/** The inverse tangent of 1/x. */
function inverseTangent(x: bigint, one: bigint): bigint {
  let power = one / x;
  let sum = power;
  for (let odd = 3n, sign = -1n; power > 0n; odd += 2n, sign = -sign) {
    power /= x * x;
    sum += (sign * power) / odd;
  }
  return sum;
}
