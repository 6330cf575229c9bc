/**
 * The rules for committing and applying entries. (Paper 5.3, 5.4.2, Figure 2; in the
 * published TLA+ specification: AdvanceCommitIndex)
 */

import { fingerprintOfData } from './fingerprint.ts';
import type { MessageView } from './message-view.ts';
import { type ClusterState, durableUpTo, type Node } from './node.ts';
import { isQuorum } from './quorums.ts';
import type { InputView } from './step-view.ts';
import type { EntryView, MembershipView, NodeView, SnapshotView } from './view.ts';
import { assertRule } from './violation.ts';

/** Updates the match index that a leader may assume for a follower, based on the follower's reply. */
export function recordMatchIndex(node: Node, message: MessageView): void {
  const { leaderState } = node;
  if (leaderState === null || message.term !== leaderState.term) return;
  const index = matchIndexOf(message);
  if (index === null) return;
  const { from } = message;
  leaderState.match.set(from, Math.max(leaderState.match.get(from) ?? 0, index));
}

/**
 * Checks that the leader's `matchIndex` for a follower does not exceed what that follower has acknowledged. (Paper,
 * Figure 2)
 */
export function checkMatch(
  { id, leaderState }: Node,
  { from }: MessageView,
  { role }: NodeView,
): void {
  if (role.kind !== 'leader' || leaderState === null) return;
  const known = role.progress.find(({ peer }) => peer === from)?.matchIndex ?? 0;
  const acknowledged = leaderState.match.get(from) ?? 0;
  assertRule(
    known <= acknowledged,
    id,
    'a match index is at most what the follower acknowledged',
    known,
    acknowledged,
  );
}

/**
 * Returns the match index that a follower's reply acknowledges, or null if it has none.
 *
 * Divergence from the paper: heartbeat responses carry a match index too. This is safe because, like append responses,
 * they cover only durable entries known to match the leader's log.
 */
function matchIndexOf(message: MessageView): number | null {
  switch (message.kind) {
    case 'appendResponse':
      return message.result.kind === 'accepted' ? message.result.matchIndex : null;
    case 'heartbeatResponse':
      return message.matchIndex;
    case 'snapshotResponse':
      return message.result.kind === 'installed' ? message.snapshotIndex : null;
    default:
      return null;
  }
}

/**
 * Checks that a change to a node's commit index is allowed.
 *
 * @param membership the membership before this input, because a node commits entries before it appends new ones
 */
export function checkCommit(
  cluster: ClusterState,
  node: Node,
  membership: MembershipView,
  input: InputView,
  { commitIndex }: NodeView,
): void {
  if (commitIndex === node.commit) return;
  const { id, log, leaderState } = node;
  assertRule(commitIndex > node.commit, id, 'the commit index never decreases', commitIndex);
  assertRule(commitIndex <= log.lastIndex, id, 'committed entries are in the log', commitIndex);
  if (leaderState !== null) {
    // Entries from older terms are committed only together with an entry from the leader's own term. (Paper, Figure 8)
    const term = log.termAt(commitIndex);
    const rule = 'a leader counts replicas only for entries of its own term';
    assertRule(term === leaderState.term, id, rule, commitIndex, term);
    // The leader counts towards the quorum only for entries that are already on its own disk. (Dissertation 10.2.1)
    const ownDurableIndex = durableUpTo(cluster, node, node.disk);
    const isCommitted = isQuorum(
      membership,
      (voter) =>
        (voter === id ? ownDurableIndex : (leaderState.match.get(voter) ?? 0)) >= commitIndex,
    );
    assertRule(
      isCommitted,
      id,
      'a leader commits only entries that a quorum has on disk',
      commitIndex,
    );
    cluster.history.commit(id, leaderState.term, log, node.commit + 1, commitIndex);
  } else {
    const max = maxCommitIndex(node, input);
    assertRule(
      commitIndex <= max,
      id,
      'a follower commits only entries known to match the leader',
      commitIndex,
      max,
    );
    cluster.history.checkCommitted(id, log, node.commit + 1, commitIndex);
  }
  node.commit = commitIndex;
}

/**
 * Returns the highest index that a follower may commit: min(leaderCommit, last index known to match the leader's log).
 * (Paper, Figure 2)
 */
function maxCommitIndex(node: Node, input: InputView): number {
  if (input.kind !== 'receive' || input.message.term !== node.term) return node.commit;
  const { message } = input;
  switch (message.kind) {
    case 'appendRequest':
    // Divergence from the paper: heartbeats do not run the log consistency check. A follower therefore commits an entry
    // only after an append request in this term has shown that the entry matches the leader's log. The remaining
    // entries, up to the announced commit index, are committed once they are known to match.
    case 'heartbeatRequest':
    case 'commitHint':
    case 'readIndexResponse':
    case 'snapshotRequest':
      return Math.min(node.leaderCommit, node.verifiedIndex);
    default:
      return node.commit;
  }
}

/** Records the commit index announced by the current term's leader. */
export function recordLeaderCommit(node: Node, message: MessageView): void {
  if (message.term === node.term)
    node.leaderCommit = Math.max(node.leaderCommit, leaderCommitOf(message));
}

function leaderCommitOf(message: MessageView): number {
  switch (message.kind) {
    case 'appendRequest':
    case 'heartbeatRequest':
    case 'commitHint':
      return message.commitIndex;
    // The leader returns only committed indexes as read indexes, so a read index also announces a commit index.
    case 'readIndexResponse':
      return message.index ?? 0;
    case 'snapshotRequest':
      return message.snapshot.index;
    default:
      return 0;
  }
}

/** Checks that entries are applied exactly once, in order, and only after they are committed. (Paper 5.3) */
export function checkApply(cluster: ClusterState, node: Node, entries: readonly EntryView[]): void {
  const { id, log } = node;
  for (const entry of entries) {
    const { index } = entry;
    assertRule(index === node.applied + 1, id, 'entries are applied once, and in order', index);
    assertRule(index <= node.commit, id, 'only committed entries are applied', index, node.commit);
    const matchesLog = log.termAt(index) === entry.term;
    assertRule(matchesLog, id, 'applied entries match the log', index, entry.term);
    if (entry !== log.entryAt(index)) cluster.history.checkEntry(id, entry);
    node.applied = index;
  }
}

/**
 * Checks that the state machine is restored only from a durable snapshot that is ahead of the applied index. (Paper 7)
 */
export function checkRestore(node: Node, { index, term }: SnapshotView): void {
  const { id, disk } = node;
  const isDurable = disk.snapshot?.index === index && disk.snapshot.term === term;
  assertRule(isDurable, id, 'a snapshot is restored only after it is durable', index);
  assertRule(index > node.applied, id, 'a restored snapshot is ahead of the applied index', index);
  assertRule(index <= node.commit, id, 'a snapshot covers only committed entries', index);
  node.applied = index;
}

/** Whether `data` equals one of the chunks that the node has read from its snapshot. */
export function includesChunk(data: Uint8Array, chunks: readonly Uint8Array[]): boolean {
  if (chunks.includes(data)) return true;
  const fingerprint = fingerprintOfData(data);
  return chunks.some((chunk) => fingerprintOfData(chunk) === fingerprint);
}
