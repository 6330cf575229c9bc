import type { Exemplar, HistogramSample } from './family.ts';

/** The observation that a bucket keeps as its exemplar. */
interface StoredExemplar {
  readonly reference: string | number;
  readonly value: number;
  readonly timestampSeconds: number;
}

export interface HistogramOptions {
  readonly family: string;
  readonly upperBounds: readonly number[];
  /** The label name for exemplars, or undefined if the histogram has none. */
  readonly exemplarLabel: string | undefined;
  /** Returns the current time for exemplar timestamps, in seconds since the Unix epoch. */
  readonly nowSeconds: () => number;
}

/**
 * Counts observations, such as durations or sizes, in buckets. An observation belongs to a bucket if it is <= the
 * bucket's upper bound. Each bucket keeps, as its exemplar, the latest observation that was given a `reference`.
 */
export class Histogram {
  readonly #options: HistogramOptions;
  /** Observations in each bucket, not cumulative; the last one is `+Inf`. */
  readonly #counts: number[];
  readonly #latestExemplars: (StoredExemplar | undefined)[] = [];
  #sum = 0;

  /** @internal Created by a `Registry`. */
  constructor(options: HistogramOptions) {
    this.#options = options;
    this.#counts = new Array<number>(options.upperBounds.length + 1).fill(0);
  }

  /**
   * @param reference identifies the observed event, such as a log index; for families with an `exemplarLabel`
   * @throws RangeError when the value is NaN or infinite, because it would corrupt the sum permanently.
   */
  observe(value: number, reference?: string | number): void {
    if (!Number.isFinite(value)) {
      throw new RangeError(
        `${this.#options.family}: an observation must be a finite number, not ${value}`,
      );
    }
    const bucket = this.#bucketOf(value);
    this.#counts[bucket] = (this.#counts[bucket] ?? 0) + 1;
    this.#sum += value;
    if (reference === undefined) return;
    this.#latestExemplars[bucket] = {
      reference,
      value,
      timestampSeconds: this.#options.nowSeconds(),
    };
  }

  /** Returns the cumulative bucket counts, total count, sum and exemplars. */
  read(): Omit<HistogramSample, 'labels'> {
    let count = 0;
    const cumulative = this.#counts.map((inBucket) => {
      count += inBucket;
      return count;
    });
    return {
      cumulativeCounts: cumulative.slice(0, -1),
      count,
      sum: this.#sum,
      exemplars: this.#exemplars(),
    };
  }

  #exemplars(): (Exemplar | undefined)[] {
    const { exemplarLabel: label } = this.#options;
    if (label === undefined) return [];
    return this.#latestExemplars.map((exemplar) =>
      exemplar === undefined
        ? undefined
        : { ...exemplar, label, reference: String(exemplar.reference) },
    );
  }

  /** The first bucket whose upper bound is at or above the value. */
  #bucketOf(value: number): number {
    const { upperBounds } = this.#options;
    let low = 0;
    let high = upperBounds.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (value <= (upperBounds[middle] ?? Infinity)) high = middle;
      else low = middle + 1;
    }
    return low;
  }
}

/**
 * Upper bounds `start`, `start * factor`, `start * factor²`, ..., rounded to 12 digits so that they
 * read well (`0.003`, not `0.0030000000000000005`).
 */
export function exponentialBuckets(start: number, factor: number, count: number): number[] {
  return Array.from({ length: count }, (_, n) => Number((start * factor ** n).toPrecision(12)));
}
