/**
 * The leader's side of replication: making the other logs equal to its own. (Paper 5.3)
 *
 * Appends are built when the core is drained. So everything proposed since the last drain travels
 * in one message to each follower.
 */

import { assert } from './assert.ts';
import { commitByQuorum } from './commitment.ts';
import { bytesOf, entriesFrom, lastIndex, lastWithTermAtMost, termAt } from './log.ts';
import { latestMembership } from './membership.ts';
import type {
  AppendResponse,
  AppendResult,
  HeartbeatResponse,
  SnapshotResponse,
} from './messages.ts';
import { drop, send } from './outbox.ts';
import { unboxed } from './parsing/fields.ts';
import {
  becomeProbe,
  becomeReplicate,
  becomeSnapshot,
  doubtWindow,
  hasRoom,
  isAwaited,
  noteMatch,
  noteSent,
  type Progress,
  progressOf,
  rewindToMatch,
} from './progress.ts';
import { confirmReads } from './reads.ts';
import { notePartAnswered, requestPart, tickSnapshot } from './snapshots.ts';
import type { Leader, RaftState } from './state.ts';
import { isCommitHintDue, isHeartbeatDue, silenceLimit } from './timing/heartbeats.ts';
import { noteAppendAnswered, noteRoundStart, noteRoundTrip } from './timing/round-trips.ts';
import { asLogIndex, type Entry, earlier, type LogIndex, type NodeId } from './types.ts';

/**
 * Sends each follower one of these: the entries it lacks; otherwise a heartbeat, if the leader
 * needs an answer; otherwise a commit hint, if the follower was sent nothing for an interval.
 */
export function replicate<Command>(state: RaftState<Command>, leader: Leader): void {
  const isBroadcast = leader.broadcastDue;
  const isAsking = (progress: Progress): boolean => isHeartbeatDue(state, leader, progress);
  if (isBroadcast || leader.progress.some(isAsking)) beginRound(state, leader, isBroadcast);
  const isHintDue = leader.hintDue || state.settings.promptCommits === true;
  for (const progress of leader.progress) {
    if (progress.nextIndex <= state.log.baseIndex) sendSnapshot(state, progress);
    requestPart(state, progress);
    const hasNews = progress.mode.kind === 'probe' || progress.nextIndex <= lastIndex(state.log);
    if (hasNews && hasRoom(progress, state.settings)) {
      sendAppend(state, leader, progress);
    } else if (isBroadcast || isAsking(progress)) {
      sendHeartbeat(state, leader, progress);
    } else if (
      isCommitHintDue(state, leader, progress) ||
      (isHintDue && lacksOnlyCommit(state, progress))
    ) {
      sendCommitHint(state, progress);
    }
  }
  leader.hintDue = false;
  dropDeparted(state, leader);
  // A leader that is the only voter can confirm reads without any answer.
  confirmReads(state, leader);
}

/** @param isBroadcast ask every follower, because reads wait or resent appends need a new round */
function beginRound(state: RaftState<unknown>, leader: Leader, isBroadcast: boolean): void {
  leader.round++;
  noteRoundStart(state, leader);
  if (!isBroadcast) return;
  leader.broadcastDue = false;
  leader.ticksSinceBroadcast = 0;
  leader.hasTraffic = true;
}

/** Starts to send a snapshot, because the follower lacks entries that were compacted. (Paper 7) */
function sendSnapshot(state: RaftState<unknown>, progress: Progress): void {
  const { latest } = state.snapshots;
  assert(latest !== null && latest.index >= state.log.baseIndex, 'a snapshot covers what is gone');
  becomeSnapshot(progress, latest);
}

/** Whether a follower has every entry but does not know yet that they are committed. */
function lacksOnlyCommit(state: RaftState<unknown>, progress: Progress): boolean {
  const { mode } = progress;
  return (
    mode.kind === 'replicate' &&
    mode.inflight.length === 0 &&
    progress.toldCommit < earlier(state.commitIndex, progress.matchIndex)
  );
}

function sendCommitHint(state: RaftState<unknown>, progress: Progress): void {
  const { id, currentTerm, commitIndex } = state;
  send(state, {
    kind: 'commitHint',
    from: id,
    to: progress.peer,
    term: currentTerm,
    commitIndex,
    electionTicks: state.electionTicks,
  });
  noteCommitSent(state, progress);
}

/** Drops removed peers once they were told that their removal is committed, or are unreachable. */
function dropDeparted(state: RaftState<unknown>, leader: Leader): void {
  if (!leader.progress.some((progress) => progress.isDeparting)) return;
  const { index } = latestMembership(state);
  const isDone = ({ isDeparting, toldCommit, ticksSinceContact }: Progress): boolean =>
    isDeparting && (toldCommit >= index || ticksSinceContact >= silenceLimit(state));
  const staying = leader.progress.filter((progress) => !isDone(progress));
  leader.progress.splice(0, leader.progress.length, ...staying);
}

/** The entries of the next append. None, if the follower may have them already. */
function nextEntries<Command>(
  { log, settings }: RaftState<Command>,
  { mode, nextIndex }: Progress,
): Entry<Command>[] {
  if (mode.kind === 'probe' && mode.isBare) return [];
  return entriesFrom(log, nextIndex, settings.maxAppendEntries, settings.maxAppendBytes);
}

function sendAppend<Command>(state: RaftState<Command>, leader: Leader, progress: Progress): void {
  const prevIndex = asLogIndex(progress.nextIndex - 1);
  const prevTerm = termAt(state.log, prevIndex);
  assert(prevTerm !== null, 'the leader knows the entry before the next');
  const entries = nextEntries(state, progress);
  send(state, {
    kind: 'appendRequest',
    from: state.id,
    to: progress.peer,
    term: state.currentTerm,
    prevIndex,
    prevTerm,
    entries,
    commitIndex: state.commitIndex,
    round: leader.round,
    electionTicks: state.electionTicks,
  });
  const last = asLogIndex(prevIndex + entries.length);
  noteSent(progress, { prevIndex, lastIndex: last, bytes: bytesOf(entries) }, leader.round);
  if (entries.length > 0) progress.timedAppend ??= { lastIndex: last, ticks: state.ticks };
  leader.hasTraffic = true;
  progress.ticksSinceAsked = 0;
  noteCommitSent(state, progress);
}

function sendHeartbeat(state: RaftState<unknown>, leader: Leader, progress: Progress): void {
  send(state, {
    kind: 'heartbeatRequest',
    from: state.id,
    to: progress.peer,
    term: state.currentTerm,
    commitIndex: state.commitIndex,
    round: leader.round,
    electionTicks: state.electionTicks,
  });
  progress.ticksSinceAsked = 0;
  noteCommitSent(state, progress);
}

/** Records that the follower was sent the current commit index and election timeout. */
function noteCommitSent(state: RaftState<unknown>, progress: Progress): void {
  progress.toldCommit = state.commitIndex;
  progress.toldElectionTicks = state.electionTicks;
  progress.ticksSinceSent = 0;
}

export function acceptAppendResponse(
  state: RaftState<unknown>,
  leader: Leader,
  message: AppendResponse,
): void {
  const { result } = message;
  const isImpossible =
    (result.kind === 'accepted' && result.matchIndex > lastIndex(state.log)) ||
    (result.kind === 'inconsistent' && result.hintIndex > result.prevIndex) ||
    message.round > leader.round;
  if (isImpossible) return drop(state, message, 'impossible');
  const progress = progressOf(leader, message.from);
  if (progress === null) return drop(state, message, 'stale');

  noteContact(state, leader, progress, message.round);
  if (result.kind === 'accepted') {
    noteAppendAnswered(state, progress, result.matchIndex);
    foundMatch(state, progress, result.matchIndex);
    noteMatch(progress, result.matchIndex, message.round);
    commitByQuorum(state, leader);
  } else if (isAwaited(progress, result.prevIndex, message.round)) {
    backtrack(state, leader, progress, result);
  } else {
    drop(state, message, 'stale');
  }
}

/** Records an answer of this term, which shows that the follower accepts this leader. */
function noteContact(
  state: RaftState<unknown>,
  leader: Leader,
  progress: Progress,
  round: number,
): void {
  progress.ticksSinceContact = 0;
  progress.ticksSinceAnswer = 0;
  if (round > progress.ackedRound) {
    noteRoundTrip(state, leader, progress, round);
    progress.ackedRound = unboxed(round);
  }
  confirmReads(state, leader);
}

/**
 * The logs agree up to `matchIndex`, so the leader can replicate what follows, if its log still has
 * it. It waits while a bare probe asks how much the follower has, because an answer to an earlier
 * append does not tell that.
 */
function foundMatch(state: RaftState<unknown>, progress: Progress, matchIndex: LogIndex): void {
  const { mode, nextIndex } = progress;
  const isAsked = mode.kind === 'probe' && mode.isBare && matchIndex < nextIndex - 1;
  if (matchIndex >= state.log.baseIndex && !isAsked) becomeReplicate(progress, matchIndex);
}

/**
 * Handles a refusal: the follower lacks the entry before those that were sent. Its conflict hint
 * and the leader's own log both limit where the logs can agree. Each exchange skips at least one
 * whole term in one of the logs. (Paper 5.3)
 */
function backtrack(
  state: RaftState<unknown>,
  leader: Leader,
  progress: Progress,
  result: Extract<AppendResult, { kind: 'inconsistent' }>,
): void {
  const { log } = state;
  const isBeforeLog = result.hintIndex < log.baseIndex || result.hintTerm < log.baseTerm;
  if (isBeforeLog && progress.matchIndex < log.baseIndex) return sendSnapshot(state, progress);
  const agreed = lastWithTermAtMost(log, result.hintIndex, result.hintTerm).index;
  if (agreed > progress.matchIndex) becomeProbe(progress, asLogIndex(agreed + 1));
  else if (progress.mode.kind === 'replicate') {
    rewindToMatch(progress, leader.round + 1);
    leader.broadcastDue = true;
  } else becomeProbe(progress, asLogIndex(progress.matchIndex + 1));
}

/**
 * A heartbeat response also tells about the follower's log. It confirms entries whose own responses
 * were lost. It shows that a probe was lost. And it shows that a restarted follower no longer knows
 * how far its log is verified, so the leader must probe again.
 */
export function acceptHeartbeatResponse(
  state: RaftState<unknown>,
  leader: Leader,
  message: HeartbeatResponse,
): void {
  const { matchIndex, round, priority } = message;
  if (matchIndex > lastIndex(state.log) || round > leader.round) {
    return drop(state, message, 'impossible');
  }
  const progress = progressOf(leader, message.from);
  if (progress === null) return drop(state, message, 'stale');

  noteContact(state, leader, progress, round);
  progress.priority = priority;
  if (matchIndex > progress.matchIndex) foundMatch(state, progress, matchIndex);
  if (matchIndex >= progress.matchIndex) {
    noteMatch(progress, matchIndex, round);
    commitByQuorum(state, leader);
  }
  const { mode } = progress;
  if (mode.kind === 'probe') {
    if (mode.sentRound !== null && round > mode.sentRound) mode.sentRound = null;
  } else if (
    mode.kind === 'replicate' &&
    matchIndex < progress.matchIndex &&
    round > progress.matchRound &&
    mode.inflight.length === 0
  ) {
    becomeProbe(progress, asLogIndex(progress.matchIndex + 1));
  }
}

/** A follower has stored a part of a snapshot, or the whole snapshot. (Paper 7) */
export function acceptSnapshotResponse(
  state: RaftState<unknown>,
  leader: Leader,
  message: SnapshotResponse,
): void {
  const { result, snapshotIndex, round } = message;
  const isImpossible = snapshotIndex > state.commitIndex || round > leader.round;
  if (isImpossible) return drop(state, message, 'impossible');
  const progress = progressOf(leader, message.from);
  if (progress === null) return drop(state, message, 'stale');

  noteContact(state, leader, progress, round);
  if (result.kind === 'installed') {
    foundMatch(state, progress, snapshotIndex);
    noteMatch(progress, snapshotIndex, round);
    commitByQuorum(state, leader);
  } else if (!notePartAnswered(progress, message)) {
    drop(state, message, 'stale');
  }
}

/** The transport reports that messages on their way to a peer may be lost. */
export function notePeerUnreachable(leader: Leader, peer: NodeId): void {
  const progress = progressOf(leader, peer);
  if (progress !== null) doubtWindow(progress);
}

/**
 * Advances the timers of each follower. Entries that were not answered for an election timeout may
 * be lost. Without this check, a window full of lost appends would stay full for ever.
 */
export function tickProgress(state: RaftState<unknown>, leader: Leader, lateTicks: number): void {
  for (const progress of leader.progress) {
    progress.ticksSinceContact++;
    progress.ticksSinceAnswer++;
    // Followers kept waiting while this process was stalled.
    progress.ticksSinceSent += 1 + lateTicks;
    progress.ticksSinceAsked++;
    progress.ticksSinceAccept++;
    if (progress.mode.kind === 'snapshot')
      tickSnapshot(progress, progress.mode, state.electionTicks);
    if (progress.ticksSinceAccept >= state.electionTicks) doubtWindow(progress);
  }
}
