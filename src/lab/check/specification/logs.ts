/**
 * How a log may change in one step. (Paper 5.3, 7; Figure 2, "AppendEntries RPC")
 *
 * Corresponds to ClientRequest and HandleAppendEntriesRequest in the published TLA+ specification. A node may ignore
 * any message, which is equivalent to the network losing it. If the node processes the message, only one resulting log
 * is valid.
 */

import { fingerprintOfCommand } from './fingerprint.ts';
import type { AppendRequestView, SnapshotRequestView } from './message-view.ts';
import { type ClusterState, membershipOf, type Node, truncate } from './node.ts';
import { isJoint, isSameGroup, isSameMembership } from './quorums.ts';
import type { InputView } from './step-view.ts';
import type { EntryView, MembershipView, NodeView } from './view.ts';
import { assertRule } from './violation.ts';

export function checkLog(
  cluster: ClusterState,
  node: Node,
  input: InputView,
  view: NodeView,
): void {
  if (view.log.baseIndex > node.log.baseIndex && input.kind === 'snapshotTaken') {
    compact(node, view);
  }
  if (node.role === 'leader') appendAsLeader(cluster, node, input, view);
  else if (input.kind === 'receive' && input.message.term === node.term) {
    const { message } = input;
    if (message.kind === 'appendRequest') appendAsFollower(cluster, node, message, view);
    if (message.kind === 'snapshotRequest') installSnapshot(node, message, view);
  }
  assertSameLog(node, view);
}

/** Asserts that the node's in-memory log equals the expected log. */
export function assertSameLog(node: Node, { log: actualLog, memberships }: NodeView): void {
  const { id, log } = node;
  assertRule(
    actualLog.baseIndex === log.baseIndex,
    id,
    'only a snapshot shortens a log',
    actualLog.baseIndex,
  );
  const lastIndex = actualLog.baseIndex + actualLog.entries.length;
  assertRule(
    lastIndex === log.lastIndex,
    id,
    'the log ends at the expected index',
    lastIndex,
    log.lastIndex,
  );
  const last = actualLog.entries.at(-1) ?? null;
  const isSame = last === log.entryAt(log.lastIndex) && actualLog.baseTerm === log.baseTerm;
  assertRule(isSame, id, 'the log ends with the expected entry', lastIndex);
  // Each step also checks one older entry, so that all are checked eventually.
  if (actualLog.entries.length > 0) {
    node.scanCursor = (node.scanCursor + 1) % actualLog.entries.length;
    const isUntouched =
      actualLog.entries[node.scanCursor] === log.entryAt(log.baseIndex + 1 + node.scanCursor);
    assertRule(
      isUntouched,
      id,
      'an entry in a log never changes',
      log.baseIndex + 1 + node.scanCursor,
    );
  }
  const inEffect = memberships.at(-1);
  const known = node.memberships.at(-1);
  assertRule(
    inEffect !== undefined &&
      inEffect.index === known?.index &&
      isSameMembership(inEffect.membership, known.membership),
    id,
    'the last membership in the log is in effect',
    inEffect?.index,
    known?.index,
  );
}

/** Checks that log compaction drops only entries covered by a durable snapshot. (Paper 7) */
function compact(node: Node, { log: { baseIndex } }: NodeView): void {
  const { id, log, disk, memberships } = node;
  const covered = disk.snapshot?.index ?? 0;
  assertRule(
    baseIndex <= covered,
    id,
    'only entries covered by a durable snapshot are compacted',
    baseIndex,
  );
  log.compactUpTo(baseIndex);
  while ((memberships[1]?.index ?? Number.POSITIVE_INFINITY) <= baseIndex) memberships.shift();
}

/**
 * Checks that a leader only appends to its log, and only entries from its own term. (Paper, Figure 3: Leader
 * Append-Only)
 */
function appendAsLeader(cluster: ClusterState, node: Node, input: InputView, view: NodeView): void {
  const { id, log, term } = node;
  const { baseIndex, entries } = view.log;
  const end = baseIndex + entries.length;
  assertRule(end >= log.lastIndex, id, 'a leader never deletes from its log', end, log.lastIndex);
  while (log.lastIndex < end) {
    const index = log.lastIndex + 1;
    const entry = entries[index - baseIndex - 1];
    const isNext = entry !== undefined && entry.index === index && entry.term === term;
    assertRule(isNext, id, 'a leader appends entries of its own term', index, entry?.term);
    checkLeaderEntry(node, input, entry, view);
    cluster.history.recordCreated(id, entry);
    log.push(entry);
    if (entry.kind === 'membership') node.memberships.push(entry);
  }
}

function checkLeaderEntry(node: Node, input: InputView, entry: EntryView, view: NodeView): void {
  const { id, log, leaderState } = node;
  switch (entry.kind) {
    case 'noop': {
      // A leader appends a no-op only at the start of its term, to commit the entries from earlier terms. (Paper 8)
      const isFirst = log.lastIndex + 1 === leaderState?.termStart;
      return assertRule(
        isFirst,
        id,
        'a leader appends a no-op only at the start of its term',
        entry.index,
      );
    }
    case 'membership':
      return checkMembershipChange(node, entry.membership, view.commitIndex);
    case 'command': {
      const isProposed =
        input.kind === 'propose' &&
        !node.proposals.has(input.requestId) &&
        (entry.command === input.command ||
          fingerprintOfCommand(entry.command) === fingerprintOfCommand(input.command));
      assertRule(isProposed, id, 'a leader appends only proposed commands', entry.index);
      node.proposals.set(input.requestId, entry);
    }
  }
}

/** The receiver's side of AppendEntries. (Figure 2; 5.3) */
function appendAsFollower(
  cluster: ClusterState,
  node: Node,
  message: AppendRequestView,
  { log: actualLog }: NodeView,
): void {
  const { id, log } = node;
  const { prevIndex, prevTerm, entries } = message;
  // If `prevIndex` has been compacted, the consistency check passes: compacted entries are committed, and the leader
  // has every committed entry. (Divergence: Figure 2 of the paper assumes an uncompacted log.)
  const isConsistent = prevIndex < log.baseIndex || log.termAt(prevIndex) === prevTerm;
  if (!isConsistent) return;
  const first = entries.findIndex(
    ({ index, term }) => index > log.baseIndex && log.termAt(index) !== term,
  );
  const newEntries = first === -1 ? [] : entries.slice(first);
  const last = newEntries.at(-1);
  if (last !== undefined) {
    const isAppended = actualLog.entries[last.index - actualLog.baseIndex - 1]?.term === last.term;
    if (!isAppended) return;
    // Truncate the log only at a conflict, because entries beyond this request may come from a newer request that
    // overtook it. A committed entry must never conflict.
    const from = newEntries[0]?.index ?? 0;
    assertRule(from > node.commit, id, 'committed entries are never replaced', from, node.commit);
    if (from <= log.lastIndex) truncate(node, from - 1);
  }
  for (const { index } of newEntries) {
    const entry = actualLog.entries[index - actualLog.baseIndex - 1];
    assertRule(
      entry?.index === index && index === log.lastIndex + 1 && entry.term >= log.lastTerm,
      id,
      'a log has no gaps, and its terms do not decrease',
      index,
    );
    cluster.history.checkEntry(id, entry);
    log.push(entry);
    if (entry.kind === 'membership') node.memberships.push(entry);
  }
  node.verifiedIndex = Math.max(node.verifiedIndex, prevIndex + entries.length);
}

/** The receiver's side of InstallSnapshot, after the last chunk. (Figure 13) */
function installSnapshot(
  node: Node,
  { snapshot, isLast }: SnapshotRequestView,
  { log: actualLog }: NodeView,
): void {
  const { log, disk, written, memberships, window } = node;
  const { index, term } = snapshot;
  if (index <= node.commit || (index > log.baseIndex && log.termAt(index) === term)) {
    // The log already contains everything in the snapshot, so the entries after it are kept (paper, Figure 13, step 6).
    // Divergence from the paper: the snapshot is not installed, because it would add nothing.
    node.verifiedIndex = Math.max(node.verifiedIndex, index);
    return;
  }
  const isInstalled = isLast && actualLog.baseIndex === index && actualLog.entries.length === 0;
  if (!isInstalled) return;
  // The snapshot replaces the in-memory log, so uncommitted entries on disk can no longer be assumed to match it.
  disk.invalidateAfter(node.commit);
  written.invalidateAfter(node.commit);
  window.keptUpTo = Math.min(window.keptUpTo, node.commit);
  log.replace(index, term);
  memberships.splice(0, Number.POSITIVE_INFINITY, snapshot.membership);
  node.verifiedIndex = index;
}

/** Whether the membership in effect is committed and does not include this node. */
export function isRemoved(node: Node): boolean {
  const index = node.memberships.at(-1)?.index ?? 0;
  const { voters, outgoing } = membershipOf(node);
  return index <= node.commit && !voters.includes(node.id) && !outgoing.includes(node.id);
}

/**
 * Checks that a leader may append the membership `next`. (Paper 6, dissertation 4)
 *
 * Every change to the voters must go through joint consensus. (Divergence: the dissertation also allows single-server
 * changes. Having only one mechanism is simpler, and equally safe.) A change that affects only learners takes a single
 * entry, because learners do not count towards quorums.
 */
function checkMembershipChange(node: Node, next: MembershipView, commit: number): void {
  const { id, leaderState } = node;
  const current = membershipOf(node);
  const since = node.memberships.at(-1)?.index ?? 0;
  const knowsCommitted = leaderState !== null && commit >= leaderState.termStart;
  const rule = 'no membership is appended before an entry of the current term is committed';
  assertRule(knowsCommitted, id, rule, commit, leaderState?.termStart);
  assertRule(
    since <= commit,
    id,
    'no membership is appended before the previous one is committed',
    since,
  );
  assertRule(next.voters.length > 0, id, 'a membership has voters');
  const all = [...next.voters, ...next.learners];
  assertRule(
    new Set(all).size === all.length,
    id,
    'a membership names each node once',
    all.join(' '),
  );
  if (isJoint(current)) {
    const isLeaving = !isJoint(next) && isSameGroup(next.voters, current.voters);
    assertRule(isLeaving, id, 'leaving a joint membership keeps exactly its new voters');
  } else if (isJoint(next)) {
    const isEntering = isSameGroup(next.outgoing, current.voters);
    assertRule(isEntering, id, 'the outgoing voters of a joint membership are the previous voters');
  } else {
    const isSame = isSameGroup(next.voters, current.voters);
    assertRule(isSame, id, 'voters change only through a joint membership');
  }
}
