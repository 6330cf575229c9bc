/**
 * Term changes and role transitions. (Paper 5.1, Figure 4)
 *
 * ```
 *   follower -> preCandidate -> candidate -> leader     timeout, pre-vote won, vote won
 *       ^------------+-------------+-----------+        a leader or a higher term appeared,
 *                                                       or the leader lost its quorum
 * ```
 */

import { assert } from './assert.ts';
import type { RoleChangeReason } from './contract.ts';
import { resetElectionTimer } from './election-timer.ts';
import { rejectPendingChange } from './membership-change.ts';
import { refuse } from './outbox.ts';
import { progressOf } from './progress.ts';
import { type Follower, knownLeader, type Leader, type RaftState, type Role } from './state.ts';
import { settleTransfer } from './transfer.ts';
import { asLogIndex, type NodeId, type Term } from './types.ts';

/** Changes the role and reports it to the driver. */
export function changeRole<Command>(
  state: RaftState<Command>,
  role: Role,
  reason: RoleChangeReason,
): void {
  const previousRole = state.role.kind;
  if (state.role.kind === 'follower') rejectFollowerReads(state, state.role);
  state.role = role;
  state.outbox.effects.push({
    kind: 'roleChange',
    role: role.kind,
    term: state.currentTerm,
    leader: knownLeader(state),
    previousRole,
    reason,
  });
}

/** Rejects a follower's pending reads, because their read index requests went to a leader that it no longer follows. */
function rejectFollowerReads(state: RaftState<unknown>, follower: Follower): void {
  for (const { requestId } of follower.reads) {
    refuse(state, requestId, { kind: 'leadershipLost', definite: true });
  }
}

/**
 * Whether this node believes that the term has a live leader. If so, it does not help to depose
 * that leader. (Dissertation 4.2.3) A leader always believes this, because it steps down when it
 * loses contact with a quorum.
 */
export function hasLiveLeader(state: RaftState<unknown>): boolean {
  const { role } = state;
  if (role.kind === 'leader') return true;
  return (
    role.kind === 'follower' &&
    role.leader !== null &&
    state.timers.ticks - state.timers.leaderHeardTicks < state.timers.electionTicks
  );
}

/**
 * Whether to deny `requester` a vote because this node has a live leader. A request from that leader itself is not
 * denied, because it shows that the leader has stepped down.
 */
export function protectsLeaderFrom(state: RaftState<unknown>, requester: NodeId): boolean {
  return hasLiveLeader(state) && knownLeader(state) !== requester;
}

/** Becomes a follower in the current term. The election timer is reset only if this node was the leader. */
export function becomeFollower(
  state: RaftState<unknown>,
  leader: NodeId | null,
  reason: RoleChangeReason,
): void {
  const previous = state.role;
  if (previous.kind === 'leader') {
    rejectPendingReads(state, previous);
    rejectPendingChange(state, previous);
    settleTransfer(state, previous, reason === 'higherTerm');
    resetElectionTimer(state);
  }
  changeRole(state, createFollower(leader), reason);
}

/** Rejects the local pending reads of a leader that is stepping down. Followers retry theirs with the next leader. */
function rejectPendingReads(state: RaftState<unknown>, leader: Leader): void {
  for (const { origin } of leader.reads) {
    if (origin.kind !== 'own') continue;
    refuse(state, origin.requestId, { kind: 'leadershipLost', definite: true });
  }
}

export function createFollower(leader: NodeId | null): Follower {
  return {
    kind: 'follower',
    leader,
    reads: [],
    ticksSinceReadRequest: 0,
  };
}

/** Any node that learns of a higher term adopts it and becomes a follower. (Paper 5.1) */
export function adoptTerm(state: RaftState<unknown>, term: Term): void {
  assert(term > state.currentTerm, 'an adopted term must exceed the current term');
  enterTerm(state, term, null);
  becomeFollower(state, null, 'higherTerm');
}

/** Sets the current term and vote, and resets all per-term state. The caller sets the role. */
export function enterTerm(state: RaftState<unknown>, term: Term, votedFor: NodeId | null): void {
  state.currentTerm = term;
  state.votedFor = votedFor;
  state.termLeader = null;
  state.verifiedIndex = asLogIndex(0);
  state.leaderCommit = asLogIndex(0);
  // Discard any partly received snapshot, because the new leader's snapshot may not have identical bytes.
  // (Figure 13, step 2)
  state.snapshots.receiving = null;
}

/**
 * Records a message from the leader of the current term: a candidate reverts to follower, and the election timer is
 * reset. (Figure 2, followers and candidates)
 */
export function recordLeaderContact(state: RaftState<unknown>, leader: NodeId): void {
  const { role } = state;
  const isFirst = state.termLeader === null;
  assert(
    role.kind !== 'leader' && (isFirst || state.termLeader === leader),
    'a term must have at most one leader',
  );
  state.termLeader = leader;
  if (role.kind !== 'follower' || role.leader === null) {
    becomeFollower(state, leader, 'leaderFound');
  }
  state.timers.leaderHeardTicks = state.timers.ticks;
  state.timers.campaigns = 0;
  if (isFirst) state.timers.unansweredPreVotes = 0;
  resetElectionTimer(state);
}

/**
 * Records that a large message to or from a peer is making progress. Like a heartbeat or its response, this proves that
 * the peer is alive. It confirms neither reads nor leases, because the term of a partial message is unknown.
 */
export function recordPeerAlive(state: RaftState<unknown>, peer: NodeId): void {
  const { role } = state;
  if (role.kind === 'follower' && role.leader === peer) {
    state.timers.leaderHeardTicks = state.timers.ticks;
    state.timers.electionElapsedTicks = 0;
  }
  const progress = role.kind === 'leader' ? progressOf(role, peer) : null;
  if (progress === null) return;
  progress.ticksSinceContact = 0;
  // Discard the round-trip measurement in progress, which would reflect the large transfer rather than latency.
  progress.timedAppend = null;
}
