/**
 * A scrape: all metrics of a Maelstrom node at one moment, as a line of JSON beside its samples. A line has only the
 * families that have changed, and the first line of each process has all.
 */

export const scrapesSuffix = '.scrapes.jsonl';

export interface Scrape {
  /** In milliseconds since 1970. */
  readonly atMs: number;
  /** Only in the first line of a process. */
  readonly families?: { readonly [name: string]: ScrapedFamily };
  readonly series: { readonly [family: string]: readonly ScrapedSeries[] };
}

export interface ScrapedFamily {
  readonly type: 'counter' | 'gauge' | 'histogram';
  readonly labels: readonly string[];
  /** A histogram's buckets, without `+Inf`. */
  readonly upperBounds?: readonly number[];
}

/**
 * The label values, and the value. For a histogram, that is the sum, and it is followed by the count of each bucket.
 * These are not cumulative, and trailing zeros are omitted.
 */
export type ScrapedSeries = readonly [labels: readonly string[], value: number, ...number[]];
