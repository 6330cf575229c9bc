/**
 * The entries that a leader appends, and the outcome of each proposal.
 *
 * A leader accepts requests unless it is transferring leadership, and it only appends to its own log. (Paper
 * 5.3, leader append-only)
 *
 * A deposed leader keeps tracking its pending proposals, because the next leader may still commit them. A proposal's
 * outcome is known once any entry is committed at its index: it succeeded if that entry has the proposal's term, and
 * otherwise it can never take effect. (Log matching and leader completeness, paper 5.3, 5.4)
 *
 * Terms never decrease along a log, so a committed entry also rules out all proposals with an older term and a higher
 * index. They are rejected immediately, instead of waiting for the log to grow to their index again.
 */

import { assert } from './assert.ts';
import { appendOne, lastIndex, termAt } from './log.ts';
import { adoptMemberships } from './membership.ts';
import { refuse } from './outbox.ts';
import { createProgress, progressOf } from './progress.ts';
import { membersOf } from './quorum.ts';
import { knownLeader, type Leader, type ProposalRun, type RaftState } from './state.ts';
import {
  asLogIndex,
  asTerm,
  type Entry,
  type LogIndex,
  type Membership,
  type RequestId,
  type SnapshotMeta,
  type Term,
} from './types.ts';

/** Records that the entry just appended by this leader is the proposal `requestId`. */
export function trackProposal(state: RaftState<unknown>, requestId: RequestId): void {
  const index = lastIndex(state.log);
  const term = termAt(state.log, index);
  assert(term === state.currentTerm, 'a new proposal must be from the current term');
  const run = state.proposals.at(-1);
  // Extend the last group of proposals if this index directly follows it. There can be a gap, because the leader
  // appends some membership entries without a request.
  if (run?.term === term && run.firstIndex + run.requestIds.length === index) {
    run.requestIds.push(requestId);
  } else {
    state.proposals.push({ term, firstIndex: index, requestIds: [requestId] });
  }
}

/**
 * Resolves the pending proposals at the newly committed indices `from` to `to`. Returns the request ID for each index,
 * or null if this node did not propose that entry. Proposals that another leader overwrote are rejected.
 */
export function settleProposals(
  state: RaftState<unknown>,
  from: LogIndex,
  to: LogIndex,
): readonly (RequestId | null)[] {
  if (isCoveredByOneRun(state, from, to)) return state.proposals.pop()?.requestIds ?? [];
  const settled = arrayOfNulls(to - from + 1);
  if (state.proposals.length === 0) return settled;
  for (const run of state.proposals) {
    assert(run.firstIndex >= from, 'proposals must be settled in log order');
    let index = run.firstIndex;
    for (const requestId of takeUpTo(run, to)) {
      if (termAt(state.log, index) === run.term) {
        settled[index - from] = requestId;
      } else {
        refuse(state, requestId, { kind: 'superseded', definite: true });
      }
      index = asLogIndex(index + 1);
    }
  }
  rejectOutdated(state, termAt(state.log, to) ?? asTerm(0));
  dropDecided(state);
  return settled;
}

/** Whether the pending proposals are exactly the entries `from` to `to`, the usual case under a stable leader. */
function isCoveredByOneRun(
  { proposals, log }: RaftState<unknown>,
  from: LogIndex,
  to: LogIndex,
): boolean {
  const run = proposals[0];
  if (run === undefined || proposals.length > 1) return false;
  const isExactRange = run.firstIndex === from && run.requestIds.length === to - from + 1;
  // If the last entry is still the one that was proposed, so are those before it. (Log matching)
  return isExactRange && termAt(log, to) === run.term;
}

/** Returns an array of `count` nulls. It uses a loop, because `fill` is slow for short arrays. */
function arrayOfNulls(count: number): (RequestId | null)[] {
  const list = new Array<RequestId | null>(count);
  for (let i = 0; i < count; i++) list[i] = null;
  return list;
}

/** Removes the proposals with indices up to `to` from `run`, and returns their request IDs. */
function takeUpTo(run: ProposalRun, to: LogIndex): readonly RequestId[] {
  const count = Math.max(0, Math.min(run.requestIds.length, to - run.firstIndex + 1));
  run.firstIndex = asLogIndex(run.firstIndex + count);
  return run.requestIds.splice(0, count);
}

/**
 * Rejects pending proposals from terms before `committedTerm`. They can no longer commit, because they would follow a
 * committed entry with a higher term.
 */
function rejectOutdated(state: RaftState<unknown>, committedTerm: Term): void {
  for (const { term, requestIds } of state.proposals) {
    if (term >= committedTerm) continue;
    for (const requestId of requestIds.splice(0)) {
      refuse(state, requestId, { kind: 'superseded', definite: true });
    }
  }
}

function dropDecided(state: RaftState<unknown>): void {
  const isUndecided = ({ requestIds }: ProposalRun): boolean => requestIds.length > 0;
  if (!state.proposals.every(isUndecided)) state.proposals = state.proposals.filter(isUndecided);
}

/**
 * Reports `outcomeUnknown` for the proposals that a received snapshot covers. The snapshot has replaced the entries at
 * their indices, and does not record whether those entries were this node's proposals.
 */
export function abandonProposals(
  state: RaftState<unknown>,
  { index: to, term }: SnapshotMeta,
): void {
  for (const run of state.proposals) {
    for (const requestId of takeUpTo(run, to)) {
      refuse(state, requestId, { kind: 'outcomeUnknown', definite: false });
    }
  }
  rejectOutdated(state, term);
  dropDecided(state);
}

/** Returns the leader state if this node leads and is not transferring leadership. Otherwise rejects the request. */
export function admit(state: RaftState<unknown>, requestId: RequestId): Leader | null {
  const { role } = state;
  if (role.kind !== 'leader') {
    refuse(state, requestId, { kind: 'notLeader', definite: true, leader: knownLeader(state) });
    return null;
  }
  if (role.transfer !== null) {
    const { target } = role.transfer;
    refuse(state, requestId, { kind: 'transferring', definite: true, target });
    return null;
  }
  return role;
}

/** Like `admit`, but a transfer whose target is behind in applying its log does not hold up commands. */
export function admitCommand(state: RaftState<unknown>, requestId: RequestId): Leader | null {
  const { role } = state;
  const isTransferWaiting =
    role.kind === 'leader' &&
    role.transfer !== null &&
    progressOf(role, role.transfer.target)?.isBehind;
  return isTransferWaiting ? role : admit(state, requestId);
}

/** Appends one entry to the leader's own log. */
export function appendOwn<Command>(
  state: RaftState<Command>,
  leader: Leader,
  entry: Entry<Command>,
): void {
  appendOne(state.log, entry);
  leader.uncommittedBytes += entry.bytes;
}

/** Appends a membership entry. It takes effect immediately, so the leader starts replicating to any new members. */
export function appendMembership(
  state: RaftState<unknown>,
  leader: Leader,
  membership: Membership,
): void {
  const entry: Entry<unknown> = {
    kind: 'membership',
    index: asLogIndex(lastIndex(state.log) + 1),
    term: state.currentTerm,
    membership,
    bytes: 0,
  };
  appendOwn(state, leader, entry);
  adoptMemberships(state, [entry]);
  updateTrackedMembers(state, leader, membership);
  // The quorum has changed, so pending reads need a new heartbeat round to confirm them.
  if (leader.reads.length > 0) leader.broadcastDue = true;
}

/**
 * Tracks the progress of every other member. A removed member still receives the log until it has
 * been notified of its removal; see replication.ts.
 */
function updateTrackedMembers(
  state: RaftState<unknown>,
  leader: Leader,
  membership: Membership,
): void {
  const members = membersOf(membership);
  // Reset the progress of a removed node that is being added again, because it may now have a different log.
  const kept = leader.progress.filter(
    ({ peer, isDeparting }) => !(isDeparting && members.includes(peer)),
  );
  leader.progress.splice(0, leader.progress.length, ...kept);
  for (const progress of leader.progress) progress.isDeparting = !members.includes(progress.peer);
  for (const member of members) {
    const isTracked = leader.progress.some((progress) => progress.peer === member);
    if (isTracked || member === state.id) continue;
    leader.progress.push(createProgress(member, asLogIndex(lastIndex(state.log) + 1)));
  }
}
