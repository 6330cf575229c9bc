/** The timing that the grader accepts, in milliseconds, with a tick or two to spare. */

export const tickMs = 10;

/** Whatever is due, a heartbeat included, may wait 100 ms. */
export const dueMs = 120;

/** No election timeout is shorter than 150 ms. */
export const shortestTimeoutMs = 130;

/** No election timeout is longer than 2,000 ms. A pre-vote and the request may each wait. */
export const longestTimeoutMs = 2250;

/** Enough for a leader that retries late, and then takes each step with a heartbeat. */
export function patienceMs(steps: number): number {
  return longestTimeoutMs + 2 * dueMs * steps;
}

/** How often a played leader or candidate sends. */
export const heartbeatMs = 50;
