/**
 * The invariants of one node's state, and of each step from one state to the next.
 *
 * They are checked after each step and drain, in constant time, and in production too: a node whose
 * state breaks a safety rule must stop before it sends anything.
 */

import { assert } from './assert.ts';
import { lastIndex, lastTerm } from './log.ts';
import { latestMembership } from './membership.ts';
import type { RaftState } from './state.ts';
import type { LogIndex, NodeId, Term } from './types.ts';

/** The values saved before a step, for comparison with the state after it. Each core reuses a single instance. */
export interface PreviousState {
  currentTerm: Term;
  votedFor: NodeId | null;
  termLeader: NodeId | null;
  commitIndex: LogIndex;
  applyingIndex: LogIndex;
  appliedIndex: LogIndex;
  durableIndex: LogIndex;
  lastIndex: LogIndex;
  isLeader: boolean;
}

export function capturePreviousState(state: RaftState<unknown>): PreviousState {
  const { currentTerm, votedFor, termLeader, commitIndex, applyingIndex, appliedIndex } = state;
  return {
    currentTerm,
    votedFor,
    termLeader,
    commitIndex,
    applyingIndex,
    appliedIndex,
    durableIndex: state.durability.durableIndex,
    lastIndex: lastIndex(state.log),
    isLeader: state.role.kind === 'leader',
  };
}

/**
 * Checks the state after a step against the values saved before it, then saves the new values.
 *
 * @throws InvariantViolation naming the rule that does not hold.
 */
export function checkStep(state: RaftState<unknown>, previous: PreviousState): void {
  checkInvariants(state, previous);
  previous.currentTerm = state.currentTerm;
  previous.votedFor = state.votedFor;
  previous.termLeader = state.termLeader;
  previous.commitIndex = state.commitIndex;
  previous.applyingIndex = state.applyingIndex;
  previous.appliedIndex = state.appliedIndex;
  previous.durableIndex = state.durability.durableIndex;
  previous.lastIndex = lastIndex(state.log);
  previous.isLeader = state.role.kind === 'leader';
}

/** Checks all invariants. This runs after every step, so it is one function that reads each field only once. */
function checkInvariants(state: RaftState<unknown>, before: PreviousState): void {
  const { currentTerm, votedFor, termLeader, commitIndex, applyingIndex, appliedIndex } = state;
  const { durability, snapshots, role, log } = state;
  const { durableIndex } = durability;
  const last = lastIndex(log);
  const termOfLast = lastTerm(log);

  // Invariants that compare the state before and after the step.
  assert(currentTerm >= before.currentTerm, 'the term must not decrease');
  if (currentTerm === before.currentTerm) {
    const isVoteKept = before.votedFor === null || votedFor === before.votedFor;
    assert(isVoteKept, 'a vote must not change within a term');
    const isLeaderKept = before.termLeader === null || termLeader === before.termLeader;
    assert(isLeaderKept, 'the leader must not change within a term');
    const isLogKept = !before.isLeader || last >= before.lastIndex;
    assert(isLogKept, 'a leader must not delete entries from its log');
  }
  assert(commitIndex >= before.commitIndex, 'the commit index must not decrease');
  assert(
    applyingIndex >= before.applyingIndex,
    'an entry must not be passed to the state machine twice',
  );
  assert(appliedIndex >= before.appliedIndex, 'the applied index must not decrease');
  const isDurableIndexKept =
    durableIndex >= before.durableIndex || durableIndex >= before.commitIndex;
  assert(isDurableIndexKept, 'a committed, durable entry must remain durable');

  // applied ≤ applying ≤ commit ≤ last. The other indices must also lie within the log.
  assert(appliedIndex <= applyingIndex, 'the applied index must not exceed the applying index');
  assert(applyingIndex <= commitIndex, 'the applying index must not exceed the commit index');
  assert(commitIndex <= last, 'the commit index must not exceed the last index');
  assert(state.verifiedIndex <= last, 'the verified index must not exceed the last index');
  assert(durableIndex <= last, 'the durable index must not exceed the last index');
  assert(durability.submittedIndex <= last, 'the submitted index must not exceed the last index');
  assert(termOfLast <= currentTerm, 'the last log term must not exceed the current term');
  assert(latestMembership(state).index <= last, 'the membership in effect must be in the log');

  // A snapshot covers all compacted entries, and only committed ones.
  const { latest, installing } = snapshots;
  const covered = installing?.snapshot.index ?? latest?.index ?? 0;
  assert(log.baseIndex <= covered, 'a snapshot must cover all compacted entries');
  assert(
    latest === null || latest.index <= commitIndex,
    'a snapshot must cover only committed entries',
  );

  // Role-specific invariants.
  if (role.kind === 'leader' || role.kind === 'candidate') {
    assert(votedFor === state.id, 'a candidate or leader must have voted for itself');
  }
  if (role.kind === 'leader') {
    assert(termOfLast === currentTerm, "a leader's last entry must be from its own term");
    assert(role.termStart <= last, 'a leader must not truncate its own log');
  }
}
