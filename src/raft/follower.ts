/**
 * The follower's side of replication: making its log match the leader's. (Paper 5.3,
 * Figure 2, "AppendEntries RPC, receiver implementation")
 */

import { commitTo } from './commitment.ts';
import { sendWhenDurable, truncate } from './durability.ts';
import { append, countKnown, type Log, lastIndex, lastWithTermAtMost, termAt } from './log.ts';
import { adoptMemberships } from './membership.ts';
import type { AppendRequest, AppendResult, CommitHint, HeartbeatRequest } from './messages.ts';
import { drop } from './outbox.ts';
import { recordLeaderContact } from './roles.ts';
import type { RaftState } from './state.ts';
import * as timing from './timing/index.ts';
import { asLogIndex, type Entry, type LogIndex, maxIndex, minIndex, type NodeId } from './types.ts';

/** Handles entries from the current term's leader, in the five steps of Figure 2. */
export function handleAppend<Command>(
  state: RaftState<Command>,
  message: AppendRequest<Command>,
): void {
  const { log } = state;
  if (isImpossibleAppend(state, message)) return drop(state, message, 'impossible');
  timing.adoptElectionTicks(state, message);

  // 1. Reject a request of an older term. `receive` in dispatch.ts has done this already.
  // So the sender leads this term: follow it, and reset the election timer. (Paper 5.2)
  recordLeaderContact(state, message.from);

  // 2. Reject if the log has no entry at `prevIndex` whose term is `prevTerm`.
  if (!hasPrevEntry(log, message))
    return sendAppendResponse(state, message, rejectionOf(log, message));

  // 3. If an entry conflicts with a new one, delete it and all that follow it. Delete only on a
  // conflict, because entries beyond this message may be from a later message that overtook it.
  const conflictIndex = firstConflict(log, message.entries);
  if (conflictIndex !== null) truncate(state, conflictIndex);

  // 4. Append the entries that are not in the log yet.
  const newEntries = missingEntries(log, message.entries);
  append(log, newEntries);
  adoptMemberships(state, newEntries);

  // 5. Raise the commit index to the leader's, but not beyond the entries known to match.
  const matchIndex = asLogIndex(message.prevIndex + message.entries.length);
  verifyTo(state, matchIndex, message.commitIndex);
  sendAppendResponse(state, message, { kind: 'accepted', matchIndex });
}

/** Detects an append that a correct leader would never send. Figure 2 does not have these checks. */
function isImpossibleAppend(state: RaftState<unknown>, message: AppendRequest<unknown>): boolean {
  const { log } = state;
  if (isSecondLeader(state, message.from) || conflictsWithBase(log, message)) return true;
  // Committed entries never change, and a leader never replaces an entry it has sent. (Figure 3)
  const settled = maxIndex(state.commitIndex, state.verifiedIndex);
  const conflictIndex = firstConflict(log, message.entries);
  return conflictIndex !== null && conflictIndex <= settled && hasPrevEntry(log, message);
}

/**
 * The AppendEntries consistency check: whether the log has an entry at `prevIndex` with `prevTerm`. A compacted index
 * always matches, because only committed entries are compacted. (Paper 5.3, 5.4)
 */
function hasPrevEntry(log: Log<unknown>, message: AppendRequest<unknown>): boolean {
  return message.prevIndex < log.baseIndex || termAt(log, message.prevIndex) === message.prevTerm;
}

/** Builds the rejection for a failed consistency check, with a hint at the last index where the logs may match. */
function rejectionOf(log: Log<unknown>, message: AppendRequest<unknown>): AppendResult {
  const { prevIndex, prevTerm } = message;
  const hint = lastWithTermAtMost(log, prevIndex, prevTerm);
  return { kind: 'inconsistent', prevIndex, hintIndex: hint.index, hintTerm: hint.term };
}

/** The first index at which the log and these entries have different terms, or null. */
function firstConflict(log: Log<unknown>, entries: readonly Entry<unknown>[]): LogIndex | null {
  const entry = entries[countKnown(log, entries)];
  return entry !== undefined && entry.index <= lastIndex(log) ? entry.index : null;
}

/** Returns `entries` without the prefix that the log already contains. */
function missingEntries<Command>(
  log: Log<Command>,
  entries: readonly Entry<Command>[],
): readonly Entry<Command>[] {
  const known = countKnown(log, entries);
  return known === 0 ? entries : entries.slice(known);
}

/** Whether an append has a different term for the last compacted entry, which is committed and cannot change. */
function conflictsWithBase(
  log: Log<unknown>,
  { prevIndex, entries }: AppendRequest<unknown>,
): boolean {
  if (prevIndex >= log.baseIndex) return false;
  const baseEntry = entries[log.baseIndex - prevIndex - 1];
  return baseEntry !== undefined && baseEntry.term !== log.baseTerm;
}

/**
 * Records that the follower's log matches the leader's up to `index`. Then advances the commit index to `leaderCommit`,
 * but never past the last entry known to match.
 */
export function verifyTo(state: RaftState<unknown>, index: LogIndex, leaderCommit: LogIndex): void {
  state.leaderCommit = maxIndex(state.leaderCommit, leaderCommit);
  state.verifiedIndex = maxIndex(state.verifiedIndex, index);
  commitTo(state, minIndex(state.leaderCommit, state.verifiedIndex));
}

function sendAppendResponse(
  state: RaftState<unknown>,
  message: AppendRequest<unknown>,
  result: AppendResult,
): void {
  sendWhenDurable(
    state,
    {
      kind: 'appendResponse',
      from: state.id,
      to: message.from,
      term: state.currentTerm,
      round: message.round,
      result,
      ...(state.isBehind && { isBehind: true }),
    },
    // Accepted entries are acknowledged only once they are durable. (Paper 5.3; dissertation 10.2.1)
    result.kind === 'accepted' ? result.matchIndex : asLogIndex(0),
  );
}

/** Records contact with the leader, advances the commit index, and responds. (Paper 5.2) */
export function handleHeartbeat(state: RaftState<unknown>, message: HeartbeatRequest): void {
  if (isSecondLeader(state, message.from)) return drop(state, message, 'impossible');
  timing.adoptElectionTicks(state, message);
  recordLeaderContact(state, message.from);
  verifyTo(state, state.verifiedIndex, message.commitIndex);
  sendHeartbeatResponse(state, message.from, message.round);
}

function sendHeartbeatResponse(state: RaftState<unknown>, to: NodeId, round: number): void {
  sendWhenDurable(state, {
    kind: 'heartbeatResponse',
    from: state.id,
    to,
    term: state.currentTerm,
    round,
    matchIndex: minIndex(state.verifiedIndex, state.durability.durableIndex),
    priority: state.settings.priority,
    ...(state.isBehind && { isBehind: true }),
  });
}

/** Records whether the state machine is behind. Notifies the leader, which may send no heartbeat while it is busy. */
export function recordApplyLag(state: RaftState<unknown>, isBehind: boolean): void {
  state.isBehind = isBehind;
  notifyLeader(state);
}

/**
 * Sends the leader an unsolicited heartbeat response. Its round is 0, so it confirms no read. A follower that has not
 * accepted an append in this term sends none, because the leader's next append will get a response anyway.
 */
export function notifyLeader(state: RaftState<unknown>): void {
  const { role, verifiedIndex } = state;
  if (role.kind !== 'follower' || role.leader === null || verifiedIndex === 0) return;
  sendHeartbeatResponse(state, role.leader, 0);
}

/** Records contact with the leader and advances the commit index. Sends no response. */
export function handleCommitHint(state: RaftState<unknown>, message: CommitHint): void {
  if (isSecondLeader(state, message.from)) return drop(state, message, 'impossible');
  timing.adoptElectionTicks(state, message);
  recordLeaderContact(state, message.from);
  verifyTo(state, state.verifiedIndex, message.commitIndex);
}

/** Whether another node already leads this term. A term cannot have two leaders. (Paper 5.2) */
export function isSecondLeader(state: RaftState<unknown>, from: NodeId): boolean {
  return state.termLeader !== null && state.termLeader !== from;
}
