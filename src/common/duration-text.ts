const units = [
  ['day', 86_400_000],
  ['hour', 3_600_000],
  ['minute', 60_000],
] as const;

/** A time in milliseconds for people, such as `90 seconds` or `3 days`. It is rounded down. */
export function durationText(ms: number): string {
  if (ms < 1000) return `${Math.floor(ms)} ms`;
  const [unit, unitMs] = units.find(([, length]) => ms >= 2 * length) ?? ['second', 1000];
  const count = Math.floor(ms / unitMs);
  return `${count} ${unit}${count === 1 ? '' : 's'}`;
}
