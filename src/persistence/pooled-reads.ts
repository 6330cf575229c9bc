/**
 * Reads that may go to the disk, and so use the thread pool of Node.js.
 *
 * The pool has four threads and one queue, which the log's writes share. So the number of concurrent reads is limited.
 *
 * The system reads ahead only for sequential reads. Scattered reads would bring a file into its cache block by block.
 * So a region that gets several reads in a short time is read as a whole, like the "random read-ahead" of InnoDB. That
 * is rare if the reads spread over many gigabytes, which the cache could not hold anyway.
 */

const maxRunning = 16;

const regionBytes = 256 * 1024;

/** A region is read ahead when it gets this many reads within one period. */
const hotReads = 3;

/** The length of a period, counted in reads of all regions. */
const periodReads = 4096;

export type Read = (offset: number, length: number, into?: Uint8Array) => Promise<Uint8Array>;

export class PooledReads {
  #running = 0;
  readonly #waiting: (() => void)[] = [];
  /** The reads of this period: for each file and region, and in all. */
  readonly #counts = new Map<Read, Map<number, number>>();
  #reads = 0;
  /** A scratch buffer shared by all read-aheads, which only serve to fill the page cache. */
  #discarded: Uint8Array | null = null;

  /** @param read the same function for all reads of a file */
  async run(read: Read, offset: number, length: number, into?: Uint8Array): Promise<Uint8Array> {
    if (this.#running < maxRunning) this.#running++;
    else await new Promise<void>((begin) => this.#waiting.push(begin));
    try {
      const region = Math.floor(offset / regionBytes);
      if (this.#count(read, region) === hotReads) {
        this.#discarded ??= new Uint8Array(regionBytes);
        // An I/O error in another part of the region must not fail this read.
        await read(region * regionBytes, regionBytes, this.#discarded).catch(() => {});
      }
      return await read(offset, length, into);
    } finally {
      const next = this.#waiting.shift();
      if (next === undefined) this.#running--;
      else next();
    }
  }

  /** Counts a read. Returns how many its region has had in this period. */
  #count(file: Read, region: number): number {
    if (this.#reads++ % periodReads === 0) this.#counts.clear();
    const regions = this.#counts.get(file) ?? new Map<number, number>();
    const count = (regions.get(region) ?? 0) + 1;
    this.#counts.set(file, regions.set(region, count));
    return count;
  }
}
