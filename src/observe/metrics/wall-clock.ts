/**
 * The wall-clock time, in seconds since the Unix epoch. Metric timestamps use the system clock because scrapers compare
 * them with their own clocks, and a monotonic clock would fall behind while the host is suspended.
 */
export function wallSeconds(): number {
  return Date.now() / 1e3;
}
