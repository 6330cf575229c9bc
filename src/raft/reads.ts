/**
 * Linearizable reads without a log entry. (Dissertation 6.4)
 *
 * With a *read index*, a read may be answered once four conditions hold:
 *
 * 1. The leader has committed an entry of its own term, so it knows what is committed.
 * 2. The leader has saved its commit index after the read arrived. This is the read index.
 * 3. A quorum has acknowledged a heartbeat round that *began after the read arrived*. So no later
 *    leader can have committed anything before the read arrived.
 * 4. The state machine has applied the read index. The driver ensures this: in each drain, `apply`
 *    comes before `readReady`.
 *
 * One round confirms every read that waits for it. A follower asks the leader for a read index,
 * with one request for all its reads, and waits until it has applied that index.
 *
 * A follower's request also counts as its acknowledgement for condition 3. An acknowledgement proves that, after the
 * read arrived, its sender was in no later term than the leader, and so had not voted for a later leader. If this holds
 * for a majority, no later leader existed. The follower's request proves the same, because it was sent in the leader's
 * term after its reads arrived. A delayed or duplicated request is safe too, because only the time of sending matters.
 * So is a request from before a restart, because votes are durable. The request counts only for the reads it was sent
 * for, and only if the follower is a voter (in a joint membership, in each group that has it as a voter). If the leader
 * and this follower do not form a quorum, other voters must still acknowledge.
 *
 * With a *lease*, a clock replaces condition 3: a quorum has acknowledged a round that began less than
 * an election timeout ago, and each of those voters refuses to vote for that long. The
 * lease counts from when the round *began*, and ends a little before the timeout, because clocks
 * drift. It is invalid once the leader has sent TimeoutNow to transfer leadership. (Dissertation 6.4.1)
 */

import { hasCommittedInTerm } from './commitment.ts';
import type { ReadConsistency } from './contract.ts';
import { isSecondLeader, verifyTo } from './follower.ts';
import { membershipInEffect } from './membership.ts';
import type { ReadIndexRequest, ReadIndexResponse } from './messages.ts';
import { drop, refuse, send } from './outbox.ts';
import { progressOf } from './progress.ts';
import { quorumValue } from './quorum.ts';
import { recordLeaderContact } from './roles.ts';
import { recordRoundStart, roundStart } from './rounds.ts';
import type { Follower, Leader, PendingRead, RaftState, ReadOrigin } from './state.ts';
import * as timing from './timing/index.ts';
import type { LogIndex, NodeId, RequestId } from './types.ts';

/**
 * The lease duration, as a fraction of the time for which voters refuse to vote after hearing from the leader. The
 * remaining fraction is a margin for clock drift.
 */
const leaseFraction = 7 / 8;

/** Starts a read that this node's driver requested. */
export function startRead(
  state: RaftState<unknown>,
  requestId: RequestId,
  consistency: ReadConsistency,
): void {
  const { role, settings } = state;
  switch (role.kind) {
    case 'leader':
      return startOwnRead(state, role, requestId, consistency);
    case 'follower':
      if (role.leader === null) break;
      // Reads that already have a read index count towards the limit until this follower has applied that index.
      if (role.reads.length + state.outbox.readsReady.length >= settings.maxPendingReads) {
        return refuse(state, requestId, { kind: 'overloaded', definite: true });
      }
      role.reads.push({ requestId, sequence: null });
      return;
    case 'preCandidate':
    case 'candidate':
      break;
  }
  refuse(state, requestId, { kind: 'notLeader', definite: true, leader: null });
}

function startOwnRead(
  state: RaftState<unknown>,
  leader: Leader,
  requestId: RequestId,
  consistency: ReadConsistency,
): void {
  if (consistency === 'linearizableByLease' && hasLease(state, leader)) {
    state.outbox.readsReady.push({ requestId, index: state.commitIndex });
  } else if (leader.reads.length >= state.settings.maxPendingReads) {
    refuse(state, requestId, { kind: 'overloaded', definite: true });
  } else {
    enqueueRead(state, leader, { kind: 'own', requestId });
  }
}

/** Queues a read for leadership confirmation, and schedules a heartbeat round if a quorum has yet to confirm it. */
function enqueueRead(state: RaftState<unknown>, leader: Leader, origin: ReadOrigin): void {
  const read = {
    origin,
    index: hasCommittedInTerm(state, leader) ? state.commitIndex : null,
    round: leader.round + 1,
  };
  leader.reads.push(read);
  if (read.round > confirmedRound(state, leader, requesterOf(read))) leader.broadcastDue = true;
}

/** The follower that sent this request, or null for a read of the leader's own driver. */
function requesterOf({ origin }: PendingRead): NodeId | null {
  return origin.kind === 'follower' ? origin.peer : null;
}

/**
 * Whether the leader's lease is valid, meaning that no other leader can have been elected, given bounded clock drift.
 */
function hasLease(state: RaftState<unknown>, leader: Leader): boolean {
  const { leaseReads, electionTimeoutTicks } = state.settings;
  const isLeaseAllowed = leaseReads && !leader.isLeaseVoid && leader.transfer === null;
  if (!isLeaseAllowed || !hasCommittedInTerm(state, leader)) return false;
  const start = roundStart(leader.roundStarts, confirmedRound(state, leader, null));
  if (start === null) return false;
  // Assume the worst case for tick rounding. On the leader, up to one tick more may have elapsed than was counted. On a
  // voter, the timeout may end up to two ticks early: an overdue tick may have fired just after the heartbeat arrived,
  // and the next tick may have been almost due.
  const maxElapsedTicks = state.timers.ticks - start + 1;
  const minPromisedTicks = electionTimeoutTicks.min - 2;
  return maxElapsedTicks <= leaseFraction * minPromisedTicks;
}

/**
 * Whether this node must refuse to vote because a leader's lease may still be valid. That is the case, in any role and
 * term, for the minimum election timeout after contact with a leader. It is also the case after a restart, because the
 * time of the last contact is not persisted. (Dissertation 6.4.1)
 */
export function isBoundByLease(state: RaftState<unknown>): boolean {
  const { leaseReads, electionTimeoutTicks } = state.settings;
  return (
    leaseReads && state.timers.ticks - state.timers.leaderHeardTicks < electionTimeoutTicks.min
  );
}

/** Starts the next heartbeat round, and records its start time for the lease. */
export function startRound(state: RaftState<unknown>, leader: Leader): void {
  leader.round++;
  recordRoundStart(leader.roundStarts, { round: leader.round, ticks: state.timers.ticks });
}

/**
 * Returns the latest heartbeat round that a quorum has acknowledged. The leader and `requester`, the follower that
 * asked for the read index, count as having acknowledged even the next round, which has not started yet.
 */
function confirmedRound(
  state: RaftState<unknown>,
  leader: Leader,
  requester: NodeId | null,
): number {
  return quorumValue(membershipInEffect(state), (voter) =>
    voter === state.id || voter === requester
      ? leader.round + 1
      : (progressOf(leader, voter)?.ackedRound ?? 0),
  );
}

/** Completes the reads that a quorum has confirmed. */
export function confirmReads(state: RaftState<unknown>, leader: Leader): void {
  const { reads } = leader;
  if (reads.length === 0) return;
  const knownIndex = hasCommittedInTerm(state, leader) ? state.commitIndex : null;
  const ownRound = confirmedRound(state, leader, null);
  let waiting = 0;
  for (const read of reads) {
    const requester = requesterOf(read);
    const round = requester === null ? ownRound : confirmedRound(state, leader, requester);
    // A read that arrived before the leader's first commit in this term has no read index yet. Assign it now.
    read.index ??= knownIndex;
    if (read.index !== null && read.round <= round) completeRead(state, leader, read, read.index);
    else reads[waiting++] = read;
  }
  while (reads.length > waiting) reads.pop();
}

function completeRead(
  state: RaftState<unknown>,
  leader: Leader,
  { origin }: PendingRead,
  index: LogIndex,
): void {
  if (origin.kind === 'own') {
    state.outbox.readsReady.push({ requestId: origin.requestId, index });
  } else {
    sendReadIndexResponse(state, leader, origin, index);
  }
}

function sendReadIndexResponse(
  state: RaftState<unknown>,
  leader: Leader,
  { peer, sequence }: Extract<ReadOrigin, { kind: 'follower' }>,
  index: LogIndex | null,
): void {
  const { id: from, currentTerm: term } = state;
  send(state, { kind: 'readIndexResponse', from, to: peer, term, sequence, index });
  // The response also tells the follower that its leader is alive.
  const progress = progressOf(leader, peer);
  if (progress !== null) progress.ticksSinceSent = 0;
}

/** Handles a follower's read index request, which also counts as contact for check-quorum. */
export function handleReadIndexRequest(
  state: RaftState<unknown>,
  leader: Leader,
  message: ReadIndexRequest,
): void {
  const { from: peer, sequence } = message;
  const progress = progressOf(leader, peer);
  if (progress !== null) progress.ticksSinceContact = 0;
  const origin = { kind: 'follower', peer, sequence } as const;
  const isDuplicate = leader.reads.some(
    (read) =>
      read.origin.kind === 'follower' &&
      read.origin.peer === peer &&
      read.origin.sequence === sequence,
  );
  if (isDuplicate) return;
  if (leader.reads.length >= state.settings.maxPendingReads)
    sendReadIndexResponse(state, leader, origin, null);
  else enqueueRead(state, leader, origin);
}

/** Removes and returns the confirmed reads for which the driver has been given all entries up to the read index. */
export function takeReadsReady(
  state: RaftState<unknown>,
): readonly { readonly requestId: RequestId; readonly index: LogIndex }[] {
  const { readsReady } = state.outbox;
  if (readsReady.length === 0) return [];
  const isReady = ({ index }: { readonly index: LogIndex }): boolean =>
    index <= state.applyingIndex;
  if (readsReady.every(isReady)) return readsReady.splice(0);
  const ready = readsReady.filter(isReady);
  const waiting = readsReady.filter((read) => !isReady(read));
  readsReady.splice(0, readsReady.length, ...waiting);
  return ready;
}

/** Asks the leader for one read index for all reads that arrived since the last request. */
export function requestReadIndex(state: RaftState<unknown>, follower: Follower): void {
  const { reads } = follower;
  if (reads.at(-1)?.sequence !== null) return;
  state.readSequence++;
  for (const read of reads) read.sequence ??= state.readSequence;
  follower.ticksSinceReadRequest = 0;
  sendReadIndexRequest(state, follower);
}

/** Sends or retransmits the follower's latest read index request to its leader. */
function sendReadIndexRequest(state: RaftState<unknown>, follower: Follower): void {
  if (follower.leader === null) return;
  send(state, {
    kind: 'readIndexRequest',
    from: state.id,
    to: follower.leader,
    term: state.currentTerm,
    sequence: state.readSequence,
  });
}

/** Retransmits the follower's latest read index request on a timeout. Its response also serves all earlier reads. */
export function tickFollowerReads(state: RaftState<unknown>, follower: Follower): void {
  if (follower.reads.length === 0) return;
  if (ticksToReadRequest(state, follower) === 1) sendReadIndexRequest(state, follower);
  follower.ticksSinceReadRequest++;
}

/** The number of ticks until `tickFollowerReads` may send a request. */
export function ticksToReadRequest(state: RaftState<unknown>, follower: Follower): number {
  if (follower.reads.length === 0) return Number.POSITIVE_INFINITY;
  return timing.ticksUntilRetry(follower.ticksSinceReadRequest, timing.retryInterval(state));
}

/** Handles a read index from the leader. The index is valid for the answered request and for all earlier ones. */
export function handleReadIndexResponse(
  state: RaftState<unknown>,
  message: ReadIndexResponse,
): void {
  if (isSecondLeader(state, message.from)) return drop(state, message, 'impossible');
  const reads = state.role.kind === 'follower' ? state.role.reads : [];
  recordLeaderContact(state, message.from);
  // A read index is always committed, so advance the commit index without waiting for another message.
  if (message.index !== null) verifyTo(state, state.verifiedIndex, message.index);
  const answered = reads.filter(
    ({ sequence }) => sequence !== null && sequence <= message.sequence,
  );
  // A sequence number above `readSequence` belongs to a request that this node sent before it restarted.
  const isStale = answered.length === 0 || message.sequence > state.readSequence;
  if (isStale) return drop(state, message, 'stale');
  // Reads are ordered by sequence number, so the answered ones are a prefix of the list.
  reads.splice(0, answered.length);
  for (const { requestId } of answered) {
    if (message.index === null) refuse(state, requestId, { kind: 'overloaded', definite: true });
    else state.outbox.readsReady.push({ requestId, index: message.index });
  }
}
