/** Divides a run into equal time steps, aligned with the times at which nodes take their periodic samples. */

import { sampleIntervalMs } from '../../samples/sample.ts';
import type { Span } from '../timeline.ts';

export interface Steps {
  /** The time range of each step, in milliseconds since the start of the run. */
  readonly spans: readonly Span[];
  /** Returns the index in `spans` of the step that contains a sample's timestamp. The index may be out of bounds. */
  readonly stepOf: (atMs: number) => number;
}

/** Divides a time range into steps, each of which is `intervals` sampling intervals long. */
export function stepsOf(zeroMs: number, { fromMs, toMs }: Span, intervals = 1): Steps {
  const widthMs = intervals * sampleIntervalMs;
  const firstMs = Math.floor((zeroMs + fromMs) / widthMs) * widthMs;
  const stepOf = (atMs: number): number => Math.floor((atMs - firstMs) / widthMs);
  const spans = Array.from({ length: stepOf(zeroMs + toMs) + 1 }, (_, step) => {
    const startMs = firstMs - zeroMs + step * widthMs;
    return { fromMs: startMs, toMs: startMs + widthMs };
  });
  return { spans, stepOf };
}
