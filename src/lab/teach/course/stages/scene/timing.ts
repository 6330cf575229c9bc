/** The grader's timing limits, in milliseconds. They allow one or two ticks more than the course specifies. */

export const tickMs = 10;

/** The deadline for any required message, including a heartbeat: the course's 100 ms plus two ticks of tolerance. */
export const maxDelayMs = 120;

/** The shortest accepted election timeout: the course's 150 ms minus two ticks of tolerance. */
export const minElectionTimeoutMs = 130;

/**
 * How long the grader waits for an election: the maximum timeout of 2,000 ms, plus the allowed delays for sending
 * PreVote and RequestVote.
 */
export const maxElectionWaitMs = 2250;

/** The longest time that a leader may wait for a follower's response before it retransmits. */
export const retryMs = 1000;

/** The longest allowed read lease, which is bounded by the minimum election timeout. */
export const maxLeaseMs = 150;

/**
 * Returns a timeout for `steps` replication round trips, allowing for a leader that retries late and sends only at
 * heartbeats.
 */
export function timeoutForSteps(steps: number): number {
  return maxElectionWaitMs + 2 * maxDelayMs * steps;
}

/** A wait that outlasts any request timeout in a student's program, assuming that those are at most a minute. */
export const longWaitMs = 65_000;

/** The interval between messages from a simulated leader or candidate. */
export const heartbeatMs = 50;
