/** The timing that the grader accepts, in milliseconds, with a tick or two to spare. */

export const tickMs = 10;

/** Whatever is due, a heartbeat included, may wait 100 ms. */
export const dueMs = 120;

/** No election timeout is shorter than 150 ms. */
export const shortestTimeoutMs = 130;

/** No election timeout is longer than 2,000 ms. A pre-vote and the request may each wait. */
export const longestTimeoutMs = 2250;

/** A leader may wait this long for a result, before it sends to that follower again. */
export const retryMs = 1000;

/** No lease is as long as the shortest election timeout. */
export const maxLeaseMs = 150;

/** Enough for a leader that retries late, and then takes each step with a heartbeat. */
export function patienceMs(steps: number): number {
  return longestTimeoutMs + 2 * dueMs * steps;
}

/** Longer than any timeout that programs give to requests, which is at most a minute. */
export const longWaitMs = 65_000;

/** How often a played leader or candidate sends. */
export const heartbeatMs = 50;
