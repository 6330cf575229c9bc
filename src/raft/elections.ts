/**
 * Leader election. (Paper 5.2)
 *
 * A follower that has not heard from a leader for its election timeout increments its term, votes for
 * itself and asks the others for their votes. With the votes of a majority, it becomes leader. A term
 * has at most one leader, because each voter grants at most one vote per term and remembers it on disk.
 *
 * The first two parts of this file implement Figure 2. The last part connects the extensions.
 */

import { assert } from './assert.ts';
import type { RoleChangeReason } from './contract.ts';
import { isHardStateDurable, sendWhenDurable } from './durability.ts';
import { resetElectionTimer, tickElectionTimer } from './election-timer.ts';
import { notifyLeader } from './follower.ts';
import { becomeLeader } from './leadership.ts';
import { isUpToDate, lastIndex, lastTerm, lastWithTermAtMost } from './log.ts';
import { mayCampaign, membershipInEffect } from './membership.ts';
import type { PreVoteResponse, TimeoutNow, VoteRequest, VoteResponse } from './messages.ts';
import { drop } from './outbox.ts';
import { becomePreCandidate, hasWonPreVote, recordPreVote, requestPreVotes } from './pre-vote.ts';
import { allVoters, hasQuorum, isSameGroup } from './quorum.ts';
import { isBoundByLease } from './reads.ts';
import { becomeFollower, changeRole, enterTerm, hasLiveLeader } from './roles.ts';
import type { Candidate, Follower, PreCandidate, RaftState, Role } from './state.ts';
import * as timing from './timing/index.ts';
import { asTerm, type NodeId } from './types.ts';

// ---- Figure 2: RequestVote RPC ----

/** Handles a request for this node's vote, in the two steps of Figure 2. (Paper 5.2, 5.4.1) */
export function handleVoteRequest(state: RaftState<unknown>, message: VoteRequest): void {
  // 1. Reject a request of an older term. `receive` in dispatch.ts has done this already.
  assert(message.term === state.currentTerm, 'a vote request must be from the current term');

  // 2. Grant the vote if this node has not voted for another candidate and the candidate's log is up to date.
  const granted =
    (state.votedFor === null || state.votedFor === message.from) &&
    isUpToDate(state.log, message.lastLogTerm, message.lastLogIndex);
  if (granted) {
    state.votedFor = message.from;
    resetElectionTimer(state);
    // Abandon this node's own pre-vote, so that it does not compete with the candidate that it just voted for.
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

// ---- Figure 2: rules for followers and candidates ----

/**
 * Advances time by one tick for a node that is not leader. When the election timeout has passed,
 * the node starts an election. Unlike in Figure 2, a pre-vote comes before `startElection`.
 */
export function tickElection(
  state: RaftState<unknown>,
  role: Follower | PreCandidate | Candidate,
): void {
  if (tickElectionTimer(state) || canWinAlone(state, role)) {
    if (mayCampaign(state)) startPreVote(state);
    else resetElectionTimer(state);
  } else if (role.kind !== 'follower') {
    retryRequests(state, role);
  }
}

/** Becomes a candidate and starts an election, in the steps of Figure 2. (Paper 5.2) */
function startElection(state: RaftState<unknown>, reason: RoleChangeReason): void {
  // Increment the term, and vote for this node. `countOwnVote` counts that vote once it is durable.
  enterTerm(state, asTerm(state.currentTerm + 1), state.id);
  const role = createCandidate(reason === 'transferReceived');
  changeRole(state, role, reason);
  // Reset the election timer.
  resetElectionTimer(state);
  // Send RequestVote to all other voters.
  requestVotes(state, role);
}

function createCandidate(isTransfer: boolean): Candidate {
  return {
    kind: 'candidate',
    isTransfer,
    granted: [],
    refused: [],
    matchHints: [],
    ticksSinceRequest: 0,
  };
}

/** Sends RequestVote to all voters that have not responded yet. */
function requestVotes(state: RaftState<unknown>, role: Candidate): void {
  for (const voter of allVoters(membershipInEffect(state))) {
    const hasResponded = role.granted.includes(voter) || role.refused.includes(voter);
    if (voter === state.id || hasResponded) continue;
    sendWhenDurable(state, {
      kind: 'voteRequest',
      term: state.currentTerm,
      isTransfer: role.isTransfer,
      from: state.id,
      to: voter,
      lastLogIndex: lastIndex(state.log),
      lastLogTerm: lastTerm(state.log),
    });
  }
}

/** Counts a voter's response. With the votes of a majority, the candidate becomes leader. */
export function handleVoteResponse(
  state: RaftState<unknown>,
  role: Candidate,
  message: VoteResponse,
): void {
  recordMatchHint(state, role, message);

  addOnce(message.granted ? role.granted : role.refused, message.from);
  countVotes(state, role);
}

/** Counts the candidate's vote for itself, but only once that vote has been persisted. */
export function countOwnVote(state: RaftState<unknown>, role: Candidate): void {
  assert(state.votedFor === state.id, 'a candidate must have voted for itself');
  if (!isHardStateDurable(state)) return;
  addOnce(role.granted, state.id);
  countVotes(state, role);
}

function countVotes(state: RaftState<unknown>, role: Candidate): void {
  if (hasQuorum(membershipInEffect(state), (voter) => role.granted.includes(voter)))
    becomeLeader(state, role);
}

/** Adds a node to a set, so that a duplicate response counts once. */
function addOnce(nodes: NodeId[], node: NodeId): void {
  if (!nodes.includes(node)) nodes.push(node);
}

// ---- Beyond Figure 2: pre-vote, retries, a sole voter, match hints and leadership transfer ----

/** Begins an election with a pre-vote (pre-vote.ts), which a sole voter wins immediately. */
function startPreVote(state: RaftState<unknown>): void {
  state.timers.campaigns++;
  if (state.settings.preVote === false) return startElection(state, 'electionTimeout');
  const role = becomePreCandidate(state);
  if (hasWonPreVote(state, role)) startElection(state, 'preVoteWon');
}

/** Counts a voter's response. With the pre-votes of a majority, the node becomes a candidate. */
export function handlePreVoteResponse(
  state: RaftState<unknown>,
  role: PreCandidate,
  message: PreVoteResponse,
): void {
  recordPreVote(state, role, message);
  if (hasWonPreVote(state, role)) startElection(state, 'preVoteWon');
}

/** Retransmits the vote requests from time to time, because a request or its response may have been lost. */
function retryRequests(state: RaftState<unknown>, role: PreCandidate | Candidate): void {
  if (!timing.tickVoteRequests(state, role)) return;
  if (role.kind === 'candidate') requestVotes(state, role);
  else requestPreVotes(state, role);
}

/**
 * Whether this node is the only voter and may therefore campaign without waiting for its election timeout. It must
 * still wait while a leader is live or may hold a lease.
 */
function canWinAlone(state: RaftState<unknown>, role: Role): boolean {
  const isLeaderlessFollower =
    role.kind === 'follower' && !hasLiveLeader(state) && !isBoundByLease(state);
  return isLeaderlessFollower && isSameGroup(allVoters(membershipInEffect(state)), [state.id]);
}

/**
 * Records the highest index at which a voter's log may match this node's. If this node wins, it initializes the voter's
 * `nextIndex` from that index.
 */
function recordMatchHint(state: RaftState<unknown>, role: Candidate, message: VoteResponse): void {
  const { from, lastLogIndex, lastLogTerm } = message;
  if (role.matchHints.some(({ peer }) => peer === from)) return;
  const { index } = lastWithTermAtMost(state.log, lastLogIndex, lastLogTerm);
  role.matchHints.push({ peer: from, index });
}

/** Handles a leadership transfer to this node by starting an election immediately. (Dissertation 3.10) */
export function handleTimeoutNow(
  state: RaftState<unknown>,
  role: Follower,
  message: TimeoutNow,
): void {
  const mayVote = membershipInEffect(state).voters.includes(state.id);
  // The leader has missed that this node is behind: see transfer.ts.
  if (state.isBehind && role.leader === message.from) notifyLeader(state);
  else if (mayVote && role.leader === message.from) startElection(state, 'transferReceived');
  else drop(state, message, 'stale');
}
