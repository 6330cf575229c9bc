/** The timing that the grader accepts, in milliseconds, with a tick or two to spare. */

export const tickMs = 10;

/** A node may delay any required message, including a heartbeat, by up to 100 ms. */
export const dueMs = 120;

/** No election timeout is shorter than 150 ms. */
export const shortestTimeoutMs = 130;

/** The longest allowed election timeout is 2,000 ms. PreVote and RequestVote may each be delayed further. */
export const longestTimeoutMs = 2250;

/** A leader may wait this long for a result, before it sends to that follower again. */
export const retryMs = 1000;

/** A lease must be shorter than the shortest election timeout. */
export const maxLeaseMs = 150;

/** A timeout long enough for a leader that retries late, and then needs one heartbeat per step. */
export function patienceMs(steps: number): number {
  return longestTimeoutMs + 2 * dueMs * steps;
}

/** Longer than any timeout that programs give to requests, which is at most a minute. */
export const longWaitMs = 65_000;

/** The interval between messages from a simulated leader or candidate. */
export const heartbeatMs = 50;
