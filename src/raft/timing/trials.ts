/**
 * Trials: a node whose requests for pre-votes are not answered asks one voter at a time. Safety does
 * not depend on this file.
 *
 * Without a leader, each of n nodes asks all others. If the network cannot carry these n² requests,
 * every answer comes too late, and the nodes ask again for ever. Much longer timeouts would end that,
 * but they would also delay the election after a partition, which a node cannot tell from a backlog.
 * So the node asks fewer voters instead, as TCP sends a single segment after a timeout (RFC 5681,
 * 3.1). An answer in time shows that the network works, and the node asks all voters again.
 */

import { membershipInEffect } from '../membership.ts';
import { membersThatDecide } from '../quorum.ts';
import { nextFraction } from '../random.ts';
import type { PreCandidate, RaftState } from '../state.ts';
import type { NodeId } from '../types.ts';
import { resetElectionTimer } from './election-timer.ts';
import { preVoteStart } from './round-trips.ts';

/** After this many unanswered requests, a round asks one voter. Three nodes need six rounds for it. */
const maxUnanswered = 12;

/** Unanswered requests are forgotten after this many of the longest timeouts without a pre-vote. */
const rememberedTimeouts = 2;

/**
 * Decides whether a new pre-vote begins as a trial. A message of the former leader does not end the
 * trials at once, because it may come out of the backlog.
 */
export function beginsAsTrial(state: RaftState<unknown>): boolean {
  const ticksSinceAsked = state.ticks - (state.preVoteStarts.at(-1)?.ticks ?? 0);
  const { max } = state.settings.electionTimeoutTicks;
  if (ticksSinceAsked > rememberedTimeouts * max) state.unansweredPreVotes = 0;
  return state.unansweredPreVotes >= maxUnanswered;
}

/** Chooses whom a round asks: all voters that have not granted their pre-vote, or the next one. */
export function chooseVoters(state: RaftState<unknown>, role: PreCandidate): readonly NodeId[] {
  const voters = membersThatDecide(membershipInEffect(state));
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
 * Records an answer to the current pre-vote, and returns whether it ends a trial. The node then has
 * a whole timeout to ask all voters.
 */
export function noteAnswerInTime(
  state: RaftState<unknown>,
  role: PreCandidate,
  round: number,
): boolean {
  if (role.isTrial && !drawAdmission(state, round)) return false;
  state.unansweredPreVotes = 0;
  if (!role.isTrial) return false;
  role.isTrial = false;
  resetElectionTimer(state);
  return true;
}

/**
 * When a backlog ends, the trials of all nodes are answered together, and their campaigns would fill
 * the network again. So a slow answer ends a trial only by chance. The chance is the share of the
 * voters that could ask one after the other within the longest timeout.
 */
function drawAdmission(state: RaftState<unknown>, round: number): boolean {
  const roundTrip = state.ticks - (preVoteStart(state, round) ?? state.ticks);
  const ticksForAll = roundTrip * membersThatDecide(membershipInEffect(state)).length;
  return nextFraction(state.random) * ticksForAll < state.settings.electionTimeoutTicks.max;
}
