/**
 * Pre-vote: before a node raises its term, it asks whether a majority would vote for it. A node that cannot win, for
 * example because it is partitioned, then does not depose the leader when it returns. (Dissertation 9.6)
 *
 * A pre-vote changes no term and no vote. elections.ts starts the election once a majority has granted it.
 */

import { sendWhenDurable } from './durability.ts';
import { resetElectionTimer } from './election-timer.ts';
import { isUpToDate, lastIndex, lastTerm } from './log.ts';
import { membershipInEffect } from './membership.ts';
import type { PreVoteRequest, PreVoteResponse } from './messages.ts';
import { drop } from './outbox.ts';
import { hasQuorum } from './quorum.ts';
import { isBoundByLease } from './reads.ts';
import { changeRole, protectsLeaderFrom } from './roles.ts';
import { recordRoundStart } from './rounds.ts';
import type { PreCandidate, RaftState } from './state.ts';
import * as timing from './timing/index.ts';
import { asTerm } from './types.ts';

/**
 * Becomes a pre-candidate, and asks the voters whether they would vote for this node.
 *
 * Responses to earlier attempts do not count, because their senders may have found a leader since. But an
 * election for term 1 cannot depose a leader, so in term 0 the earlier pre-vote just continues. A new cluster thus wins
 * its first pre-vote in one round trip, however short its timeouts still are.
 */
export function becomePreCandidate(state: RaftState<unknown>): PreCandidate {
  resetElectionTimer(state);
  const earlier = state.currentTerm === 0 && state.role.kind === 'preCandidate' ? state.role : null;
  const role: PreCandidate = {
    kind: 'preCandidate',
    firstRound: earlier?.firstRound ?? state.preVoteRound + 1,
    granted: earlier?.granted ?? [state.id],
    hasYielded: earlier?.hasYielded ?? false,
    isProbing: timing.startsWithProbing(state),
    ticksSinceRequest: 0,
  };
  changeRole(state, role, 'electionTimeout');
  requestPreVotes(state, role);
  return role;
}

/** Requests pre-votes that are still missing. Each call is a new round, so that responses can be matched to it. */
export function requestPreVotes(state: RaftState<unknown>, role: PreCandidate): void {
  state.preVoteRound++;
  recordRoundStart(state.timers.preVoteStarts, {
    round: state.preVoteRound,
    ticks: state.timers.ticks,
  });
  for (const voter of timing.chooseVoters(state, role)) {
    sendWhenDurable(state, {
      kind: 'preVoteRequest',
      term: asTerm(state.currentTerm + 1),
      round: state.preVoteRound,
      from: state.id,
      to: voter,
      lastLogIndex: lastIndex(state.log),
      lastLogTerm: lastTerm(state.log),
    });
  }
}

/**
 * Grants a pre-vote under the conditions of a real vote: the term is new and the sender's log is up to date. In
 * addition, this node must have no live leader, unless that leader is the sender. The response carries the current
 * term, so a node with an older term catches up, and two nodes in different terms cannot reject each other forever.
 */
export function handlePreVoteRequest(state: RaftState<unknown>, message: PreVoteRequest): void {
  const granted =
    message.term > state.currentTerm &&
    !protectsLeaderFrom(state, message.from) &&
    !isBoundByLease(state) &&
    isUpToDate(state.log, message.lastLogTerm, message.lastLogIndex) &&
    !timing.hasPreVotePriority(state, message);
  if (granted && timing.yieldFirstCampaign(state)) resetElectionTimer(state);
  if (granted) yieldFirstElection(state, message);
  timing.recordFalseAlarm(state, message);
  detectLeaderStepDown(state, message);
  sendWhenDurable(state, {
    kind: 'preVoteResponse',
    from: state.id,
    to: message.from,
    term: state.currentTerm,
    round: message.round,
    granted,
  });
}

/**
 * All nodes of a new cluster start their pre-votes together, and would all win them and split the vote. So a node that
 * grants a request with a higher round number, which starts at a random value, discards its own earlier requests. It
 * does so only once, because the requester may be unable to win.
 */
function yieldFirstElection(state: RaftState<unknown>, { round }: PreVoteRequest): void {
  const { role, currentTerm, preVoteRound } = state;
  if (currentTerm > 0 || role.kind !== 'preCandidate' || role.hasYielded || round < preVoteRound)
    return;
  state.role = { ...role, firstRound: preVoteRound + 1, granted: [state.id], hasYielded: true };
}

/**
 * A pre-vote request from the leader means that it has stepped down. It may be unable to win again, for example because
 * it can send but not receive. The follower therefore acts as if the leader had been silent for the base election
 * timeout: it grants pre-votes to others, and waits only for the random remainder of its own timeout. With lease reads,
 * the follower must wait for the full timeout.
 */
function detectLeaderStepDown(state: RaftState<unknown>, message: PreVoteRequest): void {
  const { role, settings } = state;
  const { electionTicks } = state.timers;
  if (role.kind !== 'follower' || role.leader !== message.from || settings.leaseReads) return;
  // A request for the current term is stale: the leader sent it before it was elected.
  if (message.term <= state.currentTerm) return;
  state.timers.leaderHeardTicks = Math.min(
    state.timers.leaderHeardTicks,
    state.timers.ticks - electionTicks,
  );
  state.timers.electionElapsedTicks = Math.max(
    state.timers.electionElapsedTicks,
    electionTicks - 1,
  );
}

/** Records a voter's response to this node's pre-vote. */
export function recordPreVote(
  state: RaftState<unknown>,
  role: PreCandidate,
  message: PreVoteResponse,
): void {
  timing.adaptToPreVoteLatency(state, message.round);
  // Ignore responses to other pre-vote attempts, including those made before this node restarted.
  const isAwaited = message.round >= role.firstRound && message.round <= state.preVoteRound;
  if (!isAwaited) return drop(state, message, 'stale');
  if (message.granted && !role.granted.includes(message.from)) role.granted.push(message.from);
  const isProbingOver = timing.recordTimelyResponse(state, role, message.round);
  if (!isProbingOver) return;
  resetElectionTimer(state);
  if (!hasWonPreVote(state, role)) requestPreVotes(state, role);
}

export function hasWonPreVote(state: RaftState<unknown>, role: PreCandidate): boolean {
  return hasQuorum(membershipInEffect(state), (voter) => role.granted.includes(voter));
}
