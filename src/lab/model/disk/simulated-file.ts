/** A simulated file: its durable data, and the cached writes that a power failure may lose. */

import type { Survival } from './survival.ts';

/** The size of a sector, the unit that a disk writes atomically. */
export const sectorBytes = 512;

interface CachedWrite {
  /** The sequence number of this write within its file, starting at 0. */
  readonly order: number;
  readonly position: number;
  data: Uint8Array;
  /** Whether the write has already been flushed, successfully or not. Later fsyncs skip it. */
  isClean: boolean;
}

interface Fragment {
  readonly position: number;
  readonly data: Uint8Array;
}

export class SimulatedFile {
  /** The durable data, with spare capacity. */
  #durable: Uint8Array = new Uint8Array(0);
  #durableLength = 0;
  /** The writes in the page cache, oldest first. */
  #cached: CachedWrite[] = [];
  #writes = 0;
  #length = 0;
  #hasFailedSync = false;

  get length(): number {
    return this.#length;
  }

  get durableLength(): number {
    return this.#durableLength;
  }

  /** The number of all writes so far. */
  get writes(): number {
    return this.#writes;
  }

  read(offset: number, length: number): Uint8Array {
    const end = Math.min(this.#length, offset + length);
    const result = new Uint8Array(Math.max(0, end - offset));
    result.set(this.#durable.subarray(offset, Math.min(end, this.#durableLength)));
    for (const { position, data } of this.#cached) {
      const from = Math.max(position, offset);
      const to = Math.min(position + data.length, end);
      if (from < to) result.set(data.subarray(from - position, to - position), from - offset);
    }
    return result;
  }

  /** Adds a write to the page cache. `data` is not copied, so the caller must not modify it until it is synced. */
  write(data: Uint8Array, position: number): void {
    if (data.length === 0) return;
    this.#cached.push({ order: this.#writes++, position, data, isClean: false });
    this.#length = Math.max(this.#length, position + data.length);
  }

  /** Makes the first `writes` writes durable. */
  sync(writes: number): void {
    const [first] = this.#cached;
    if (first !== undefined && this.#cached.length === 1 && !this.#hasFailedSync) {
      // Fast path for the common case of a single cached write.
      if (first.order < writes) this.#writeDurable(this.#cached.pop() ?? first);
      return;
    }
    for (const write of this.#dirty(writes)) {
      this.#writeDurable(write);
      write.isClean = true;
      if (this.#hasFailedSync) write.data = copyOf(write.data);
    }
    // Failed writes stay in the cache, and remain readable unless overwritten.
    if (!this.#hasFailedSync) this.#cached = this.#cached.filter(({ isClean }) => !isClean);
  }

  /**
   * Simulates a failed fsync of the first `writes` writes, some of which may become durable anyway. Later fsyncs do not
   * retry the failed writes, although their data stays readable until the next crash. (Rebello and others, "Can
   * Applications Recover from fsync Failures?", 2020)
   */
  failSync(writes: number, survival: Survival): void {
    const failed = this.#dirty(writes);
    this.#keep(failed, survival);
    for (const write of failed) {
      write.isClean = true;
      write.data = copyOf(write.data);
      this.#hasFailedSync = true;
    }
  }

  /** Copies the buffers of all cached writes, because the process that owned those buffers has exited. */
  detach(): void {
    for (const write of this.#cached) write.data = copyOf(write.data);
  }

  /** Simulates a power failure: discards all unsynced data, except for the part that `survival` keeps. */
  crash(survival: Survival): void {
    const dirty = this.#dirty(this.#writes);
    this.#cached = [];
    this.#hasFailedSync = false;
    if (dirty.length > 0) this.#keep(dirty, survival);
    this.#length = this.#durableLength;
  }

  /** Flips one bit of the durable data. */
  flip(bit: number): void {
    const at = bit >> 3;
    this.#durable[at] = (this.#durable[at] ?? 0) ^ (1 << (bit & 7));
  }

  /** Truncates the durable data and the cached writes to `length`. */
  truncate(length: number): void {
    for (const write of this.#cached)
      write.data = write.data.subarray(0, Math.max(0, length - write.position));
    this.#cached = this.#cached.filter(({ data }) => data.length > 0);
    this.#durableLength = Math.min(length, this.#durableLength);
    this.#length = this.#durableLength;
    this.#durable.fill(0, length);
  }

  copy(): SimulatedFile {
    const copy = new SimulatedFile();
    copy.#durable = copyOf(this.#durable, this.#durableLength);
    copy.#durableLength = this.#durableLength;
    copy.#cached = this.#cached.map((write) => ({ ...write, data: copyOf(write.data) }));
    copy.#writes = this.#writes;
    copy.#length = this.#length;
    copy.#hasFailedSync = this.#hasFailedSync;
    return copy;
  }

  #dirty(writes: number): CachedWrite[] {
    return this.#cached.filter(({ order, isClean }) => order < writes && !isClean);
  }

  #keep(writes: readonly CachedWrite[], survival: Survival): void {
    const written = writes.reduce((sum, { data }) => sum + data.length, 0);
    let remaining = survival.bytes(written);
    if (remaining === null) return this.#keepSectors(writes, survival);
    for (const { position, data } of writes) {
      if (remaining <= 0) return;
      this.#writeDurable({ position, data: data.subarray(0, remaining) });
      remaining -= data.length;
    }
  }

  #keepSectors(writes: readonly CachedWrite[], survival: Survival): void {
    const sectors = new Map<number, Fragment[]>();
    for (const { position, data } of writes) {
      const end = position + data.length;
      for (let from = position; from < end;) {
        const sector = Math.floor(from / sectorBytes);
        const to = Math.min(end, (sector + 1) * sectorBytes);
        const fragments = sectors.get(sector) ?? [];
        fragments.push({ position: from, data: data.subarray(from - position, to - position) });
        sectors.set(sector, fragments);
        from = to;
      }
    }
    for (const fragments of sectors.values()) {
      for (const fragment of fragments.slice(0, survival.sector(fragments.length))) {
        this.#writeDurable(fragment);
      }
    }
  }

  #writeDurable({ position, data }: Fragment): void {
    const end = position + data.length;
    if (end > this.#durable.length) {
      const grown = new Uint8Array(Math.max(end, 2 * this.#durable.length));
      grown.set(this.#durable);
      this.#durable = grown;
    }
    this.#durable.set(data, position);
    this.#durableLength = Math.max(this.#durableLength, end);
  }
}

/** Copies the first `length` bytes. `slice` is not suitable, because on a Buffer it returns a view. */
export function copyOf(data: Uint8Array, length: number = data.length): Uint8Array {
  return new Uint8Array(data.subarray(0, length));
}
