/**
 * Timing that makes elections faster and cheaper: when a node repeats its vote requests, and
 * which of several pre-candidates goes first. Safety does not depend on this file.
 */

import { lastIndex, lastTerm } from '../log.ts';
import type { PreVoteRequest } from '../messages.ts';
import type { Candidate, PreCandidate, RaftState } from '../state.ts';
import { retryInterval, shortInterval } from './adaptive-timeout.ts';
import { backoffFactor, clusterScaleOf } from './backoff.ts';
import { resetElectionTimer } from './election-timer.ts';

/** Pre-vote probes are at least this many heartbeats apart, even with two voters, where `backoffFactor` is 1. */
const minProbingFactor = 4;

/** Advances the retry timer for vote requests, and returns whether to retransmit them now. */
export function tickVoteRequests(
  state: RaftState<unknown>,
  role: PreCandidate | Candidate,
): boolean {
  role.ticksSinceRequest++;
  if (role.ticksSinceRequest < voteRequestInterval(state, role)) return false;
  role.ticksSinceRequest = 0;
  return true;
}

/**
 * The interval at which a pre-candidate or candidate retransmits its requests. It is shorter than a round trip only in
 * the first campaign of a small cluster. Pre-vote probes (pre-vote-probing.ts) are half as frequent.
 */
function voteRequestInterval(state: RaftState<unknown>, role: PreCandidate | Candidate): number {
  const { heartbeatTicks } = state.settings;
  const isTrial = role.kind === 'preCandidate' && role.isTrial;
  const factor = isTrial
    ? Math.max(2 * backoffFactor(state), minProbingFactor)
    : backoffFactor(state);
  if (factor === 1) return shortInterval(state);
  return Math.max(heartbeatTicks * factor, retryInterval(state));
}

/**
 * In a large cluster, a node that grants a pre-vote restarts its election timer, so that the sender
 * campaigns first. It does so only once, because the sender may be unable to win.
 */
export function yieldFirstCampaign(state: RaftState<unknown>): void {
  if (state.campaigns > 0 || clusterScaleOf(state) === 1) return;
  state.campaigns = 1;
  resetElectionTimer(state);
}

/**
 * A pre-vote request from the leader means that it has stepped down. It may be unable to win again, for example because
 * it can send but not receive. The follower therefore acts as if the leader had been silent for the base election
 * timeout: it grants pre-votes to others, and waits only for the random remainder of its own timeout. With lease reads,
 * the follower must wait for the full timeout.
 */
export function detectLeaderStepDown(state: RaftState<unknown>, message: PreVoteRequest): void {
  const { role, electionTicks, settings } = state;
  if (role.kind !== 'follower' || role.leader !== message.from || settings.leaseReads) return;
  // A request for the current term is stale: the leader sent it before it was elected.
  if (message.term <= state.currentTerm) return;
  state.leaderHeardTicks = Math.min(state.leaderHeardTicks, state.ticks - electionTicks);
  state.electionElapsedTicks = Math.max(state.electionElapsedTicks, electionTicks - 1);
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
