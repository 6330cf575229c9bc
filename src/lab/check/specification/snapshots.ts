/** Checks snapshots: the entries that they cover, and their membership. (Paper 7) */

import type { ClusterState, Node } from './node.ts';
import { isSameMembership } from './quorums.ts';
import type { ChunkView, SnapshotView } from './view.ts';
import { assertRule } from './violation.ts';

/**
 * Checks that a snapshot covers only committed entries, and holds the membership as of its last entry. (Paper, Figure
 * 12)
 */
export function checkSnapshot(cluster: ClusterState, node: Node, snapshot: SnapshotView): void {
  const { id } = node;
  const { history } = cluster;
  const { index, term, membership } = snapshot;
  assertRule(
    index <= node.commit,
    id,
    'a snapshot covers only committed entries',
    index,
    node.commit,
  );
  const known = history.committedTerm(index);
  assertRule(
    term === known,
    id,
    'a snapshot has the term of the committed entry at its index',
    term,
    known,
  );
  const inEffect = history.membershipAt(index);
  const isCorrect =
    inEffect !== null &&
    inEffect.index === membership.index &&
    isSameMembership(inEffect.membership, membership.membership);
  assertRule(isCorrect, id, 'a snapshot has the membership at its end', index, membership.index);
}

/** Checks that a node takes a snapshot exactly at its applied index, and records the snapshot as in progress. */
export function checkTakeSnapshot(cluster: ClusterState, node: Node, snapshot: SnapshotView): void {
  const isAtAppliedIndex = snapshot.index === node.applied;
  assertRule(
    isAtAppliedIndex,
    node.id,
    'a snapshot is taken exactly at the applied index',
    snapshot.index,
    node.applied,
  );
  checkSnapshot(cluster, node, snapshot);
  node.requestedSnapshots.push(snapshot);
}

/** Records that a snapshot has become durable. */
export function recordSnapshotTaken(node: Node, index: number): void {
  const at = node.requestedSnapshots.findIndex((snapshot) => snapshot.index === index);
  const [snapshot] = at === -1 ? [] : node.requestedSnapshots.splice(at, 1);
  assertRule(
    snapshot !== undefined,
    node.id,
    'only a requested snapshot is reported as taken',
    index,
  );
  for (const disk of [node.disk, node.written]) {
    if (index > (disk.snapshot?.index ?? 0)) disk.snapshot = snapshot;
  }
}

export function recordSnapshotFailed(node: Node, index: number): void {
  const at = node.requestedSnapshots.findIndex((snapshot) => snapshot.index === index);
  if (at !== -1) node.failedSnapshots.push(...node.requestedSnapshots.splice(at, 1));
}

/**
 * Checks that snapshot chunks are written in order, without gaps, and all from the same leader. Another leader's
 * snapshot of the same entries may have different bytes. (Paper, Figure 13, steps 2 to 4)
 */
export function checkChunk(node: Node, chunk: ChunkView): void {
  const { id, window, written } = node;
  const { snapshot, offset, isLast } = chunk;
  const source = window.snapshotRequests.find(
    (part) =>
      part.snapshot.index === snapshot.index &&
      part.offset === offset &&
      part.isLast === isLast &&
      part.data.length === chunk.data.length,
  );
  assertRule(source !== undefined, id, 'only received snapshot chunks are written', offset);
  const { partialSnapshot } = written;
  const isFirst = offset === 0;
  const follows =
    partialSnapshot !== null &&
    partialSnapshot.nextOffset === offset &&
    partialSnapshot.snapshot.index === snapshot.index &&
    partialSnapshot.snapshot.term === snapshot.term &&
    partialSnapshot.sourceTerm === source.term;
  assertRule(isFirst || follows, id, 'snapshot chunks are contiguous and from one leader', offset);
  written.sourceTerm = source.term;
}

/** Checks that compaction deletes log entries from disk only if a durable snapshot covers them. */
export function checkCompaction({ id, disk, written }: Node, index: number): void {
  const covered = disk.snapshot?.index ?? 0;
  assertRule(
    index <= covered,
    id,
    'only entries covered by a durable snapshot are deleted from disk',
    index,
    covered,
  );
  disk.log.compactUpTo(index);
  written.log.compactUpTo(index);
}
