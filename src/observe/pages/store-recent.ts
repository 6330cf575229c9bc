/** A store member's response at `/recent`: its metrics of the last minutes, for the plots of its page. */

/** A histogram's cumulative counts: one per bucket bound, followed by the total number of observations. */
export type Counts = readonly number[];

/** One sample of a member's metrics: gauges, and counters since the member started. Unknown metrics are omitted. */
export interface MetricsSample {
  /** When the sample was taken, in milliseconds on the member's monotonic clock. */
  readonly atMs: number;
  readonly values: { readonly [name in ValueName]?: number };
  readonly histograms: { readonly [name in HistogramName]?: Counts };
}

export type ValueName =
  | 'reads'
  | 'writes'
  | 'failures'
  | 'processorSeconds'
  | 'residentBytes'
  | 'keys'
  | 'revision'
  | 'stateBytes'
  | 'quotaBytes'
  | 'watches'
  | 'leases';

export type HistogramName = 'readSeconds' | 'writeSeconds' | 'syncSeconds';

export interface Recent {
  /** Identifies the process incarnation; changes on restart. */
  readonly incarnation: string;
  readonly nowMs: number;
  /** The upper bounds of each histogram's buckets. */
  readonly bounds: { readonly [name in HistogramName]?: readonly number[] };
  /** The metric samples, one per second, oldest first. */
  readonly moments: readonly MetricsSample[];
}
