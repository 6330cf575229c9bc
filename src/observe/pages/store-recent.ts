/** A store member's response at `/recent`: its metrics of the last minutes, for the plots of its page. */

/** Cumulative counts, one for each of the family's bounds, and the count of all. */
export type Counts = readonly number[];

/** Totals since the member's start, and present values. Unknown values are left out. */
export interface Moment {
  /** By the member's monotonic clock, in milliseconds. */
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
  readonly life: string;
  readonly nowMs: number;
  /** The upper bounds of each histogram's buckets. */
  readonly bounds: { readonly [name in HistogramName]?: readonly number[] };
  /** One for each second, the oldest first. */
  readonly moments: readonly Moment[];
}
