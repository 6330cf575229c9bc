/**
 * The election timer. A node that does not hear from a leader before the timer expires starts an election. Each
 * timeout is random, so that nodes rarely campaign together and split the votes. (Paper 5.2)
 *
 * The paper draws from a fixed range. Here the range is [T, 4/3 T), and T adapts to the network
 * (adaptive-timeout.ts). The range is wider in large clusters and after failed campaigns
 * (backoff.ts).
 */

import { nextInteger } from '../random.ts';
import type { RaftState } from '../state.ts';
import { backoffFactor } from './backoff.ts';

/** Election timeouts are drawn from [T, (1 + timeoutSpread) T). */
const timeoutSpread = 1 / 3;

/** Restarts the timer with a new random timeout of at least `electionTicks`. */
export function resetElectionTimer(state: RaftState<unknown>): void {
  const { electionTicks: minTicks, settings } = state;
  const spread = timeoutSpread * backoffFactor(state);
  const maxTicks = Math.min(Math.ceil((1 + spread) * minTicks), settings.electionTimeoutTicks.max);
  state.electionElapsedTicks = 0;
  state.electionTimeoutTicks = nextInteger(state.random, minTicks, maxTicks);
}

/** Advances the timer by one tick, and returns whether it has expired. */
export function tickElectionTimer(state: RaftState<unknown>): boolean {
  state.electionElapsedTicks++;
  return state.electionElapsedTicks >= state.electionTimeoutTicks;
}

/** Makes the timer expire at the next tick. */
export function expireElectionTimer(state: RaftState<unknown>): void {
  state.electionElapsedTicks = state.electionTimeoutTicks;
}
