/** Reusable buffers for bytes that the consumer copies immediately, as the engine does with keys and values. */

/** Views up to this length are cached, because creating one takes longer than filling it. */
const shortBytes = 1024;

/** Longer buffers are not reused. */
const longBytes = 2 * 1024 * 1024;

export class Scratch {
  readonly #short = Buffer.allocUnsafeSlow(shortBytes);
  readonly #byLength = new Array<Buffer | null>(shortBytes).fill(null);
  #long = this.#short;

  /** Returns a buffer of this length, which is valid only until the next call. */
  take(length: number): Buffer {
    if (length < shortBytes) {
      this.#byLength[length] ??= this.#short.subarray(0, length);
      return this.#byLength[length];
    }
    if (length > longBytes) return Buffer.allocUnsafeSlow(length);
    if (length > this.#long.length)
      this.#long = Buffer.allocUnsafeSlow(Math.min(2 * length, longBytes));
    return this.#long.subarray(0, length);
  }
}
