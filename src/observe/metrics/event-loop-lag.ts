import { type ELDHistogram, monitorEventLoopDelay, performance } from 'node:perf_hooks';
import type { Registry } from './registry.ts';

/** The sampling interval of `monitorEventLoopDelay`, in milliseconds. */
const resolutionMs = 10;

type Read = (intervals: ELDHistogram) => number;

/** Converts a measured timer interval in nanoseconds to the lag in seconds, by subtracting the expected interval. */
const lag = (intervalNs: number): number => Math.max(0, intervalNs / 1e9 - resolutionMs / 1e3);

/** Statistics of the lag since the previous scrape, in seconds. */
const statistics: readonly (readonly [name: string, words: string, read: Read])[] = [
  ['min', 'Minimum', ({ min }) => lag(min)],
  ['max', 'Maximum', ({ max }) => lag(max)],
  ['mean', 'Mean', ({ mean }) => lag(mean)],
  ['stddev', 'Standard deviation of the', ({ stddev }) => stddev / 1e9],
  ['p50', 'Median', (intervals) => lag(intervals.percentile(50))],
  ['p90', '90th percentile of the', (intervals) => lag(intervals.percentile(90))],
  ['p99', '99th percentile of the', (intervals) => lag(intervals.percentile(99))],
];

/**
 * Registers the event loop's lag under prom-client's names, and returns a function that stops the monitor. As in
 * prom-client, the statistics cover the time since the previous scrape. Unlike there, the sampling interval is
 * subtracted, so that an idle process shows no lag instead of 10 ms. The monitor wakes the process a hundred times a
 * second, so it starts only with the first scrape.
 */
export function registerEventLoopLag(registry: Registry): () => void {
  const intervals = monitorEventLoopDelay({ resolution: resolutionMs });
  let values: readonly number[] = [];
  let turnSeconds: number | undefined;
  registry.collectGauge(
    {
      name: 'nodejs_eventloop_lag_seconds',
      help: 'Time from the previous scrape to the event loop iteration that followed it, in seconds.',
      unit: 'seconds',
    },
    () => {
      intervals.enable();
      // Compute the statistics for the gauges below, which are collected after this one. There may be no samples yet.
      values = intervals.count === 0 ? [] : statistics.map(([, , read]) => read(intervals));
      // Reset the histogram only if it has samples, because a reset also discards the measurement in progress.
      if (intervals.count > 0) intervals.reset();
      const lastTurnSeconds = turnSeconds;
      const startMs = performance.now();
      setImmediate(() => {
        turnSeconds = (performance.now() - startMs) / 1e3;
      }).unref();
      return lastTurnSeconds;
    },
  );
  for (const [position, [name, helpPrefix]] of statistics.entries()) {
    registry.collectGauge(
      {
        name: `nodejs_eventloop_lag_${name}_seconds`,
        help: `${helpPrefix} event loop lag since the previous scrape, in seconds.`,
        unit: 'seconds',
      },
      () => values[position],
    );
  }
  return () => intervals.disable();
}
