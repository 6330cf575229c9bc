/**
 * Requests that do not help are repeated later each time. Otherwise a network that is slow because
 * it has too many messages would get more of them, and never recover.
 */

import { membershipInEffect } from '../membership.ts';
import { crowding } from '../settings.ts';
import type { RaftState } from '../state.ts';

/** The interval between repetitions of a request grows to this many times the first one. */
const maxRepeatBackoff = 4;

/** Above 1 with more than seven voters. */
export function crowdingOf(state: RaftState<unknown>): number {
  return crowding(membershipInEffect(state).voters.length);
}

/**
 * The factor by which a node spreads its waits wider and repeats its requests for votes later.
 *
 * It grows with the number of voters, so that the number that campaign at once does not. It also
 * doubles with each failed campaign, up to the number of other voters: the more there are, the
 * sooner one of them asks after a quorum is back.
 */
export function slowdown(state: RaftState<unknown>): number {
  const voters = membershipInEffect(state).voters.length;
  const backoff = state.campaigns <= 1 ? 1 : Math.min(2 ** (state.campaigns - 1), voters - 1);
  return crowding(voters) * Math.max(1, backoff);
}

/** The ticks until a request of this age is repeated: after 1, 2 and 4 intervals, then every 4. */
export function ticksToRepeat(ageTicks: number, firstInterval: number): number {
  let interval = firstInterval;
  while (2 * interval <= Math.min(ageTicks, maxRepeatBackoff * firstInterval)) interval *= 2;
  return interval - (ageTicks % interval);
}
