/**
 * Schedules file reads that may miss the page cache, and therefore run in the Node.js thread pool.
 *
 * The number of concurrent reads is limited, because WAL writes share the pool's four threads and its single queue.
 *
 * The kernel prefetches only for sequential reads, so random reads would fill the page cache one block at a time. This
 * module prefetches a whole 256 KiB region once it gets several reads in a short time, like InnoDB's "random
 * read-ahead". Prefetching rarely triggers when reads are spread over many gigabytes, which would not fit in the cache.
 *
 * Node.js cannot ask whether a read would wait for the disk. A recent prefetch is the only evidence that it will not.
 */

const maxConcurrentReads = 16;

const regionBytes = 256 * 1024;

/** A file region is prefetched when it gets this many reads within a window of `periodReads` reads. */
const hotReads = 3;

/** The per-region read counts are reset after this many reads in total. */
const periodReads = 4096;

/** For how long a prefetched region is assumed to stay in the page cache. */
export const cachedMs = 10_000;

const regionOf = (offset: number): number => Math.floor(offset / regionBytes);

export type Read = (offset: number, length: number, into?: Uint8Array) => Promise<Uint8Array>;

export class PooledReads {
  #running = 0;
  readonly #waiting: (() => void)[] = [];
  /** The number of recent reads, by file and region. */
  readonly #counts = new Map<Read, Map<number, number>>();
  #reads = 0;
  /** A scratch buffer shared by all read-aheads, which only serve to fill the page cache. */
  #prefetchBuffer: Uint8Array | null = null;
  /** When the last successful prefetch began, by file and region. */
  readonly #prefetchedAtMs = new WeakMap<Read, number[]>();
  readonly #now: () => number;

  constructor(now: () => number = () => performance.now()) {
    this.#now = now;
  }

  /** Whether these bytes were prefetched so recently that reading them should not need the disk. */
  isCached(read: Read, offset: number, length: number): boolean {
    const times = this.#prefetchedAtMs.get(read) ?? [];
    const oldestMs = this.#now() - cachedMs;
    for (let region = regionOf(offset); region <= regionOf(offset + length - 1); region++)
      if ((times[region] ?? oldestMs) <= oldestMs) return false;
    return true;
  }

  /** Runs a read within the concurrency limit. `read` identifies the file, so pass the same function each time. */
  async run(read: Read, offset: number, length: number, into?: Uint8Array): Promise<Uint8Array> {
    if (this.#running < maxConcurrentReads) this.#running++;
    else await new Promise<void>((begin) => this.#waiting.push(begin));
    try {
      const region = regionOf(offset);
      if (this.#count(read, region) === hotReads) await this.#prefetch(read, region);
      return await read(offset, length, into);
    } finally {
      const next = this.#waiting.shift();
      if (next === undefined) this.#running--;
      else next();
    }
  }

  /** Counts a read, and returns how often its file region has been read since the counts were last reset. */
  #count(file: Read, region: number): number {
    if (this.#reads++ % periodReads === 0) this.#counts.clear();
    const regions = this.#counts.get(file) ?? new Map<number, number>();
    const count = (regions.get(region) ?? 0) + 1;
    this.#counts.set(file, regions.set(region, count));
    return count;
  }

  async #prefetch(read: Read, region: number): Promise<void> {
    const startMs = this.#now();
    this.#prefetchBuffer ??= new Uint8Array(regionBytes);
    try {
      await read(region * regionBytes, regionBytes, this.#prefetchBuffer);
    } catch {
      // An I/O error in another part of the region must not fail the read that caused the prefetch.
      return;
    }
    // Count anew, so that the region is prefetched again if it is still hot after `cachedMs`.
    this.#counts.get(read)?.delete(region);
    const times = this.#prefetchedAtMs.get(read) ?? [];
    times[region] = startMs;
    this.#prefetchedAtMs.set(read, times);
  }
}
