/**
 * Pre-vote probing: a node whose pre-vote requests go unanswered asks one voter at a time (`PreCandidate.isTrial`).
 * Safety does not depend on this file.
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
import { resetElectionTimer } from './election-timer.ts';
import { preVoteStart } from './round-trips.ts';

/**
 * After this many unanswered requests, each round asks only one voter. A three-node cluster reaches this in six rounds.
 */
const maxUnanswered = 12;

/** The count of unanswered requests is reset after this many maximum election timeouts without a pre-vote. */
const resetAfterTimeouts = 2;

/**
 * Decides whether a new pre-vote starts in probing mode. A message from the former leader does not end probing
 * immediately, because it may be an old message that was delayed by congestion.
 */
export function startsWithProbing(state: RaftState<unknown>): boolean {
  const ticksSinceAsked = state.ticks - (state.preVoteStarts.at(-1)?.ticks ?? 0);
  const { max } = state.settings.electionTimeoutTicks;
  if (ticksSinceAsked > resetAfterTimeouts * max) state.unansweredPreVotes = 0;
  return state.unansweredPreVotes >= maxUnanswered;
}

/** Chooses the recipients of a round: all voters that have not granted a pre-vote or, while probing, one of them. */
export function chooseVoters(state: RaftState<unknown>, role: PreCandidate): readonly NodeId[] {
  const voters = allVoters(membershipInEffect(state));
  const missing = voters.filter((voter) => !role.granted.includes(voter));
  if (state.unansweredPreVotes >= maxUnanswered) {
    // Adding this node's position spreads the requests of different nodes over the voters.
    const turn = (state.preVoteRound + voters.indexOf(state.id)) % missing.length;
    return missing.slice(turn, turn + 1);
  }
  state.unansweredPreVotes += missing.length;
  return missing;
}

/**
 * Records a response to the current pre-vote, and returns whether it ends probing. If so, the node has a full election
 * timeout in which to ask all voters.
 */
export function recordTimelyResponse(
  state: RaftState<unknown>,
  role: PreCandidate,
  round: number,
): boolean {
  if (role.isTrial && !shouldEndProbing(state, round)) return false;
  state.unansweredPreVotes = 0;
  if (!role.isTrial) return false;
  role.isTrial = false;
  resetElectionTimer(state);
  return true;
}

/**
 * When congestion clears, all nodes receive responses to their probes at the same time, and their campaigns would
 * congest the network again. A slow response therefore ends probing only with some probability: the fraction of the
 * voters that could campaign one after another within the maximum election timeout.
 */
function shouldEndProbing(state: RaftState<unknown>, round: number): boolean {
  const roundTrip = state.ticks - (preVoteStart(state, round) ?? state.ticks);
  const ticksForAll = roundTrip * allVoters(membershipInEffect(state)).length;
  return nextFraction(state.random) * ticksForAll < state.settings.electionTimeoutTicks.max;
}
