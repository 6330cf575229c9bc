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

/** Updates a leader's knowledge of the others' logs from a reply. */
export function noteMatch(node: Node, message: MessageView): void {
  const { leading } = node;
  if (leading === null || message.term !== leading.term) return;
  const index = matchIndexOf(message);
  if (index === null) return;
  const { from } = message;
  leading.match.set(from, Math.max(leading.match.get(from) ?? 0, index));
}

/** The core's `matchIndex[]` (Figure 2) must not be above what the others have acknowledged. */
export function checkMatch({ id, leading }: Node, { from }: MessageView, { role }: NodeView): void {
  if (role.kind !== 'leader' || leading === null) return;
  const known = role.progress.find(({ peer }) => peer === from)?.matchIndex ?? 0;
  const acknowledged = leading.match.get(from) ?? 0;
  assertRule(
    known <= acknowledged,
    id,
    'a leader counts what it was told in its term',
    known,
    acknowledged,
  );
}

/**
 * The index up to which a reply confirms the leader's log. (Divergence: replies to heartbeats
 * confirm it, too. They confirm only what is verified and durable, so they mean the same as a
 * reply to an append.)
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
 * @param membership the one in effect before this step, because a step commits before it appends
 */
export function checkCommit(
  world: ClusterState,
  node: Node,
  membership: MembershipView,
  input: InputView,
  { commitIndex }: NodeView,
): void {
  if (commitIndex === node.commit) return;
  const { id, log, leading } = node;
  assertRule(commitIndex > node.commit, id, 'the commit index never decreases', commitIndex);
  assertRule(commitIndex <= log.lastIndex, id, 'what is committed is in the log', commitIndex);
  if (leading !== null) {
    // Entries of older terms are committed only together with one of the leader's own term. (Figure
    // 8)
    const term = log.termAt(commitIndex);
    const rule = 'a leader counts only for entries of its own term';
    assertRule(term === leading.term, id, rule, commitIndex, term);
    // The leader counts itself only for entries on its own disk. (Dissertation 10.2.1)
    const own = durableUpTo(world, node, node.disk);
    const isCommitted = isQuorum(
      membership,
      (voter) => (voter === id ? own : (leading.match.get(voter) ?? 0)) >= commitIndex,
    );
    assertRule(isCommitted, id, 'a leader commits what a quorum has on disk', commitIndex);
    world.history.commit(id, leading.term, log, node.commit + 1, commitIndex);
  } else {
    const max = maxCommitIndex(node, input);
    assertRule(commitIndex <= max, id, 'a follower commits what is verified', commitIndex, max);
    world.history.checkCommitted(id, log, node.commit + 1, commitIndex);
  }
  node.commit = commitIndex;
}

/** min(leaderCommit, index of the last entry that is known to be the leader's). (Figure 2) */
function maxCommitIndex(node: Node, input: InputView): number {
  if (input.kind !== 'receive' || input.message.term !== node.term) return node.commit;
  const { message } = input;
  switch (message.kind) {
    case 'appendRequest':
    // Divergence: heartbeats verify no entries. The commit index is limited to entries that appends
    // of this term have verified; announced entries beyond that are committed once they are
    // verified.
    case 'heartbeatRequest':
    case 'commitHint':
    case 'readIndexResponse':
    case 'snapshotRequest':
      return Math.min(node.announced, node.verified);
    default:
      return node.commit;
  }
}

/** Records the commit index announced by the current term's leader. */
export function noteAnnounced(node: Node, message: MessageView): void {
  if (message.term === node.term) node.announced = Math.max(node.announced, announcedBy(message));
}

function announcedBy(message: MessageView): number {
  switch (message.kind) {
    case 'appendRequest':
    case 'heartbeatRequest':
    case 'commitHint':
      return message.commitIndex;
    // A read index is always committed.
    case 'readIndexResponse':
      return message.index ?? 0;
    case 'snapshotRequest':
      return message.snapshot.index;
    default:
      return 0;
  }
}

/** Committed entries are applied once, in order. (5.3) */
export function checkApply(world: ClusterState, node: Node, entries: readonly EntryView[]): void {
  const { id, log } = node;
  for (const entry of entries) {
    const { index } = entry;
    assertRule(index === node.applied + 1, id, 'entries are applied once, and in order', index);
    assertRule(index <= node.commit, id, 'only what is committed is applied', index, node.commit);
    const matchesLog = log.termAt(index) === entry.term;
    assertRule(matchesLog, id, 'what is applied is what the log has', index, entry.term);
    if (entry !== log.entryAt(index)) world.history.checkEntry(id, entry);
    node.applied = index;
  }
}

/** The state machine is replaced by a snapshot that is on disk. (Paper 7) */
export function checkRestore(node: Node, { index, term }: SnapshotView): void {
  const { id, disk } = node;
  const isDurable = disk.snapshot?.index === index && disk.snapshot.term === term;
  assertRule(isDurable, id, 'a snapshot is restored when it is durable', index);
  assertRule(index > node.applied, id, 'a snapshot never takes back what is applied', index);
  assertRule(index <= node.commit, id, 'a snapshot is of committed entries', index);
  node.applied = index;
}

/** Whether `data` equals one of the chunks that the node has read from its snapshot. */
export function isAmong(data: Uint8Array, chunks: readonly Uint8Array[]): boolean {
  if (chunks.includes(data)) return true;
  const fingerprint = fingerprintOfData(data);
  return chunks.some((chunk) => fingerprintOfData(chunk) === fingerprint);
}
