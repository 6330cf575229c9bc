/**
 * When a read may be answered, and at which index. (Dissertation 6.4)
 *
 * There are two requirements. The first is the ReadIndex algorithm: a leader that has committed an entry of its own
 * term must hear from a quorum, in replies to messages sent after the read arrived. The second is linearizability: the
 * index must cover everything that was committed anywhere when the read arrived.
 *
 * Divergence from dissertation 6.4: a follower's ReadIndex request counts as that follower's acknowledgement. Safety
 * requires only that a quorum was still in the leader's term at some point after the reads arrived. The request proves
 * this for the follower, which sent it in that term and after its reads arrived. The returned index therefore covers
 * everything that was committed when the request was first sent.
 *
 * A lease read needs no new reply from a quorum, but relies on clocks. (6.4.1) Its index is
 * checked only if the clocks are declared to agree.
 */

import type { MessageView, ReadIndexRequestView, ReadIndexResponseView } from './message-view.ts';
import { type ClusterState, type LeaderState, membershipOf, type Node, type Read } from './node.ts';
import { isQuorum } from './quorums.ts';
import type { InputView } from './step-view.ts';
import { assertRule } from './violation.ts';

function createRead(
  leaderState: LeaderState | null,
  minIndex: number,
  { requester = null, isByLease = false }: Partial<Pick<Read, 'requester' | 'isByLease'>>,
): Read {
  const read: Read = {
    minIndex,
    requester,
    roundBefore: leaderState?.sentRound ?? null,
    isByLease,
    isConfirmed: false,
    sequence: null,
    readIndexes: [],
  };
  leaderState?.unconfirmed.push(read);
  return read;
}

/** Records a read requested by a client of this node. */
export function recordRead(
  cluster: ClusterState,
  node: Node,
  { requestId, consistency }: Extract<InputView, { kind: 'read' }>,
): void {
  const isByLease = consistency === 'linearizableByLease' && hasLease(cluster, node);
  const { committedIndex } = cluster.history;
  node.reads.set(requestId, createRead(node.leaderState, committedIndex, { isByLease }));
}

/**
 * Whether the leader holds a lease: a quorum has acknowledged heartbeat rounds that started less than an election
 * timeout ago, by the leader's clock. A leadership transfer ends the lease, because voters may then elect the target
 * without waiting for an election timeout. (Dissertation 6.4.1)
 */
function hasLease(
  { leaseTicks }: ClusterState,
  { id, ticks, leaderState, memberships }: Node,
): boolean {
  const membership = memberships.at(-1)?.membership;
  if (leaderState === null || leaderState.transferTargets.size > 0 || membership === undefined)
    return false;
  const { acked, roundStarts } = leaderState;
  const isFresh = (voter: string) => {
    const start = roundStarts.findLast(({ round }) => round <= (acked.get(voter) ?? -1));
    return start !== undefined && ticks - start.ticks < leaseTicks;
  };
  return isQuorum(membership, (voter) => voter === id || isFresh(voter));
}

/** The maximum number of heartbeat round start times kept for checking leases. */
const maxRoundStarts = 4096;

/** Records when the leader first sent a message with this heartbeat round number. */
export function recordRoundSent(
  { leaseTicks }: ClusterState,
  node: Node,
  leaderState: LeaderState,
  round: number,
): void {
  if (round <= leaderState.sentRound) return;
  leaderState.sentRound = round;
  const { roundStarts } = leaderState;
  roundStarts.push({ round, ticks: node.ticks });
  // Drop heartbeat rounds that started too long ago to support a lease.
  const isOld = () => node.ticks - (roundStarts[0]?.ticks ?? node.ticks) >= leaseTicks;
  while (isOld() || roundStarts.length > maxRoundStarts) roundStarts.shift();
}

/** Updates the node's pending reads when it receives a ReadIndex message or a follower's acknowledgement. */
export function recordReadMessage(cluster: ClusterState, node: Node, message: MessageView): void {
  if (message.term !== node.term) return;
  switch (message.kind) {
    case 'readIndexRequest':
      return recordReadIndexRequest(cluster, node, message);
    case 'readIndexResponse':
      return recordReadIndexResponse(node, message);
    case 'appendResponse':
    case 'heartbeatResponse':
    case 'snapshotResponse': {
      // Any of these replies proves that the follower still recognized this leader after the echoed heartbeat round
      // started. (Divergence: dissertation 6.4 uses only heartbeat replies.)
      const { leaderState } = node;
      if (leaderState === null) return;
      const { from, round } = message;
      leaderState.acked.set(from, Math.max(leaderState.acked.get(from) ?? 0, round));
      return confirmReads(node);
    }
    default:
      return;
  }
}

function recordReadIndexRequest(
  cluster: ClusterState,
  { leaderState }: Node,
  { from, sequence }: ReadIndexRequestView,
): void {
  if (leaderState === null) return;
  const { readIndexRequests } = leaderState;
  // Treat a retransmitted ReadIndex request as the original. A quorum confirmation obtained for the original is also
  // valid for the retransmission, because both cover the same reads.
  if (readIndexRequests.get(from, sequence) !== undefined) return;
  const minIndex = cluster.readIndexRequests.get(from, sequence) ?? 0;
  readIndexRequests.set(from, sequence, createRead(leaderState, minIndex, { requester: from }));
}

/** A ReadIndex response is valid for all reads that arrived before its request was sent. */
function recordReadIndexResponse(node: Node, { sequence, index }: ReadIndexResponseView): void {
  if (index === null) return;
  for (const read of node.reads.values()) {
    if (read.sequence !== null && read.sequence <= sequence) read.readIndexes.push(index);
  }
}

/**
 * Confirms each read once a quorum has acknowledged a heartbeat round that began after the read arrived. The follower
 * that requested the read index counts towards that quorum.
 */
export function confirmReads(node: Node): void {
  const { id, term, window } = node;
  // A node that stepped down since the last drain may have answered these reads while it was still leader.
  const leaderState = node.leaderState ?? window.recentLeaderState;
  if (leaderState?.term !== term) return;
  const { unconfirmed, acked } = leaderState;
  if (unconfirmed.length === 0) return;
  for (const read of unconfirmed) {
    const before = read.roundBefore ?? 0;
    const hasAcknowledged = (voter: string) =>
      voter === id || voter === read.requester || (acked.get(voter) ?? 0) > before;
    read.isConfirmed = isQuorum(membershipOf(node), hasAcknowledged);
  }
  if (!unconfirmed.some((read) => read.isConfirmed)) return;
  leaderState.unconfirmed = unconfirmed.filter((read) => !read.isConfirmed);
}

/**
 * Records that a follower has sent a ReadIndex request, which covers all reads that arrived earlier. A request from an
 * earlier term does not cover reads that arrived after the term change.
 */
export function recordReadIndexRequestSent(
  { history, readIndexRequests }: ClusterState,
  node: Node,
  { from, sequence, term }: ReadIndexRequestView,
): void {
  if (readIndexRequests.get(from, sequence) === undefined) {
    readIndexRequests.set(from, sequence, history.committedIndex);
  }
  if (term !== node.term) return;
  for (const read of node.reads.values()) read.sequence ??= sequence;
}

export function checkReadReady(
  cluster: ClusterState,
  node: Node,
  requestId: number,
  index: number,
): void {
  const { id } = node;
  const read = node.reads.get(requestId);
  assertRule(read !== undefined, id, 'only a requested read is served', requestId);
  node.reads.delete(requestId);
  assertRule(index <= node.applied, id, 'a read waits until its index is applied', index);
  if (read.roundBefore === null) {
    const isFromLeader = read.readIndexes.includes(index);
    assertRule(
      isFromLeader,
      id,
      'a follower reads at an index that the leader has confirmed',
      index,
    );
  } else if (read.isByLease && !read.isConfirmed) {
    if (cluster.doClocksAgree) checkIndex(id, read, index);
    return;
  } else {
    assertRule(read.isConfirmed, id, 'a read waits for a quorum', requestId);
    checkTermStart(node, index);
  }
  checkIndex(id, read, index);
}

function checkIndex(id: string, read: Read, index: number): void {
  const rule = 'a read sees all entries committed before it was requested';
  assertRule(index >= read.minIndex, id, rule, index, read.minIndex);
}

/**
 * Checks that a read index includes the leader's first entry in its term. Until that entry commits, the leader's commit
 * index may be stale.
 */
function checkTermStart(node: Node, index: number): void {
  const leaderState = node.leaderState ?? node.window.recentLeaderState;
  const rule = 'a leader reads only when an entry of its own term is committed';
  if (leaderState !== null) assertRule(index >= leaderState.termStart, node.id, rule, index);
}

/** Checks a leader's response to a ReadIndex request. */
export function checkReadIndexResponse(
  node: Node,
  leaderState: LeaderState,
  message: ReadIndexResponseView,
): void {
  const { id } = node;
  const { to, sequence, index } = message;
  if (index === null) return;
  const read = leaderState.readIndexRequests.get(to, sequence);
  assertRule(read !== undefined, id, 'a read index response matches a request', to, sequence);
  assertRule(read.isConfirmed, id, 'a read index waits for a quorum', to, sequence);
  assertRule(index <= node.commit, id, 'a read index is committed', index, node.commit);
  checkTermStart(node, index);
  checkIndex(id, read, index);
}
