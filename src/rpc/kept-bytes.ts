/**
 * The beginning of something whose end has not come yet. It is kept in one buffer, because a list of parts
 * would take a hundred bytes for each byte of a sender that sends them one by one.
 */

const nothing = Buffer.alloc(0);

export class KeptBytes {
  #memory = nothing;
  #length = 0;

  get length(): number {
    return this.#length;
  }

  /**
   * Copies the part.
   * @param wholeLength the final length, if it is known and its memory is reserved
   */
  add(part: Uint8Array, wholeLength = 0): void {
    const length = this.#length + part.length;
    if (length > this.#memory.length) {
      // A few bytes in the pool of Node.js would keep all its other bytes alive.
      const larger = Buffer.allocUnsafeSlow(
        wholeLength >= length ? wholeLength : Math.max(length, 2 * this.#memory.length),
      );
      this.#memory.copy(larger, 0, 0, this.#length);
      this.#memory = larger;
    }
    this.#memory.set(part, this.#length);
    this.#length = length;
  }

  /** Returns all bytes, and empties the buffer. */
  take(): Buffer {
    const all = this.#memory.subarray(0, this.#length);
    this.#memory = nothing;
    this.#length = 0;
    return all;
  }
}
