import { exponentialBuckets } from '../metrics/histogram.ts';

/**
 * Histogram bounds for latencies, in seconds: from 62.5 µs, for a local request or write, to 16 s, beyond the longest
 * deadline on a slow network. Each doubling has two buckets (…, 0.064, 0.096, 0.128, 0.192, …), so a quantile is
 * overestimated by at most a half. The thresholds in monitoring/alerts.yml are among these bounds.
 */
export const latencyBuckets: readonly number[] = [
  ...exponentialBuckets(0.0000625, 2, 19),
  ...exponentialBuckets(0.00009375, 2, 18),
].sort((a, b) => a - b);
