/**
 * Checks what a node writes to its disk, and what it finds there when it restarts. (Paper 5.1,
 * Figure 2: term, vote and log are "persistent state"; in the published TLA+ specification:
 * Restart)
 */

import { type Disk, partsOf } from './disk.ts';
import { type ClusterState, durableUpTo, type Node } from './node.ts';
import { recordSent } from './outgoing-messages.ts';
import { checkChunk } from './snapshots.ts';
import type { WriteView } from './step-view.ts';
import type { NodeView } from './view.ts';
import { assertRule } from './violation.ts';

/** Checks that a write makes the disk match the node's in-memory state. */
export function checkWrite(cluster: ClusterState, node: Node, write: WriteView): void {
  const { id, log, written } = node;
  const { token, hardState, snapshotChunk, truncateFrom, entries } = write;
  assertRule(token > node.lastToken, id, 'write tokens increase', token, node.lastToken);
  node.lastToken = token;
  if (hardState !== null) {
    const { currentTerm, votedFor } = hardState;
    const matchesMemory = currentTerm === node.term && votedFor === node.votedFor;
    assertRule(
      matchesMemory,
      id,
      'the term and vote on disk are those in memory',
      currentTerm,
      votedFor,
    );
  }
  if (snapshotChunk !== null) checkChunk(node, snapshotChunk);
  if (truncateFrom !== null) {
    // A write may truncate entries that match the in-memory log only if that log was itself truncated and then received
    // the same entries again.
    const agreed = Math.min(durableUpTo(cluster, node, written), node.window.keptUpTo);
    assertRule(
      truncateFrom > agreed,
      id,
      'only conflicting entries are truncated',
      truncateFrom,
      agreed,
    );
  }
  let next = nextIndexAfter(written, write);
  for (const entry of entries) {
    assertRule(entry.index === next, id, 'entries are written without a gap', entry.index, next);
    const matchesMemory = entry === log.entryAt(next) || entry.term === log.termAt(next);
    assertRule(matchesMemory, id, 'the entries on disk are those in memory', next);
    if (entry !== log.entryAt(next)) cluster.history.checkEntry(id, entry);
    next++;
  }
  written.write(write);
  node.disk.sourceTerm = written.sourceTerm;
  node.pending.push(write);
}

function nextIndexAfter({ log }: Disk, { snapshotChunk, truncateFrom }: WriteView): number {
  const isReplaced = snapshotChunk?.isLast === true;
  const last = isReplaced ? snapshotChunk.snapshot.index : log.lastIndex;
  return Math.min(last + 1, truncateFrom ?? Number.POSITIVE_INFINITY);
}

/** Records that the write with this token is durable, and so are all earlier ones. */
export function recordDurable(cluster: ClusterState, node: Node, token: number): void {
  const count = node.pending.findIndex((write) => write.token === token) + 1;
  assertRule(count > 0, node.id, 'only a pending write is reported as durable', token);
  for (const write of node.pending.splice(0, count)) {
    node.disk.write(write);
    for (const message of write.messages) recordSent(cluster, message);
  }
}

/**
 * Checks that a restarted node's state matches a possible state of its disk. The disk has all writes that were reported
 * as durable. It may also have a prefix of the pending writes, the last of which may be incomplete.
 */
export function checkRestart(cluster: ClusterState, node: Node, view: NodeView): Disk {
  const { disk } = node;
  const parts = node.pending.flatMap(partsOf);
  disk.partialSnapshot = null;
  while (!matchesDisk(cluster, node, view)) {
    const part = parts.shift();
    const rule = 'a node restarts with the state on its disk';
    assertRule(part !== undefined, node.id, rule, view.currentTerm, lastIndexOf(view));
    part(disk);
  }
  disk.partialSnapshot = null;
  const { snapshot, log } = disk;
  if (snapshot !== null && snapshot.index > log.lastIndex) {
    log.replace(snapshot.index, snapshot.term);
  }
  return disk;
}

const lastIndexOf = ({ log }: NodeView): number => log.baseIndex + log.entries.length;

/** Whether loading the node's modelled disk would produce the in-memory state `view`. */
function matchesDisk(
  cluster: ClusterState,
  { disk, requestedSnapshots, failedSnapshots }: Node,
  view: NodeView,
): boolean {
  // A sole voter campaigns immediately, so it may already be a candidate in the next term when it is first observed.
  const hasCampaigned = view.role.kind === 'candidate' && view.currentTerm === disk.term + 1;
  const isHardState = view.currentTerm === disk.term && view.votedFor === disk.votedFor;
  if (!hasCampaigned && !isHardState) return false;
  const { latest } = view.snapshots;
  const isTaken = [...requestedSnapshots, ...failedSnapshots].some(
    ({ index }) => index === latest?.index && index > (disk.snapshot?.index ?? 0),
  );
  if (!isTaken && latest?.index !== disk.snapshot?.index) return false;
  const covered = latest?.index ?? 0;
  const lastIndex = Math.max(covered, disk.log.lastIndex);
  if (lastIndexOf(view) !== lastIndex || view.log.baseIndex > covered) return false;
  for (let index = view.log.baseIndex; index <= lastIndex; index++) {
    const entry = view.log.entries[index - view.log.baseIndex - 1];
    const term = entry?.term ?? view.log.baseTerm;
    const known =
      index <= disk.log.baseIndex || index > disk.log.lastIndex
        ? cluster.history.committedTerm(index)
        : disk.log.termAt(index);
    if (term !== known) return false;
  }
  if (isTaken) disk.snapshot = latest;
  return true;
}
