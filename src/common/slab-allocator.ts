const slabBytes = 64 * 1024;

/**
 * A slab allocator for buffers with similar lifetimes. In Node.js's shared buffer pool, one long-lived buffer keeps a
 * whole slab alive, even after all other buffers in that slab have become garbage.
 */
export class SlabAllocator {
  #slab = Buffer.alloc(0);
  #used = 0;

  /** Allocates an uninitialized buffer. */
  take(bytes: number): Buffer {
    if (bytes > slabBytes / 4) return Buffer.allocUnsafeSlow(bytes);
    if (this.#used + bytes > this.#slab.length) {
      this.#slab = Buffer.allocUnsafeSlow(slabBytes);
      this.#used = 0;
    }
    this.#used += bytes;
    return this.#slab.subarray(this.#used - bytes, this.#used);
  }

  /** Returns `bytes` if it spans its whole ArrayBuffer. Otherwise returns a copy, so the larger buffer can be freed. */
  keep(bytes: Uint8Array): Uint8Array {
    return bytes.length === bytes.buffer.byteLength ? bytes : this.copy(bytes);
  }

  copy(bytes: Uint8Array): Buffer {
    const copy = this.take(bytes.length);
    copy.set(bytes);
    return copy;
  }
}
