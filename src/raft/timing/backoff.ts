/**
 * Backoff: a node waits longer before each repetition of an unsuccessful request. Otherwise an
 * overloaded network would get even more messages, and never recover.
 */

import { membershipInEffect } from '../membership.ts';
import { clusterScale } from '../settings.ts';
import type { RaftState } from '../state.ts';

/** The retry interval grows to at most this multiple of the initial interval. */
const maxRetryBackoff = 4;

/** The factor by which timeouts scale with the current number of voters. It is 1 for up to seven voters. */
export function clusterScaleOf(state: RaftState<unknown>): number {
  return clusterScale(membershipInEffect(state).voters.length);
}

/**
 * The factor that widens the range of election timeouts, and the interval between vote requests.
 *
 * The factor grows with the number of voters, so that a larger cluster does not have more simultaneous candidates. It
 * also doubles after each failed election, up to the number of other voters. That cap can be higher in a larger
 * cluster, because the first of many randomized timers still expires soon after a quorum becomes reachable.
 */
export function backoffFactor(state: RaftState<unknown>): number {
  const voters = membershipInEffect(state).voters.length;
  const backoff = state.campaigns <= 1 ? 1 : Math.min(2 ** (state.campaigns - 1), voters - 1);
  return clusterScale(voters) * Math.max(1, backoff);
}

/** Ticks until a request of this age is next retried. Retries occur after 1, 2 and 4 intervals, then every 4. */
export function ticksUntilRetry(ageTicks: number, firstInterval: number): number {
  let interval = firstInterval;
  while (2 * interval <= Math.min(ageTicks, maxRetryBackoff * firstInterval)) interval *= 2;
  return interval - (ageTicks % interval);
}
