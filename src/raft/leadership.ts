/**
 * A leader's work apart from replication: it begins its term with a no-op, accepts proposals, and
 * steps down when it has lost contact with a quorum. replication.ts sends its appends and heartbeats.
 */

import { assert, violated } from './assert.ts';
import { isDiskBehind } from './durability.ts';
import { expireElectionTimer } from './election-timer.ts';
import { bytesBetween, lastIndex } from './log.ts';
import { latestMembership, membershipInEffect } from './membership.ts';
import { advanceChange, tickChange } from './membership-change.ts';
import { refuse, send } from './outbox.ts';
import { createProgress, progressOf } from './progress.ts';
import { admitCommand, appendOwn, trackProposal } from './proposals.ts';
import { hasQuorum, isVoter, membersOf } from './quorum.ts';
import { replicate, tickProgress } from './replication.ts';
import { becomeFollower, changeRole } from './roles.ts';
import type { Candidate, Leader, RaftState } from './state.ts';
import * as timing from './timing/index.ts';
import { advanceTransfer, readySuccessor, tickTransfer } from './transfer.ts';
import { asLogIndex, type LogIndex, type NodeId, type RequestId } from './types.ts';

/** Becomes leader, after a majority has voted for this node. (Paper 5.2) */
export function becomeLeader(state: RaftState<unknown>, candidate: Candidate): void {
  assert(state.votedFor === state.id, 'a leader must have voted for itself');
  assert(state.termLeader === null, 'a term must have at most one leader');
  state.termLeader = state.id;
  const leader = createLeader(state, candidate);
  changeRole(state, leader, 'electionWon');
  // Committing the first entry of the new term also commits everything before it. (Paper 8)
  // Its append also serves as the initial heartbeat of Figure 2.
  appendOwn(state, leader, {
    kind: 'noop',
    index: leader.termStart,
    term: state.currentTerm,
    bytes: 0,
  });

  timing.startLeaderTiming(state, leader);
}

/**
 * Creates a new leader's state. Figure 2 initializes each `nextIndex` to the leader's last index + 1. Here it is
 * derived from the log position in the peer's vote response, if any, so that the first append usually succeeds.
 */
function createLeader(state: RaftState<unknown>, { matchHints }: Candidate): Leader {
  const last = lastIndex(state.log);
  const matchHintOf = (member: NodeId): LogIndex =>
    matchHints.find(({ peer }) => peer === member)?.index ?? last;
  return {
    kind: 'leader',
    progress: membersOf(membershipInEffect(state))
      .filter((member) => member !== state.id)
      .map((member) => createProgress(member, asLogIndex(matchHintOf(member) + 1))),
    termStart: asLogIndex(last + 1),
    uncommittedBytes: bytesBetween(state.log, asLogIndex(state.commitIndex + 1), last),
    isAnnounced: false,
    hintDue: false,
    reads: [],
    round: 0,
    broadcastDue: true,
    roundStarts: [],
    isLeaseVoid: false,
    ticksSinceBroadcast: 0,
    intervalTicks: state.settings.heartbeatTicks,
    hasTraffic: false,
    traffic: 0,
    ticksSinceAdapted: 0,
    change: null,
    transfer: null,
    transferEndTicks: state.timers.ticks,
  };
}

/**
 * Appends a client's command to the log, or rejects it. The `apply` effect later tells the driver
 * which request to answer. (Figure 2, leaders)
 */
export function propose<Command>(
  state: RaftState<Command>,
  requestId: RequestId,
  command: Command,
  bytes: number,
): void {
  if (!Number.isSafeInteger(bytes) || bytes < 0)
    violated(`bytes must be a non-negative integer: ${bytes}`);
  const leader = admitCommand(state, requestId);
  if (leader === null) return;
  if (isOverloaded(state, leader)) {
    return refuse(state, requestId, { kind: 'overloaded', definite: true });
  }

  appendOwn(state, leader, {
    kind: 'command',
    index: asLogIndex(lastIndex(state.log) + 1),
    term: state.currentTerm,
    command,
    bytes,
  });
  trackProposal(state, requestId);
}

/** Whether too many entries are waiting to be committed, or to be written to this node's disk. */
function isOverloaded(state: RaftState<unknown>, leader: Leader): boolean {
  const { settings } = state;
  return (
    lastIndex(state.log) - state.commitIndex >= settings.maxUncommittedEntries ||
    leader.uncommittedBytes >= settings.maxUncommittedBytes ||
    isDiskBehind(state)
  );
}

/** Advances time by one tick for a leader. */
export function tickLeader(state: RaftState<unknown>, leader: Leader, lateTicks: number): void {
  tickProgress(state, leader, lateTicks);
  // Without a quorum, step down. The pre-vote at the next tick lets the followers know.
  if (state.settings.checkQuorum !== false && !hasRecentQuorum(state, leader)) {
    becomeFollower(state, null, 'quorumLost');
    expireElectionTimer(state);
    return;
  }
  tickChange(state, leader);
  tickTransfer(state, leader);
  timing.tickLeaderTiming(state, leader);
}

/** Advances any pending membership change or leadership transfer. Called after every input. */
export function advanceLeader(state: RaftState<unknown>, leader: Leader): void {
  advanceChange(state, leader);
  advanceTransfer(state, leader);
}

/**
 * Sends the leader's pending messages. The first drain after an election sends nothing, so that the driver can submit
 * its queued requests in time for the first append. If the leader's own removal from the cluster has committed, it
 * sends the commit index to its followers, transfers leadership and steps down.
 */
export function drainLeader<Command>(state: RaftState<Command>, leader: Leader): void {
  if (!leader.isAnnounced) {
    leader.isAnnounced = true;
    return;
  }
  const { index, membership } = latestMembership(state);
  const isRemoved = index <= state.commitIndex && !isVoter(membership, state.id);
  if (isRemoved) leader.hintDue = true;
  replicate(state, leader);
  if (!isRemoved) return;
  const successor = readySuccessor(state, leader);
  if (successor !== null) {
    send(state, { kind: 'timeoutNow', from: state.id, to: successor, term: state.currentTerm });
  }
  becomeFollower(state, null, 'removed');
}

/**
 * Check-quorum: whether a quorum has recently been in contact. A leader without a quorum must step down,
 * or its clients would wait in vain while the other nodes may have elected a new leader. (Dissertation 6.2)
 */
function hasRecentQuorum(state: RaftState<unknown>, leader: Leader): boolean {
  const isRecent = (voter: NodeId): boolean => {
    const progress = progressOf(leader, voter);
    return progress !== null && timing.isReachable(state, progress);
  };
  return hasQuorum(membershipInEffect(state), (voter) => voter === state.id || isRecent(voter));
}
