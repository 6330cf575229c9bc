/**
 * Timing that makes elections faster and cheaper: when a node repeats its requests for votes, and
 * which of several pre-candidates goes first. Safety does not depend on this file.
 */

import { lastIndex, lastTerm } from '../log.ts';
import type { PreVoteRequest } from '../messages.ts';
import type { Candidate, PreCandidate, RaftState } from '../state.ts';
import { retryInterval } from './adaptive-timeout.ts';
import { crowdingOf, slowdown } from './backoff.ts';
import { resetElectionTimer } from './election-timer.ts';

/** Advances the timer of the requests for votes, and returns whether to repeat them now. */
export function tickVoteRequests(
  state: RaftState<unknown>,
  role: PreCandidate | Candidate,
): boolean {
  role.ticksSinceRequest++;
  if (role.ticksSinceRequest < voteRequestInterval(state)) return false;
  role.ticksSinceRequest = 0;
  return true;
}

/**
 * How often a pre-candidate or candidate repeats its requests. Only the first campaign of a small
 * cluster repeats them within a round trip.
 */
function voteRequestInterval(state: RaftState<unknown>): number {
  const { heartbeatTicks } = state.settings;
  const factor = slowdown(state);
  return factor === 1 ? heartbeatTicks : Math.max(heartbeatTicks * factor, retryInterval(state));
}

/**
 * Among many voters, a node that grants a pre-vote restarts its election timer, so that the sender
 * campaigns first. It does so only once, because the sender may be unable to win.
 */
export function yieldFirstCampaign(state: RaftState<unknown>): void {
  if (state.campaigns > 0 || crowdingOf(state) === 1) return;
  state.campaigns = 1;
  resetElectionTimer(state);
}

/**
 * When two nodes ask for pre-votes at the same time, only one should continue, because they could
 * split the votes. The node with the greater random round number has priority. It uses this for
 * about one round trip only, so that it does not block the other node if it cannot win itself.
 */
export function hasPreVotePriority(state: RaftState<unknown>, message: PreVoteRequest): boolean {
  const { role, preVoteRound, electionElapsedTicks } = state;
  if (role.kind !== 'preCandidate' || electionElapsedTicks >= retryInterval(state)) return false;
  const isLogEqual =
    message.lastLogIndex === lastIndex(state.log) && message.lastLogTerm === lastTerm(state.log);
  return isLogEqual && preVoteRound > message.round;
}
