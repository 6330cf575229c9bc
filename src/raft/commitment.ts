/** Advances the commit index and passes committed entries to the driver. (Paper 5.3, 5.4.2) */

import { assert, violated } from './assert.ts';
import type { Effect } from './contract.ts';
import { bytesBetween, bytesOf, entriesBetween, lastIndex, termAt } from './log.ts';
import { membershipInEffect } from './membership.ts';
import { progressOf } from './progress.ts';
import { settleProposals } from './proposals.ts';
import { hasQuorum, quorumValue } from './quorum.ts';
import type { Leader, RaftState } from './state.ts';
import { asLogIndex, type LogIndex, type NodeId } from './types.ts';

/** The highest index up to which the voter's log is known to be durable and to match the leader's. */
export function matchIndexOf(state: RaftState<unknown>, leader: Leader, voter: NodeId): LogIndex {
  // The leader's own log counts only as far as it is on disk. (Dissertation 10.2.1)
  if (voter === state.id) return state.durability.durableIndex;
  return progressOf(leader, voter)?.matchIndex ?? asLogIndex(0);
}

/**
 * Commits the highest entry stored on a majority of voters, if it is from the leader's own term. Entries from older
 * terms are committed only together with a later entry from the leader's term. Counting their replicas is not enough: a
 * node with an entry from an intermediate term could still be elected and overwrite them, even if a majority stores
 * them. (Paper 5.4.2, Figure 8)
 */
export function commitByQuorum(state: RaftState<unknown>, leader: Leader): void {
  if (state.commitIndex === lastIndex(state.log)) return;
  const membership = membershipInEffect(state);
  const matchIndex = (voter: NodeId): LogIndex => matchIndexOf(state, leader, voter);
  const index = asLogIndex(quorumValue(membership, matchIndex));
  if (index <= state.commitIndex || termAt(state.log, index) !== state.currentTerm) return;
  assert(
    hasQuorum(membership, (voter) => matchIndex(voter) >= index),
    'a committed entry must be durable on a quorum',
  );
  const first = asLogIndex(state.commitIndex + 1);
  commitTo(state, index);

  leader.uncommittedBytes -= bytesBetween(state.log, first, index);
}

/** Whether an entry of the leader's own term is committed. */
export function hasCommittedInTerm(state: RaftState<unknown>, leader: Leader): boolean {
  return state.commitIndex >= leader.termStart;
}

/** Moves the commit index forward; it never moves back. */
export function commitTo(state: RaftState<unknown>, index: LogIndex): void {
  if (index <= state.commitIndex) return;
  assert(index <= lastIndex(state.log), 'the commit index must not exceed the last index');
  state.commitIndex = index;
}

/**
 * The entries to apply now: those committed since the last drain. Null if there are none. (Figure
 * 2, all servers: "if commitIndex > lastApplied")
 */
export function takeApply<Command>(
  state: RaftState<Command>,
): Extract<Effect<Command>, { kind: 'apply' }> | null {
  // While a received snapshot is being installed, later entries must wait until the state machine has restored it.
  if (state.applyingIndex === state.commitIndex || state.snapshots.installing !== null) return null;
  const from = asLogIndex(state.applyingIndex + 1);
  const to = state.commitIndex;
  const entries = entriesBetween(state.log, from, to);
  state.applyingIndex = to;
  state.snapshots.bytesSince += bytesOf(entries);
  return {
    kind: 'apply',
    entries,
    requestIds: settleProposals(state, from, to),
  };
}

/** Records that the driver's state machine has applied everything up to `index`. */
export function recordApplied(state: RaftState<unknown>, index: LogIndex): void {
  if (index < state.appliedIndex || index > state.applyingIndex) {
    violated(
      `the driver reported index ${index} as applied, but was given entries up to ${state.applyingIndex}`,
    );
  }
  state.appliedIndex = index;
}
