/**
 * Elections: pre-votes, votes and campaigns.
 *
 * A follower that has not heard from a leader for its election timeout becomes a pre-candidate and
 * asks whether a majority would vote for it (dissertation 9.6). Only if so does it raise its term
 * and campaign as a candidate (paper 5.2). A candidate with votes from a majority becomes leader. A
 * term has at most one leader, because each voter grants at most one vote a term and remembers it
 * on disk.
 */

import { assert } from './assert.ts';
import { isHardStateDurable, sendWhenDurable } from './durability.ts';
import { startLeading } from './leadership.ts';
import { isUpToDate, lastIndex, lastTerm, lastWithTermAtMost } from './log.ts';
import { mayCampaign, membershipInEffect } from './membership.ts';
import type {
  PreVoteRequest,
  PreVoteResponse,
  TimeoutNow,
  VoteRequest,
  VoteResponse,
} from './messages.ts';
import { drop } from './outbox.ts';
import { hasQuorum, isSameGroup, membersThatDecide } from './quorum.ts';
import { tickFollowerReads, ticksToReadRequest } from './reads.ts';
import {
  becomeFollower,
  changeRole,
  enterTerm,
  hearsLeader,
  isBoundByLease,
  protectsLeaderFrom,
} from './roles.ts';
import type { Candidate, Follower, PreCandidate, RaftState } from './state.ts';
import { notePreVoteAnswered, retryInterval } from './timing/adaptive-timeout.ts';
import { crowdingOf, slowdown } from './timing/backoff.ts';
import { resetElectionTimer, tickElectionTimer } from './timing/election-timer.ts';
import { startPreVoteRound } from './timing/round-trips.ts';
import { asTerm, type NodeId } from './types.ts';

/** Advances time by one tick for a node that is not leader. */
export function tickElection(
  state: RaftState<unknown>,
  role: Follower | PreCandidate | Candidate,
): void {
  if (role.kind === 'follower') tickFollowerReads(state, role);
  const isTimedOut = tickElectionTimer(state);
  const membership = membershipInEffect(state);
  // A single voter need not wait for its timeout, unless a leader was heard or has a lease.
  const isFree = role.kind === 'follower' && !hearsLeader(state) && !isBoundByLease(state);
  const isAlone = isFree && isSameGroup(membersThatDecide(membership), [state.id]);
  if (isAlone || isTimedOut) {
    if (mayCampaign(state)) startPreVote(state);
    else resetElectionTimer(state);
  } else if (role.kind !== 'follower') {
    role.ticksSinceRequest++;
    if (role.ticksSinceRequest >= voteRequestInterval(state)) requestVotes(state, role);
  }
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

/** The number of ticks until a follower may campaign or ask for a read index again. */
export function idleTicksOf(state: RaftState<unknown>, follower: Follower): number {
  // Without a leader, a single voter need not wait for its timeout.
  if (follower.leader === null) return 1;
  const untilTimeout = state.electionTimeoutTicks - state.electionElapsedTicks;
  return Math.max(1, Math.min(untilTimeout, ticksToReadRequest(state, follower)));
}

/** Asks the voters whether they would vote for this node. The term stays. (Dissertation 9.6) */
function startPreVote(state: RaftState<unknown>): void {
  state.campaigns++;
  resetElectionTimer(state);
  const role: PreCandidate = {
    kind: 'preCandidate',
    firstRound: state.preVoteRound + 1,
    granted: [state.id],
    ticksSinceRequest: 0,
  };
  changeRole(state, role, 'electionTimeout');
  requestVotes(state, role);
  countPreVotes(state, role);
}

/** Enters a new term, votes for itself and asks the others. (Paper 5.2) */
function startCampaign(state: RaftState<unknown>, isTransfer: boolean): void {
  resetElectionTimer(state);
  enterTerm(state, asTerm(state.currentTerm + 1), state.id);
  const role: Candidate = {
    kind: 'candidate',
    isTransfer,
    granted: [],
    refused: [],
    matchHints: [],
    ticksSinceRequest: 0,
  };
  changeRole(state, role, isTransfer ? 'transferReceived' : 'preVoteWon');
  requestVotes(state, role);
}

/** The leader hands over to this node, which campaigns at once. (Dissertation 3.10) */
export function takeOver(state: RaftState<unknown>, role: Follower, message: TimeoutNow): void {
  const mayVote = membershipInEffect(state).voters.includes(state.id);
  if (mayVote && role.leader === message.from) startCampaign(state, true);
  else drop(state, message, 'stale');
}

/** Asks all voters that have not answered yet. Repeated while answers are missing. */
function requestVotes(state: RaftState<unknown>, role: PreCandidate | Candidate): void {
  role.ticksSinceRequest = 0;
  if (role.kind === 'preCandidate') startPreVoteRound(state);
  for (const voter of membersThatDecide(membershipInEffect(state))) {
    if (voter === state.id || role.granted.includes(voter)) continue;
    if (role.kind === 'candidate' && role.refused.includes(voter)) continue;
    const envelope = {
      from: state.id,
      to: voter,
      lastLogIndex: lastIndex(state.log),
      lastLogTerm: lastTerm(state.log),
    };
    sendWhenDurable(
      state,
      role.kind === 'candidate'
        ? {
            kind: 'voteRequest',
            term: state.currentTerm,
            isTransfer: role.isTransfer,
            ...envelope,
          }
        : {
            kind: 'preVoteRequest',
            term: asTerm(state.currentTerm + 1),
            round: state.preVoteRound,
            ...envelope,
          },
    );
  }
}

/**
 * Grants a pre-vote under the conditions of a real vote: the term is new and the sender's log is up
 * to date. In addition, this node must not hear a leader, unless that leader is the sender. The
 * answer carries the current term. So a node that is behind catches up, and two nodes of different
 * terms cannot refuse each other for ever.
 */
export function answerPreVote(state: RaftState<unknown>, message: PreVoteRequest): void {
  const granted =
    message.term > state.currentTerm &&
    !protectsLeaderFrom(state, message.from) &&
    !isBoundByLease(state) &&
    isUpToDate(state.log, message.lastLogTerm, message.lastLogIndex) &&
    !hasPreVotePriority(state, message);
  if (granted) yieldFirstCampaign(state);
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
 * Among many voters, a node that grants a pre-vote restarts its election timer, so that the sender
 * campaigns first. It does so only once, because the sender may be unable to win.
 */
function yieldFirstCampaign(state: RaftState<unknown>): void {
  if (state.campaigns > 0 || crowdingOf(state) === 1) return;
  state.campaigns = 1;
  resetElectionTimer(state);
}

/**
 * When two nodes ask for pre-votes at the same time, only one should continue, because they could
 * split the votes. The node with the greater random round number has priority. It uses this for
 * about one round trip only, so that it does not block the other node if it cannot win itself.
 */
function hasPreVotePriority(state: RaftState<unknown>, message: PreVoteRequest): boolean {
  const { role, preVoteRound, electionElapsedTicks } = state;
  if (role.kind !== 'preCandidate' || electionElapsedTicks >= retryInterval(state)) return false;
  const isLogEqual =
    message.lastLogIndex === lastIndex(state.log) && message.lastLogTerm === lastTerm(state.log);
  return isLogEqual && preVoteRound > message.round;
}

export function acceptPreVote(
  state: RaftState<unknown>,
  role: PreCandidate,
  message: PreVoteResponse,
): void {
  notePreVoteAnswered(state, message.round);
  // A round number outside this range comes from before a restart of this node.
  const isAwaited = message.round >= role.firstRound && message.round <= state.preVoteRound;
  if (!isAwaited) return drop(state, message, 'stale');
  if (message.granted) addOnce(role.granted, message.from);
  countPreVotes(state, role);
}

function countPreVotes(state: RaftState<unknown>, role: PreCandidate): void {
  if (hasQuorum(membershipInEffect(state), (voter) => role.granted.includes(voter)))
    startCampaign(state, false);
}

/**
 * Grants the vote of the current term to the first candidate that asks, and only if its log has
 * every entry that may be committed. (Paper 5.2, 5.4.1)
 */
export function answerVote(state: RaftState<unknown>, message: VoteRequest): void {
  assert(message.term === state.currentTerm, 'a vote belongs to the current term');
  const granted =
    (state.votedFor === null || state.votedFor === message.from) &&
    isUpToDate(state.log, message.lastLogTerm, message.lastLogIndex);
  if (granted) {
    state.votedFor = message.from;
    resetElectionTimer(state);
    // A node that has just voted for another node does not campaign against it in the next term.
    if (state.role.kind === 'preCandidate') becomeFollower(state, null, 'voteGranted');
  }
  sendWhenDurable(state, {
    kind: 'voteResponse',
    from: state.id,
    to: message.from,
    term: state.currentTerm,
    granted,
    lastLogIndex: lastIndex(state.log),
    lastLogTerm: lastTerm(state.log),
  });
}

export function acceptVote(
  state: RaftState<unknown>,
  role: Candidate,
  message: VoteResponse,
): void {
  const { from, lastLogIndex, lastLogTerm } = message;
  addOnce(message.granted ? role.granted : role.refused, from);
  if (!role.matchHints.some(({ peer }) => peer === from)) {
    const { index } = lastWithTermAtMost(state.log, lastLogIndex, lastLogTerm);
    role.matchHints.push({ peer: from, index });
  }
  countVotes(state, role);
}

/** A candidate's own vote counts once it is durable, like any other vote. */
export function countOwnVote(state: RaftState<unknown>, role: Candidate): void {
  assert(state.votedFor === state.id, 'a candidate has voted for itself');
  if (!isHardStateDurable(state)) return;
  addOnce(role.granted, state.id);
  countVotes(state, role);
}

function countVotes(state: RaftState<unknown>, role: Candidate): void {
  if (hasQuorum(membershipInEffect(state), (voter) => role.granted.includes(voter)))
    startLeading(state, role);
}

/** Adds a node to a set, so that a repeated answer counts once. */
function addOnce(nodes: NodeId[], node: NodeId): void {
  if (!nodes.includes(node)) nodes.push(node);
}
