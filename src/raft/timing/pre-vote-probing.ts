/**
 * Pre-vote probing: a node whose pre-vote requests go unanswered asks one voter at a time (`PreCandidate.isProbing`).
 *
 * Without a leader, each of n nodes sends requests to all others. If the network cannot carry these n² requests, every
 * response arrives too late and the nodes retry forever: congestion collapse. Much longer timeouts would end it, but
 * would also delay the election after a partition, which a node cannot distinguish from congestion. The node therefore
 * asks fewer voters, as TCP sends a single segment after a timeout (RFC 5681, 3.1). A timely response shows that the
 * network works, and the node asks all voters again.
 */

import { membershipInEffect } from '../membership.ts';
import { allVoters } from '../quorum.ts';
import { nextFraction } from '../random.ts';
import type { PreCandidate, RaftState } from '../state.ts';
import type { NodeId } from '../types.ts';
import { preVoteStart } from './round-trips.ts';

/**
 * After this many unanswered pre-vote requests, a node asks only one voter at a time. Three nodes need six rounds to
 * reach it, more than a normal failover takes. Large clusters, which congest a network soonest, need one.
 */
const maxUnanswered = 12;

/** A node without a leader asks once per maximum election timeout. After twice that, the old count is obsolete. */
const resetAfterTimeouts = 2;

/**
 * Whether a new pre-vote starts by asking one voter at a time, because too many earlier requests went unanswered.
 * A message from the previous leader does not reset the count of unanswered requests, because it may be an old message
 * that congestion has delayed.
 */
export function startsWithProbing(state: RaftState<unknown>): boolean {
  const ticksSinceRequest = state.timers.ticks - (state.timers.preVoteStarts.at(-1)?.ticks ?? 0);
  const { max } = state.settings.electionTimeoutTicks;
  if (ticksSinceRequest > resetAfterTimeouts * max) state.timers.unansweredPreVotes = 0;
  return state.timers.unansweredPreVotes >= maxUnanswered;
}

/** The voters that have not granted a pre-vote or, after too many unanswered requests, one of them. */
export function chooseVoters(state: RaftState<unknown>, role: PreCandidate): readonly NodeId[] {
  const voters = allVoters(membershipInEffect(state));
  const missing = voters.filter((voter) => !role.granted.includes(voter));
  if (state.timers.unansweredPreVotes >= maxUnanswered) {
    // Offset the rotation by this node's position in the voter list, so that different nodes ask different voters.
    const rotation = (state.preVoteRound + voters.indexOf(state.id)) % missing.length;
    return missing.slice(rotation, rotation + 1);
  }
  state.timers.unansweredPreVotes += missing.length;
  return missing;
}

/** Records a response to the current pre-vote, and returns whether it ends the probing. */
export function recordTimelyResponse(
  state: RaftState<unknown>,
  role: PreCandidate,
  round: number,
): boolean {
  if (role.isProbing && !shouldEndProbing(state, round)) return false;
  state.timers.unansweredPreVotes = 0;
  if (!role.isProbing) return false;
  role.isProbing = false;
  return true;
}

/**
 * Randomly decides whether a response lets this node ask all voters for pre-votes again. When congestion clears, all
 * nodes get responses at the same time, and would congest the network again if they all resumed. The probability is
 * (maximum election timeout) / (round-trip time × voters), so a fast response always ends the probing.
 */
function shouldEndProbing(state: RaftState<unknown>, round: number): boolean {
  const roundTrip = state.timers.ticks - (preVoteStart(state, round) ?? state.timers.ticks);
  const ticksForAll = roundTrip * allVoters(membershipInEffect(state)).length;
  return nextFraction(state.random) * ticksForAll < state.settings.electionTimeoutTicks.max;
}
