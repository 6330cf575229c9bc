/**
 * Timing that makes elections faster and cheaper: how far timeouts are spread, when a node
 * repeats its vote requests, and which of several pre-candidates goes first.
 */

import { lastIndex, lastTerm } from '../log.ts';
import type { PreVoteRequest } from '../messages.ts';
import type { Candidate, PreCandidate, RaftState } from '../state.ts';
import { retryInterval, shortInterval } from './adaptive-timeout.ts';
import { backoffFactor, clusterScaleOf } from './backoff.ts';

/**
 * Timeouts are drawn from [T, (1 + timeoutSpread) T). The paper draws from [T, 2 T). A narrower range detects a failure
 * sooner, and suffices because `hasPreVotePriority` breaks ties.
 */
const timeoutSpread = 1 / 3;

/** The minimum interval between probes, in `heartbeatTicks`. Three voters reach it by backoff; two never back off. */
const minProbingFactor = 4;

/** The exclusive upper bound of the randomized election timeout. Its lower bound is T. */
export function maxElectionTimeout(state: RaftState<unknown>): number {
  const spread = timeoutSpread * backoffFactor(state);
  const maxTicks = Math.ceil((1 + spread) * state.timers.electionTicks);
  return Math.min(maxTicks, state.settings.electionTimeoutTicks.max);
}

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
 * The retransmission interval for vote and pre-vote requests. It is at least one round trip, except during the first
 * campaign in a small cluster, and is doubled while probing (pre-vote-probing.ts).
 */
function voteRequestInterval(state: RaftState<unknown>, role: PreCandidate | Candidate): number {
  const { heartbeatTicks } = state.settings;
  const isProbing = role.kind === 'preCandidate' && role.isProbing;
  const factor = isProbing
    ? Math.max(2 * backoffFactor(state), minProbingFactor)
    : backoffFactor(state);
  if (factor === 1) return shortInterval(state);
  return Math.max(heartbeatTicks * factor, retryInterval(state));
}

/**
 * Returns whether a node that grants a pre-vote should restart its election timer, so that it does not compete with the
 * requester. It does so only in a large cluster, and only once, because the requester may be unable to win.
 */
export function yieldFirstCampaign(state: RaftState<unknown>): boolean {
  if (state.timers.campaigns > 0 || clusterScaleOf(state) === 1) return false;
  state.timers.campaigns = 1;
  return true;
}

/**
 * Breaks the tie between two simultaneous pre-candidates with equal logs, to avoid a split vote. The node with the
 * higher round number, which starts at a random value, denies the other's pre-vote. It does so for only about one round
 * trip, so that a node that cannot win does not block the other.
 */
export function hasPreVotePriority(state: RaftState<unknown>, message: PreVoteRequest): boolean {
  const { role, preVoteRound } = state;
  const { electionElapsedTicks } = state.timers;
  if (role.kind !== 'preCandidate' || electionElapsedTicks >= retryInterval(state)) return false;
  const isLogEqual =
    message.lastLogIndex === lastIndex(state.log) && message.lastLogTerm === lastTerm(state.log);
  return isLogEqual && preVoteRound > message.round;
}
