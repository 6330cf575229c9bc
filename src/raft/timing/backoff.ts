/**
 * Backoff: a node waits longer before each repetition of an unsuccessful request. Otherwise an
 * overloaded network would get even more messages, and never recover.
 */

import { membershipInEffect } from '../membership.ts';
import { clusterScale } from '../settings.ts';
import type { RaftState } from '../state.ts';

/** Retries slow to this multiple of the first interval, so a lost request delays a read by at most about 1.5 T. */
const maxRetryBackoff = 4;

/** The factor by which timeouts scale with the current number of voters. It is 1 for up to seven voters. */
export function clusterScaleOf(state: RaftState<unknown>): number {
  return clusterScale(membershipInEffect(state).voters.length);
}

/**
 * The factor that widens the range of election timeouts and lengthens the interval between vote requests.
 *
 * The factor grows with the number of voters, so that a larger cluster does not have more simultaneous candidates. It
 * also doubles after each failed election, up to the number of other voters. A larger cluster can afford this
 * higher cap: with many randomized timers, one of them still expires soon after a quorum becomes reachable.
 */
export function backoffFactor(state: RaftState<unknown>): number {
  const voters = membershipInEffect(state).voters.length;
  const backoff =
    state.timers.campaigns <= 1 ? 1 : Math.min(2 ** (state.timers.campaigns - 1), voters - 1);
  return clusterScale(voters) * Math.max(1, backoff);
}

/**
 * The number of ticks until the next retry of a request that was first sent `ageTicks` ago. Retries occur when the age
 * is 1, 2 and 4 times `firstInterval`, and then every 4 times `firstInterval`.
 */
export function ticksUntilRetry(ageTicks: number, firstInterval: number): number {
  let interval = firstInterval;
  while (2 * interval <= Math.min(ageTicks, maxRetryBackoff * firstInterval)) interval *= 2;
  return interval - (ageTicks % interval);
}
