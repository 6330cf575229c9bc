/** Histogram buckets: pairs of upper bound and cumulative count, in ascending order. The last bound is +Inf. */
export type Buckets = readonly (readonly [bound: number, count: number])[];

/**
 * Estimates a quantile like Prometheus' histogram_quantile: interpolates linearly within a bucket, and clamps to the
 * last finite bound. Returns null if there are no observations.
 */
export function quantileOf(buckets: Buckets, quantile: number): number | null {
  const all = buckets.at(-1)?.[1] ?? 0;
  if (all <= 0) return null;
  const rank = quantile * all;
  let [boundBefore, countBefore] = [0, 0];
  for (const [bound, count] of buckets) {
    if (count >= rank && count > countBefore) {
      if (bound === Number.POSITIVE_INFINITY) return boundBefore;
      return boundBefore + ((bound - boundBefore) * (rank - countBefore)) / (count - countBefore);
    }
    [boundBefore, countBefore] = [bound, count];
  }
  return boundBefore;
}
