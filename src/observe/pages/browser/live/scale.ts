/** Computes axis ranges. */

/**
 * Returns a range of log indexes that includes all `marks`. Its ends are rounded, so that the axis rarely moves.
 */
export function scaleOf(marks: readonly number[]): { readonly from: number; readonly to: number } {
  const lowest = Math.min(...marks);
  const highest = Math.max(...marks, 1);
  const needed = Math.max(40, 1.25 * (highest - lowest));
  const span = roundUp(needed);
  const step = span / 10;
  const to = Math.ceil((highest + 1) / step) * step;
  return { from: Math.max(0, to - span), to: Math.max(to, span) };
}

/** Rounds up to 1, 2 or 5 times a power of ten. Returns 1 unless the value is positive. */
export function roundUp(value: number): number {
  if (!(value > 0)) return 1;
  const power = 10 ** Math.floor(Math.log10(value));
  return power * ([1, 2, 5, 10].find((factor) => factor * power >= value) ?? 10);
}
