/**
 * Checks that every message matches its sender's state, and stays valid after a crash if others rely on it.
 * (Figure 2: "updated on stable storage before responding to RPCs")
 *
 * When a message is sent, to which node, and how often, is not checked, because safety does not
 * depend on it.
 */

import { includesChunk } from './commitment.ts';
import type { Disk } from './disk.ts';
import type {
  AppendRequestView,
  AppendResponseView,
  CommitHintView,
  HeartbeatRequestView,
  HeartbeatResponseView,
  MessageView,
  PreVoteRequestView,
  PreVoteResponseView,
  ReadIndexResponseView,
  SnapshotRequestView,
  SnapshotResponseView,
  TimeoutNowView,
  VoteRequestView,
  VoteResponseView,
} from './message-view.ts';
import {
  type ClusterState,
  durableUpTo,
  type LeaderState,
  type Node,
  type PastTerm,
} from './node.ts';
import { checkReadIndexResponse, recordReadIndexRequestSent, recordRoundSent } from './reads.ts';
import { checkSnapshot } from './snapshots.ts';
import { assertRule } from './violation.ts';

type FollowerResponse = AppendResponseView | HeartbeatResponseView | SnapshotResponseView;

type LeaderMessage =
  | AppendRequestView
  | HeartbeatRequestView
  | CommitHintView
  | SnapshotRequestView
  | ReadIndexResponseView
  | TimeoutNowView;

/** Checks a message that a node sends. `disk` is the state that is durable by the time the message leaves. */
export function checkMessage(
  cluster: ClusterState,
  node: Node,
  message: MessageView,
  disk: Disk,
): void {
  const { id } = node;
  assertRule(message.from === id, id, 'a message carries the ID of its sender', message.from);
  switch (message.kind) {
    case 'preVoteRequest':
      return checkPreVoteRequest(node, message);
    case 'preVoteResponse':
      requireTermState(node, message);
      return checkPreVote(node, message);
    case 'newerTerm':
      requireTermState(node, message);
      return;
    case 'voteRequest':
      return checkVoteRequest(node, message, disk);
    case 'voteResponse':
      return checkVote(node, message, disk);
    case 'appendResponse':
    case 'heartbeatResponse':
    case 'snapshotResponse':
      return checkFollowerResponse(cluster, node, message, disk);
    case 'readIndexRequest':
      requireTermState(node, message);
      return recordReadIndexRequestSent(cluster, node, message);
    default:
      return checkLeaderMessage(cluster, node, message);
  }
}

/**
 * Returns the node's state in the message's term. That must be its current term, or a term that it left after its
 * effects were last drained.
 */
function requireTermState(node: Node, { term, kind }: MessageView): PastTerm {
  if (term === node.term) return node;
  const pastTerm = node.window.pastTerms.find((it) => it.term === term);
  assertRule(pastTerm !== undefined, node.id, 'a message carries the current term', kind, term);
  return pastTerm;
}

function assertDurableTerm(node: Node, disk: Disk, { term, kind }: MessageView): void {
  const rule = 'the term is durable before the node votes or acknowledges';
  assertRule(disk.term >= term, node.id, rule, kind, term);
}

function checkPreVoteRequest(node: Node, message: PreVoteRequestView): void {
  const isValid = node.window.preCampaigns.some(
    ({ term, lastLogIndex, lastLogTerm }) =>
      term === message.term &&
      lastLogIndex === message.lastLogIndex &&
      lastLogTerm === message.lastLogTerm,
  );
  assertRule(
    isValid,
    node.id,
    'a pre-vote request has the next term and the log of its sender',
    message.term,
  );
  node.lastPreVoteRound = Math.max(node.lastPreVoteRound, message.round);
}

function checkPreVote(node: Node, { to, round, granted }: PreVoteResponseView): void {
  const isValid = node.window.preVotes.some(
    (request) => request.from === to && request.round === round && (request.mayGrant || !granted),
  );
  assertRule(isValid, node.id, 'a pre-vote is granted only if a vote would be', to, round);
}

/**
 * Checks that a vote request matches the candidate's term and log, and that its vote for itself is durable. Otherwise,
 * after a crash, it could vote for another node or campaign again in the same term.
 */
function checkVoteRequest(node: Node, message: VoteRequestView, disk: Disk): void {
  const { id } = node;
  const isValid = node.window.campaigns.some(
    ({ term, lastLogIndex, lastLogTerm, isTransfer }) =>
      term === message.term &&
      lastLogIndex === message.lastLogIndex &&
      lastLogTerm === message.lastLogTerm &&
      isTransfer === message.isTransfer,
  );
  assertRule(
    isValid,
    id,
    'a vote request has the term and last log position of its sender',
    message.term,
    message.lastLogIndex,
  );
  const isDurable = disk.remembersVote(message.term, id);
  assertRule(
    isDurable,
    id,
    'a candidate asks for votes only after its own vote is durable',
    message.term,
  );
}

function checkVote(node: Node, message: VoteResponseView, disk: Disk): void {
  const { id } = node;
  const { to, term, granted } = message;
  requireTermState(node, message);
  assertDurableTerm(node, disk, message);
  checkLogPosition(node, message.lastLogIndex, message.lastLogTerm);
  if (!granted) return;
  assertRule(
    disk.remembersVote(term, to),
    id,
    'a vote is durable before the response is sent',
    to,
    term,
  );
}

/** Records a granted vote when it is sent. From then on it is binding, even across a crash. */
export function recordSent({ history }: ClusterState, message: MessageView): void {
  if (message.kind !== 'voteResponse' || !message.granted) return;
  history.recordVote(message.from, message.term, message.to);
}

/**
 * Checks a follower's response to the leader. It may acknowledge only durable entries that match the leader's log. It
 * may echo only a heartbeat round that it has received, because the leader uses these echoes to confirm reads.
 */
function checkFollowerResponse(
  cluster: ClusterState,
  node: Node,
  message: FollowerResponse,
  disk: Disk,
): void {
  const { id } = node;
  const { verifiedIndex, lastReceivedRound } = requireTermState(node, message);
  const { to, term, round } = message;
  assertDurableTerm(node, disk, message);
  assertRule(
    to === cluster.history.leaderOf(term),
    id,
    'a follower responds only to the leader of the term',
    to,
  );
  assertRule(
    round <= lastReceivedRound,
    id,
    'a follower echoes only a heartbeat round that it has received',
    round,
    lastReceivedRound,
  );
  if (message.kind === 'appendResponse' && message.result.kind === 'inconsistent') {
    return checkConflictHint(node, message.result);
  }
  const index = acknowledgedIndex(message);
  assertRule(
    index <= verifiedIndex,
    id,
    'a follower acknowledges only entries known to match the leader',
    index,
    verifiedIndex,
  );
  // If the follower has since entered a later term, a new leader may have truncated the acknowledged entries. Those
  // need not be durable: the new leader won without them, so the old leader cannot get a quorum to commit them.
  const survivingIndex = term === node.term ? index : Math.min(index, node.window.keptUpTo);
  const durable = durableUpTo(cluster, node, disk);
  assertRule(
    survivingIndex <= durable,
    id,
    'a follower acknowledges only entries on its disk',
    index,
    durable,
  );
}

function acknowledgedIndex(message: FollowerResponse): number {
  switch (message.kind) {
    case 'appendResponse':
      return message.result.kind === 'accepted' ? message.result.matchIndex : 0;
    case 'heartbeatResponse':
      return message.matchIndex;
    case 'snapshotResponse':
      return message.result.kind === 'installed' ? message.snapshotIndex : 0;
  }
}

/**
 * Checks the conflict hint in a rejected append, which tells the leader where the logs may match. The hint must be a
 * position in the follower's log. (Divergence: Figure 2 of the paper has no such hint.)
 */
function checkConflictHint(
  node: Node,
  result: Extract<AppendResponseView['result'], { kind: 'inconsistent' }>,
): void {
  const { prevIndex, hintIndex, hintTerm } = result;
  const { id } = node;
  assertRule(
    hintIndex <= prevIndex,
    id,
    'a conflict hint is not beyond the rejected index',
    hintIndex,
    prevIndex,
  );
  checkLogPosition(node, hintIndex, hintTerm);
}

/** Checks that the index and term reported in a conflict hint or vote response match the sender's log. */
function checkLogPosition({ id, log, window }: Node, index: number, term: number): void {
  const isUnverifiable = index < log.baseIndex || index > window.keptUpTo;
  const isValid = isUnverifiable || log.termAt(index) === term;
  assertRule(isValid, id, 'a conflict hint is a position in the log', index, term);
}

/** Checks the messages that only a leader may send. */
function checkLeaderMessage(cluster: ClusterState, node: Node, message: LeaderMessage): void {
  const { id } = node;
  const leaderState = node.window.recentLeaderState;
  const isLeader = leaderState?.term === message.term;
  assertRule(
    isLeader,
    id,
    'only the leader of a term sends leader messages',
    message.kind,
    message.term,
  );
  switch (message.kind) {
    case 'appendRequest':
      checkAppend(node, message);
      recordRoundSent(cluster, node, leaderState, message.round);
      return;
    case 'heartbeatRequest':
      recordRoundSent(cluster, node, leaderState, message.round);
      return assertCommitted(node, message.commitIndex);
    case 'commitHint':
      return assertCommitted(node, message.commitIndex);
    case 'snapshotRequest':
      recordRoundSent(cluster, node, leaderState, message.round);
      checkSnapshot(cluster, node, message.snapshot);
      return assertRule(
        includesChunk(message.data, node.window.chunks),
        id,
        'a leader sends only snapshot chunks that it has read',
        message.offset,
      );
    case 'readIndexResponse':
      return checkReadIndexResponse(node, leaderState, message);
    case 'timeoutNow':
      return checkLeadershipTransfer(node, leaderState, message.to);
  }
}

function assertCommitted({ id, commit }: Node, index: number): void {
  assertRule(
    index <= commit,
    id,
    'a leader announces only an index that it has committed',
    index,
    commit,
  );
}

/** Checks that an append request's entries and previous position match the leader's log. (Figure 2) */
function checkAppend(node: Node, message: AppendRequestView): void {
  const { id, log, window } = node;
  const { prevIndex, prevTerm, entries, commitIndex } = message;
  assertCommitted(node, commitIndex);
  // Skip the comparison if the entries are gone: the node may have compacted them, or stepped down and truncated them.
  if (prevIndex + entries.length > window.keptUpTo || prevIndex < log.baseIndex) return;
  const known = log.termAt(prevIndex);
  assertRule(
    known === prevTerm,
    id,
    'an append has the term of the preceding entry',
    prevIndex,
    prevTerm,
  );
  let index = prevIndex;
  for (const entry of entries) {
    index++;
    const isValid = entry.index === index && entry === log.entryAt(index);
    assertRule(isValid, id, 'the entries of an append match the log', index, entry.index);
  }
}

/**
 * Checks that a leadership transfer's target has the leader's whole log, which it needs to win the election.
 * (Dissertation 3.10)
 */
function checkLeadershipTransfer({ id, window }: Node, leaderState: LeaderState, to: string): void {
  const match = leaderState.match.get(to) ?? 0;
  const hasAll = leaderState.transferTargets.has(to) || match >= window.lastIndexBefore;
  assertRule(
    hasAll,
    id,
    'leadership is transferred only to a node that has the whole log',
    to,
    match,
  );
  leaderState.transferTargets.add(to);
}
