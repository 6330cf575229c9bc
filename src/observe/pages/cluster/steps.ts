/** Divides a run into steps that begin when regular samples are due. */

import { sampleIntervalMs } from '../../samples/sample.ts';
import type { Span } from '../timeline.ts';

export interface Steps {
  /** In milliseconds since the start of the run. */
  readonly spans: readonly Span[];
  /** The position in `spans` of a sample's time. May be outside the list. */
  readonly stepOf: (atMs: number) => number;
}

/** @param intervals the length of a step, in intervals between samples */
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
