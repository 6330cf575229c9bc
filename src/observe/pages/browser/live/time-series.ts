/**
 * Computes recent time series from successive scrapes: rates from differences of
 * counters, quantiles from differences of histograms. Memory use is bounded.
 */

import { type Buckets, quantileOf } from '../../quantile.ts';
import type { Sample, Scrape } from './prometheus-text.ts';

/** Five minutes of points, at one scrape per second. */
export const maxPoints = 300;

/** The number of latest scrapes from which quantiles are computed. */
const windowScrapes = 10;

/** Describes how a plotted series is computed from a metric family. */
export type Source =
  /** The sum of a gauge's samples. */
  | { readonly kind: 'value'; readonly family: string }
  /** The per-second rate of a counter, summed over its label sets. */
  | {
      readonly kind: 'rate';
      readonly family: string;
      readonly where?: (labels: Sample['labels']) => boolean;
    }
  /** A quantile (0 to 1) of a histogram's recent observations, aggregated over all labels. */
  | { readonly kind: 'quantile'; readonly family: string; readonly quantile: number };

export interface Point {
  readonly atMs: number;
  /** The plotted value; null if nothing was observed, or a counter was reset. */
  readonly value: number | null;
}

/** One plotted time series, computed from successive metric scrapes. */
export class Line {
  readonly #source: Source;
  readonly #points: Point[] = [];
  #previous: { readonly atMs: number; readonly total: number } | null = null;
  readonly #buckets: Buckets[] = [];

  constructor(source: Source) {
    this.#source = source;
  }

  get points(): readonly Point[] {
    return this.#points;
  }

  add(scrape: Scrape, atMs: number): void {
    this.#points.push({ atMs, value: this.#read(scrape, atMs) });
    if (this.#points.length > maxPoints) this.#points.shift();
  }

  #read(scrape: Scrape, atMs: number): number | null {
    const source = this.#source;
    switch (source.kind) {
      case 'value':
        return sumOf(scrape.get(source.family));
      case 'rate':
        return this.#rate(sumOf(scrape.get(source.family), source.where), atMs);
      case 'quantile':
        return this.#quantile(bucketsOf(scrape.get(`${source.family}_bucket`)), source.quantile);
    }
  }

  #rate(total: number | null, atMs: number): number | null {
    const before = this.#previous;
    this.#previous = total === null ? null : { atMs, total };
    if (total === null || before === null || total < before.total) return null;
    return atMs > before.atMs ? ((total - before.total) * 1000) / (atMs - before.atMs) : null;
  }

  #quantile(buckets: Buckets, quantile: number): number | null {
    const previous = this.#buckets.at(-1);
    const wasReset = (previous?.at(-1)?.[1] ?? 0) > (buckets.at(-1)?.[1] ?? 0);
    // Restart the window after a counter reset or an empty scrape, because no valid earlier counts exist to subtract.
    if (wasReset || previous?.length === 0) this.#buckets.length = 0;
    this.#buckets.push(buckets);
    if (this.#buckets.length > windowScrapes + 1) this.#buckets.shift();
    if (this.#buckets.length < 2) return null;
    const [oldest = []] = this.#buckets;
    const countBefore = new Map(oldest);
    return quantileOf(
      buckets.map(([bound, count]) => [bound, count - (countBefore.get(bound) ?? 0)]),
      quantile,
    );
  }
}

/** Sums a metric's samples whose labels match. Returns null rather than 0 if the metric is missing. */
export function sumOf(
  samples: readonly Sample[] | undefined,
  matches: (labels: Sample['labels']) => boolean = () => true,
): number | null {
  if (samples === undefined) return null;
  return samples.reduce((sum, { labels, value }) => (matches(labels) ? sum + value : sum), 0);
}

function bucketsOf(samples: readonly Sample[] = []): Buckets {
  const counts = new Map<number, number>();
  for (const { labels, value } of samples) {
    const bound = labels['le'] === '+Inf' ? Number.POSITIVE_INFINITY : Number(labels['le']);
    counts.set(bound, (counts.get(bound) ?? 0) + value);
  }
  return [...counts].sort(([a], [b]) => a - b);
}
