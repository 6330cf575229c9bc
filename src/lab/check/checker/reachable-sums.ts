/** Computes the possible sums of some numbers when each of them may be left out. */

/** An inclusive range of integers. */
export interface Range {
  readonly from: number;
  readonly to: number;
}

/** With more ranges than this, only the lowest and the highest sum are kept. */
const maxRanges = 4096;

export interface ReachableSums {
  /** The possible sums, as sorted, disjoint and non-adjacent ranges. */
  readonly ranges: readonly Range[];
  /** Whether every number in `ranges` is a possible sum. If false, `ranges` gives only the minimum and maximum. */
  readonly isExact: boolean;
}

/**
 * Returns all sums of `base` and a subset of `optional`. They are stored as ranges, which stay few when the numbers are
 * small.
 */
export function reachableSums(base: number, optional: readonly number[]): ReachableSums {
  let ranges: readonly Range[] = [{ from: base, to: base }];
  for (const [index, number] of optional.entries()) {
    if (number === 0) continue;
    const moved = ranges.map(({ from, to }) => ({ from: from + number, to: to + number }));
    ranges = unionOfRanges(ranges, moved);
    if (ranges.length > maxRanges) {
      return { ranges: [boundsOf(ranges, optional.slice(index + 1))], isExact: false };
    }
  }
  return { ranges, isExact: true };
}

export function isReachable({ ranges }: ReachableSums, sum: number): boolean {
  return ranges.some(({ from, to }) => from <= sum && sum <= to);
}

/** Returns the range from the minimum to the maximum sum. */
function boundsOf(ranges: readonly Range[], optional: readonly number[]): Range {
  const min = optional.reduce((sum, number) => sum + Math.min(0, number), 0);
  const max = optional.reduce((sum, number) => sum + Math.max(0, number), 0);
  return { from: (ranges[0]?.from ?? 0) + min, to: (ranges.at(-1)?.to ?? 0) + max };
}

/** Returns the union of two sorted lists of ranges. */
function unionOfRanges(a: readonly Range[], b: readonly Range[]): Range[] {
  const all = [...a, ...b].sort((one, other) => one.from - other.from);
  const ranges: { from: number; to: number }[] = [];
  for (const { from, to } of all) {
    const last = ranges.at(-1);
    if (last === undefined || from > last.to + 1) ranges.push({ from, to });
    else last.to = Math.max(last.to, to);
  }
  return ranges;
}
