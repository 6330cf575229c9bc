/**
 * The data that a registry passes to an encoder: metric families with validated, sorted and deduplicated samples.
 *
 * A metric family is the set of time series with the same name, type and help text. Each sample is the value for one
 * combination of label values. These types decouple counters, gauges and histograms from the text formats.
 */

/** The supported metric types, named as in the exposition formats. */
export type FamilyType = 'counter' | 'gauge' | 'histogram';

/** The fixed properties of a registered metric family. Documentation is generated from them. */
export interface Family {
  /** The name under which the family was registered. */
  readonly name: string;
  readonly type: FamilyType;
  /** The metric's HELP text, in one sentence. */
  readonly help: string;
  /**
   * The label names, in the order in which label values must be given. Empty for a metric without labels.
   */
  readonly labels: readonly string[];
  /**
   * Base unit (`seconds`, `bytes`, ...), which is also the suffix of the name, if one was declared.
   */
  readonly unit: string | undefined;
  /** The label of a histogram's exemplars, if it has any. */
  readonly exemplarLabel: string | undefined;
}

/** One value of a counter or gauge. */
export interface Sample {
  /** Values of the family's labels, in their order. */
  readonly labels: readonly string[];
  readonly value: number;
}

/** The bucket counts, total count and sum of a histogram, for one combination of label values. */
export interface HistogramSample {
  /** Values of the family's labels, in their order. */
  readonly labels: readonly string[];
  /** For each bucket, the number of observations at or below its upper bound. */
  readonly cumulativeCounts: readonly number[];
  /** The total number of observations, which equals the `+Inf` bucket. */
  readonly count: number;
  /** The sum of all observations. */
  readonly sum: number;
  /** The exemplar of each bucket, with `+Inf` last. Undefined or missing for a bucket without one. */
  readonly exemplars: readonly (Exemplar | undefined)[];
}

/** An OpenMetrics exemplar: one observed value, with a label that identifies the event behind it. */
export interface Exemplar {
  /** The exemplar's label name. */
  readonly label: string;
  /** The exemplar's label value, which identifies the event, such as a log index. */
  readonly reference: string;
  /** The observed value. */
  readonly value: number;
  /** When the value was observed, in seconds since the Unix epoch. */
  readonly timestampSeconds: number;
}

/** A counter or gauge family with its samples at one moment. */
export interface ScalarFamily extends Family {
  readonly type: 'counter' | 'gauge';
  readonly samples: readonly Sample[];
}

/** A histogram family with its samples at one moment. */
export interface HistogramFamily extends Family {
  readonly type: 'histogram';
  /** Inclusive upper bounds of the buckets, ascending, without `+Inf`. */
  readonly upperBounds: readonly number[];
  readonly samples: readonly HistogramSample[];
}

/** A family with its samples; samples are sorted by label values. */
export type CollectedFamily = ScalarFamily | HistogramFamily;

/** An exposition format for metric families. */
export interface Encoding {
  /** The media type in the `Accept` and `Content-Type` headers. */
  readonly mediaType: string;
  /** The format's version, a part of `Content-Type`. */
  readonly version: string;
  /** Encodes the families that `Registry.collect` returns. */
  readonly encode: (families: readonly CollectedFamily[]) => string;
}

/** Value of the `Content-Type` header. */
export function contentTypeOf({ mediaType, version }: Encoding): string {
  return `${mediaType}; version=${version}; charset=utf-8`;
}
