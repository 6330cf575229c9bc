/**
 * All visited states in order, each a short row of numbers.
 *
 * Rows are stored and compared completely, so two states are never confused, which can happen in
 * checkers that store only hashes. A row takes four bytes per number, plus about 24 bytes of overhead.
 */

const chunkLength = 1 << 20;

export class StateSet {
  readonly #chunks: Int32Array[] = [new Int32Array(chunkLength)];
  #used = 0;
  #starts: Float64Array = new Float64Array(1024);
  #parents: Int32Array = new Int32Array(1024);
  #slots: Int32Array = new Int32Array(4096).fill(-1);
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** Adds a row that was reached from `parent`. Returns false if the set already contains the row. */
  add(row: readonly number[], parent: number): boolean {
    const mask = this.#slots.length - 1;
    let slot = hashOf(row) & mask;
    for (;;) {
      const known = this.#slots[slot] ?? -1;
      if (known < 0) break;
      if (this.#matchesAt(known, row)) return false;
      slot = (slot + 1) & mask;
    }
    this.#slots[slot] = this.#size;
    this.#store(row, parent);
    if (2 * this.#size > this.#slots.length) this.#grow();
    return true;
  }

  rowOf(index: number): number[] {
    const start = this.#starts[index] ?? 0;
    const chunk = this.#chunkOf(start);
    const offset = start % chunkLength;
    const length = chunk[offset] ?? 0;
    return Array.from(chunk.subarray(offset + 1, offset + 1 + length));
  }

  parentOf(index: number): number {
    return this.#parents[index] ?? -1;
  }

  #store(row: readonly number[], parent: number): void {
    const needed = row.length + 1;
    const freeLength = this.#chunks.length * chunkLength - this.#used;
    if (needed > freeLength) {
      this.#used = this.#chunks.length * chunkLength;
      this.#chunks.push(new Int32Array(chunkLength));
    }
    if (this.#size === this.#starts.length) {
      this.#starts = copyInto(this.#starts, new Float64Array(2 * this.#size));
      this.#parents = copyInto(this.#parents, new Int32Array(2 * this.#size));
    }
    const chunk = this.#chunkOf(this.#used);
    const offset = this.#used % chunkLength;
    chunk[offset] = row.length;
    chunk.set(row, offset + 1);
    this.#starts[this.#size] = this.#used;
    this.#parents[this.#size] = parent;
    this.#used += needed;
    this.#size++;
  }

  #matchesAt(index: number, row: readonly number[]): boolean {
    const start = this.#starts[index] ?? 0;
    const chunk = this.#chunkOf(start);
    const offset = start % chunkLength;
    if (chunk[offset] !== row.length) return false;
    for (let i = 0; i < row.length; i++) if (chunk[offset + 1 + i] !== row[i]) return false;
    return true;
  }

  #chunkOf(start: number): Int32Array {
    const chunk = this.#chunks[Math.floor(start / chunkLength)];
    if (chunk === undefined) throw new RangeError(`row offset ${start} is out of range`);
    return chunk;
  }

  #grow(): void {
    const slots = new Int32Array(2 * this.#slots.length).fill(-1);
    const mask = slots.length - 1;
    for (let index = 0; index < this.#size; index++) {
      let slot = hashOf(this.rowOf(index)) & mask;
      while ((slots[slot] ?? -1) >= 0) slot = (slot + 1) & mask;
      slots[slot] = index;
    }
    this.#slots = slots;
  }
}

function copyInto<Numbers extends Float64Array | Int32Array>(from: Numbers, to: Numbers): Numbers {
  to.set(from);
  return to;
}

/** Hashes a state with 32-bit MurmurHash3. Collisions only cost time, because states are also compared in full. */
function hashOf(row: readonly number[]): number {
  let hash = row.length;
  for (const value of row) {
    let bits = Math.imul(value, 0xcc9e2d51);
    bits = (bits << 15) | (bits >>> 17);
    hash ^= Math.imul(bits, 0x1b873593);
    hash = (hash << 13) | (hash >>> 19);
    hash = (Math.imul(hash, 5) + 0xe6546b64) | 0;
  }
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}
