/**
 * The election timer. A node that does not hear from a leader before the timer expires starts an election. Each
 * timeout is random, so that nodes rarely campaign together and split the votes. (Paper 5.2)
 *
 * timing/ chooses the range of timeouts. It never starts below the configured minimum, which leases rely on: a voter
 * must not campaign while it is bound by a lease (reads.ts).
 */

import { assert } from './assert.ts';
import { nextInteger } from './random.ts';
import type { RaftState } from './state.ts';
import * as timing from './timing/index.ts';

/** Restarts the timer with a new random timeout of at least `electionTicks`. */
export function resetElectionTimer(state: RaftState<unknown>): void {
  const { settings, random } = state;
  const { electionTicks } = state.timers;
  assert(
    electionTicks >= settings.electionTimeoutTicks.min,
    'an election timeout must not be below the configured minimum',
  );
  state.timers.electionElapsedTicks = 0;
  state.timers.electionTimeoutTicks = nextInteger(
    random,
    electionTicks,
    timing.maxElectionTimeout(state),
  );
}

/** Advances the timer by one tick, and returns whether it has expired. */
export function tickElectionTimer(state: RaftState<unknown>): boolean {
  state.timers.electionElapsedTicks++;
  return state.timers.electionElapsedTicks >= state.timers.electionTimeoutTicks;
}

/** Makes the timer expire at the next tick. */
export function expireElectionTimer(state: RaftState<unknown>): void {
  state.timers.electionElapsedTicks = state.timers.electionTimeoutTicks;
}
