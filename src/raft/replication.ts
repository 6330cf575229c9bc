/**
 * The leader's side of replication: making the followers' logs match its own. (Paper 5.3)
 *
 * Appends are built when the core is drained, so everything proposed since the last drain is batched
 * into one message per follower.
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
import {
  becomeProbe,
  becomeReplicate,
  becomeSnapshot,
  canSendAppend,
  isAwaited,
  type Progress,
  probeAfterSuspectedLoss,
  progressOf,
  recordMatch,
  recordSent,
  rewindToMatch,
  smallPayloadBytes,
} from './progress.ts';
import { confirmReads, startRound } from './reads.ts';
import { recordChunkResponse, requestChunk, tickSnapshot } from './snapshots.ts';
import type { Leader, RaftState } from './state.ts';
import * as timing from './timing/index.ts';
import { asLogIndex, type Entry, type LogIndex, type NodeId, unboxed } from './types.ts';

// ---- Figure 2: rules for leaders ----

/** Sends each follower the message that is due, if there is one. */
export function replicate<Command>(state: RaftState<Command>, leader: Leader): void {
  const isBroadcast = leader.broadcastDue;
  if (isBroadcast || isAnyHeartbeatDue(state, leader)) beginRound(state, leader, isBroadcast);

  for (const progress of leader.progress) replicateTo(state, leader, progress, isBroadcast);

  leader.hintDue = false;
  dropDeparted(state, leader);
  // A leader that is the only voter can confirm reads without any response.
  confirmReads(state, leader);
}

/** Sends one follower whichever is due: a snapshot chunk, entries or a heartbeat. (Figure 2, rules for leaders) */
function replicateTo<Command>(
  state: RaftState<Command>,
  leader: Leader,
  progress: Progress,
  isBroadcast: boolean,
): void {
  // If the entry at `nextIndex` was compacted, send a snapshot first. (Paper 7)
  if (progress.nextIndex <= state.log.baseIndex) sendSnapshot(state, progress);
  requestChunk(state, progress);

  // Send the entries from `nextIndex` on, or a probe, which may be empty. Otherwise send a heartbeat or a commit hint
  // (a heartbeat that needs no response), so that the follower does not time out.
  const needsAppend = lastIndex(state.log) >= progress.nextIndex || progress.mode.kind === 'probe';
  if (needsAppend && canSendAppend(progress, state.settings)) {
    sendAppend(state, leader, progress);
  } else if (isBroadcast || timing.isHeartbeatDue(state, leader, progress)) {
    sendHeartbeat(state, leader, progress);
  } else if (timing.isCommitHintDue(state, leader, progress)) {
    sendCommitHint(state, progress);
  }
}

function sendAppend<Command>(state: RaftState<Command>, leader: Leader, progress: Progress): void {
  const prevIndex = asLogIndex(progress.nextIndex - 1);
  const prevTerm = termAt(state.log, prevIndex);
  assert(prevTerm !== null, 'the log must know the term of the entry before nextIndex');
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
    electionTicks: state.timers.electionTicks,
  });
  const last = asLogIndex(prevIndex + entries.length);
  recordSent(progress, { prevIndex, lastIndex: last, bytes: bytesOf(entries) }, leader.round);

  if (entries.length > 0) timing.timeAppend(state, progress, last);
  leader.hasTraffic = true;
  recordRequestSent(state, progress);
}

function sendHeartbeat(state: RaftState<unknown>, leader: Leader, progress: Progress): void {
  send(state, {
    kind: 'heartbeatRequest',
    from: state.id,
    to: progress.peer,
    term: state.currentTerm,
    commitIndex: state.commitIndex,
    round: leader.round,
    electionTicks: state.timers.electionTicks,
  });
  recordRequestSent(state, progress);
}

/** Handles a follower's response to an append, by the rules of Figure 2 for leaders. */
export function handleAppendResponse(
  state: RaftState<unknown>,
  leader: Leader,
  message: AppendResponse,
): void {
  const { result } = message;
  if (isImpossibleResponse(state, leader, message)) return drop(state, message, 'impossible');
  const progress = progressOf(leader, message.from);
  if (progress === null) return drop(state, message, 'stale');
  recordContact(state, leader, progress, message.round);
  timing.recordAppendRoundTrip(state, progress, result);
  progress.isBehind = message.isBehind === true;

  if (result.kind === 'accepted') {
    // If successful, update `nextIndex` and `matchIndex`. Then advance the commit index.
    recordMatch(progress, result.matchIndex, message.round);
    commitByQuorum(state, leader);
    maybeBecomeReplicate(state, progress, result.matchIndex);
  } else if (isAwaited(progress, result.prevIndex, message.round)) {
    // If the logs differ, move `nextIndex` back. The next drain tries again.
    backtrack(state, leader, progress, result);
  } else {
    drop(state, message, 'stale');
  }
}

/**
 * Moves `nextIndex` back after a rejection. Figure 2 moves it by one entry. Here the follower's
 * conflict hint and the leader's own log both limit where the logs can agree, so each exchange
 * skips at least one whole term in one of the logs. (Paper 5.3)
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
  if (agreed > progress.matchIndex) {
    becomeProbe(progress, asLogIndex(agreed + 1));
  } else if (progress.mode.kind === 'replicate') {
    rewindToMatch(progress, leader.round + 1);
    leader.broadcastDue = true;
  } else {
    becomeProbe(progress, asLogIndex(progress.matchIndex + 1));
  }
}

// ---- Beyond Figure 2: flow control, rounds, snapshots, removed members ----

/**
 * Selects the entries for the next append. A probe may be rejected or retransmitted, so it is limited to
 * `smallPayloadBytes`, and is empty if the follower may already have the entries.
 */
function nextEntries<Command>(
  { log, settings }: RaftState<Command>,
  { mode, nextIndex }: Progress,
): Entry<Command>[] {
  const { maxAppendEntries, maxAppendBytes } = settings;
  if (mode.kind !== 'probe') return entriesFrom(log, nextIndex, maxAppendEntries, maxAppendBytes);
  if (mode.isBare) return [];
  const entries = entriesFrom(
    log,
    nextIndex,
    maxAppendEntries,
    Math.min(maxAppendBytes, smallPayloadBytes),
  );
  return bytesOf(entries) <= smallPayloadBytes ? entries : [];
}

function sendCommitHint(state: RaftState<unknown>, progress: Progress): void {
  const { id, currentTerm, commitIndex } = state;
  send(state, {
    kind: 'commitHint',
    from: id,
    to: progress.peer,
    term: currentTerm,
    commitIndex,
    electionTicks: state.timers.electionTicks,
  });
  recordCommitSent(state, progress);
}

/** Records that the follower was sent an append or a heartbeat, which it must answer. */
function recordRequestSent(state: RaftState<unknown>, progress: Progress): void {
  progress.ticksSinceAsked = 0;
  recordCommitSent(state, progress);
}

/** Records that the follower was sent the current commit index and election timeout. */
function recordCommitSent(state: RaftState<unknown>, progress: Progress): void {
  progress.toldCommit = state.commitIndex;
  progress.toldElectionTicks = state.timers.electionTicks;
  progress.ticksSinceSent = 0;
}

function isAnyHeartbeatDue(state: RaftState<unknown>, leader: Leader): boolean {
  for (const progress of leader.progress)
    if (timing.isHeartbeatDue(state, leader, progress)) return true;
  return false;
}

/**
 * Starts a new heartbeat round. Requests carry the round number and responses echo it; see reads.ts.
 *
 * @param isBroadcast whether to contact every follower, because pending reads or retransmitted appends need a new round
 */
function beginRound(state: RaftState<unknown>, leader: Leader, isBroadcast: boolean): void {
  startRound(state, leader);
  if (!isBroadcast) return;
  leader.broadcastDue = false;
  leader.ticksSinceBroadcast = 0;
  leader.hasTraffic = true;
}

/** Starts to send a snapshot, because the follower lacks entries that were compacted. (Paper 7) */
function sendSnapshot(state: RaftState<unknown>, progress: Progress): void {
  const { latest } = state.snapshots;
  assert(
    latest !== null && latest.index >= state.log.baseIndex,
    'a snapshot must cover all compacted entries',
  );
  becomeSnapshot(progress, latest);
}

/**
 * Stops replicating to a peer that was removed from the cluster, once the peer is unreachable or has been notified that
 * its removal is committed.
 */
function dropDeparted(state: RaftState<unknown>, leader: Leader): void {
  if (!leader.progress.some((progress) => progress.isDeparting)) return;
  const { index } = latestMembership(state);
  const hasDeparted = (progress: Progress): boolean =>
    progress.isDeparting && (progress.toldCommit >= index || !timing.isReachable(state, progress));
  const remaining = leader.progress.filter((progress) => !hasDeparted(progress));
  leader.progress.splice(0, leader.progress.length, ...remaining);
}

/** Detects a response that a correct follower would never send. */
function isImpossibleResponse(
  state: RaftState<unknown>,
  leader: Leader,
  { result, round }: AppendResponse,
): boolean {
  if (round > leader.round) return true;
  return result.kind === 'accepted'
    ? result.matchIndex > lastIndex(state.log)
    : result.hintIndex > result.prevIndex;
}

/** Records a response in the current term, which proves that the follower accepts this leader. */
function recordContact(
  state: RaftState<unknown>,
  leader: Leader,
  progress: Progress,
  round: number,
): void {
  progress.ticksSinceContact = 0;
  progress.ticksSinceAnswer = 0;
  if (round > progress.ackedRound) {
    timing.recordRoundTrip(state, leader, progress, round);
    progress.ackedRound = unboxed(round);
  }
  confirmReads(state, leader);
}

/**
 * Switches a follower to replicate mode, now that its log is known to match up to `matchIndex`. There are two
 * exceptions: the entries that it needs next are compacted, or the leader is still probing a higher index to learn
 * whether the follower already has more entries.
 */
function maybeBecomeReplicate(
  state: RaftState<unknown>,
  progress: Progress,
  matchIndex: LogIndex,
): void {
  const { mode, nextIndex } = progress;
  const isProbePending = mode.kind === 'probe' && mode.isBare && matchIndex < nextIndex - 1;
  if (matchIndex >= state.log.baseIndex && !isProbePending) becomeReplicate(progress, matchIndex);
}

/**
 * Handles a heartbeat response, which carries the follower's match index. The leader uses it to recover from lost
 * append responses and lost probes. A match index that has decreased means that the follower restarted and must be
 * probed again.
 */
export function handleHeartbeatResponse(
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

  recordContact(state, leader, progress, round);
  progress.priority = priority;
  progress.isBehind = message.isBehind === true;
  if (matchIndex > progress.matchIndex) maybeBecomeReplicate(state, progress, matchIndex);
  if (matchIndex >= progress.matchIndex) {
    recordMatch(progress, matchIndex, round);
    commitByQuorum(state, leader);
  }
  const { mode } = progress;
  if (mode.kind === 'probe') {
    // A heartbeat may overtake a probe, so wait for the link's measured timeout before treating the probe as lost.
    const isOverdue = progress.ticksSinceAccept >= timing.linkTicks(state, progress.peer);
    if (isOverdue && mode.sentRound !== null && round > mode.sentRound) mode.sentRound = null;
  } else if (
    mode.kind === 'replicate' &&
    matchIndex < progress.matchIndex &&
    round > progress.matchRound &&
    mode.inflight.length === 0
  ) {
    becomeProbe(progress, asLogIndex(progress.matchIndex + 1));
  }
}

/** Handles a follower's acknowledgement of a snapshot chunk or of the whole snapshot. (Paper 7) */
export function handleSnapshotResponse(
  state: RaftState<unknown>,
  leader: Leader,
  message: SnapshotResponse,
): void {
  const { result, snapshotIndex, round } = message;
  const isImpossible = snapshotIndex > state.commitIndex || round > leader.round;
  if (isImpossible) return drop(state, message, 'impossible');
  const progress = progressOf(leader, message.from);
  if (progress === null) return drop(state, message, 'stale');

  recordContact(state, leader, progress, round);
  if (result.kind === 'installed') {
    maybeBecomeReplicate(state, progress, snapshotIndex);
    recordMatch(progress, snapshotIndex, round);
    commitByQuorum(state, leader);
  } else if (!recordChunkResponse(progress, message)) {
    drop(state, message, 'stale');
  }
}

/** Handles the transport's report that messages in flight to a peer may have been lost. */
export function handlePeerUnreachable(leader: Leader, peer: NodeId): void {
  const progress = progressOf(leader, peer);
  if (progress !== null) probeAfterSuspectedLoss(progress);
}

/**
 * Advances the leader's timers for each follower. Appends that stay unacknowledged for an election timeout are treated
 * as possibly lost. Otherwise an in-flight window that is full of lost appends would stay full forever.
 */
export function tickProgress(state: RaftState<unknown>, leader: Leader, lateTicks: number): void {
  for (const progress of leader.progress) {
    progress.ticksSinceContact++;
    progress.ticksSinceAnswer++;
    // The followers' election timers kept running while this process was stalled.
    progress.ticksSinceSent += 1 + lateTicks;
    progress.ticksSinceAsked++;
    progress.ticksSinceAccept++;
    const timeoutTicks = timing.responseTimeoutFor(state, progress.peer);
    if (progress.mode.kind === 'snapshot') tickSnapshot(progress, progress.mode, timeoutTicks);
    if (progress.ticksSinceAccept >= timeoutTicks) probeAfterSuspectedLoss(progress);
  }
}
