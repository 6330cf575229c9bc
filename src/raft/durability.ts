/**
 * Tracks what is on disk, what is being written, and which messages must wait for it.
 *
 * Term and vote must be durable before any reply that depends on them, and entries before they are
 * acknowledged. (Paper, Figure 2: "updated on stable storage before responding to RPCs") A leader
 * may send entries that are not yet on its own disk, but it counts towards their quorum only once
 * it has stored them. (Dissertation 10.2.1)
 */

import { assert, violated } from './assert.ts';
import type { PersistEffect } from './contract.ts';
import {
  bytesOf,
  entriesBetween,
  lastIndex,
  replaceBySnapshot,
  truncateFrom as truncateLog,
} from './log.ts';
import { rollBackMemberships } from './membership.ts';
import type { Message } from './messages.ts';
import { send, takeGatedMessages } from './outbox.ts';
import type { Durability, RaftState } from './state.ts';
import {
  asLogIndex,
  asTerm,
  asWriteToken,
  type HardState,
  type LogIndex,
  maxIndex,
  minIndex,
  type SnapshotChunk,
  type SnapshotMeta,
  type WriteToken,
} from './types.ts';

export function createDurability(hardState: HardState, durableIndex: LogIndex): Durability {
  return {
    nextToken: asWriteToken(1),
    inFlight: [],
    inFlightBytes: 0,
    durableHardState: hardState,
    durableIndex,
    handedHardState: hardState,
    submittedIndex: durableIndex,
    truncateFrom: null,
    snapshotChunk: null,
  };
}

export const initialHardState: HardState = { currentTerm: asTerm(0), votedFor: null };

function matchesHardState(state: RaftState<unknown>, hardState: HardState): boolean {
  return hardState.currentTerm === state.currentTerm && hardState.votedFor === state.votedFor;
}

/** Whether the current term and vote would survive a crash now. */
export function isHardStateDurable(state: RaftState<unknown>): boolean {
  return matchesHardState(state, state.durability.durableHardState);
}

/**
 * Whether too many entries are waiting to be written to this node's disk. A leader must then reject proposals
 * (backpressure), even if the followers can commit them without it. Otherwise it would run out of memory.
 */
export function isDiskBehind({ durability, log, settings }: RaftState<unknown>): boolean {
  return (
    lastIndex(log) - durability.durableIndex >= settings.maxUncommittedEntries ||
    durability.inFlightBytes >= settings.maxUncommittedBytes
  );
}

/**
 * Sends a message that depends on the current term and vote, and on the log up to `dependsOn`. If
 * all of that is durable, it is sent at once, otherwise after the next write.
 */
export function sendWhenDurable<Command>(
  state: RaftState<Command>,
  message: Message<Command>,
  dependsOn: LogIndex = asLogIndex(0),
): void {
  if (isHardStateDurable(state) && state.durability.durableIndex >= dependsOn) {
    send(state, message);
  } else {
    state.outbox.gated.push(message);
  }
}

/** Queues a message to be sent once the next `persist` effect is durable. */
export function sendWithNextWrite<Command>(
  state: RaftState<Command>,
  message: Message<Command>,
): void {
  state.outbox.gated.push(message);
}

/**
 * Deletes the log entries from index `from` on. In-flight writes of the deleted entries must not advance the durable
 * index when they complete, because the log may hold different entries at those indices by then.
 */
export function truncate(state: RaftState<unknown>, from: LogIndex): void {
  assert(from > state.commitIndex, 'a committed entry must not be truncated');
  const { durability } = state;
  const lastKeptIndex = asLogIndex(from - 1);
  truncateLog(state.log, from);
  rollBackMemberships(state, from);
  if (from <= durability.submittedIndex) {
    durability.truncateFrom = from;
    durability.submittedIndex = lastKeptIndex;
  }
  capDurableIndex(durability, lastKeptIndex);
  withdrawAcknowledgements(state, lastKeptIndex);
}

/**
 * Limits the durable index, and the last index of each in-flight write, to `index`, because the stored entries after
 * `index` are obsolete.
 */
function capDurableIndex(durability: Durability, index: LogIndex): void {
  durability.durableIndex = minIndex(durability.durableIndex, index);
  for (const write of durability.inFlight) {
    write.lastIndex = minIndex(write.lastIndex, index);
  }
}

/**
 * Discards unsent acknowledgements of entries after `lastKeptIndex`, because those entries were deleted.
 * Acknowledgements addressed to an earlier term's leader would be harmless, but are discarded too.
 */
function withdrawAcknowledgements({ outbox }: RaftState<unknown>, lastKeptIndex: LogIndex): void {
  outbox.gated = outbox.gated.filter((message) => acknowledgedIndex(message) <= lastKeptIndex);
}

function acknowledgedIndex(message: Message<unknown>): number {
  if (message.kind === 'heartbeatResponse') return message.matchIndex;
  if (message.kind !== 'appendResponse' || message.result.kind !== 'accepted') return 0;
  return message.result.matchIndex;
}

/**
 * Replaces the log with a received snapshot, and queues the snapshot's last chunk for writing. Until that write
 * completes, the durable index is capped at the last entry known to be committed or to match the leader's log.
 */
export function installInLog(state: RaftState<unknown>, chunk: SnapshotChunk): void {
  const { durability } = state;
  const { index, term, membership } = chunk.snapshot;
  capDurableIndex(durability, maxIndex(state.commitIndex, state.verifiedIndex));
  replaceBySnapshot(state.log, index, term);
  withdrawAcknowledgements(state, index);
  state.memberships.splice(0, Number.POSITIVE_INFINITY, membership);
  durability.snapshotChunk = chunk;
  durability.submittedIndex = index;
  durability.truncateFrom = null;
}

/** Returns a `persist` effect with all changes since the previous one, or null if nothing is waiting for a write. */
export function takePersist<Command>(state: RaftState<Command>): PersistEffect<Command> | null {
  const { durability, log, outbox } = state;
  const last = lastIndex(log);
  const isHardStateNew = !matchesHardState(state, durability.handedHardState);
  const { snapshotChunk } = durability;
  const hasWrite =
    isHardStateNew ||
    snapshotChunk !== null ||
    durability.truncateFrom !== null ||
    last > durability.submittedIndex;
  if (!hasWrite && outbox.gated.length === 0) return null;

  const hardState = isHardStateNew
    ? { currentTerm: state.currentTerm, votedFor: state.votedFor }
    : null;
  const effect: PersistEffect<Command> = {
    kind: 'persist',
    token: durability.nextToken,
    hardState,
    snapshotChunk,
    truncateFrom: durability.truncateFrom,
    entries:
      last > durability.submittedIndex
        ? entriesBetween(log, asLogIndex(durability.submittedIndex + 1), last)
        : [],
    messages: takeGatedMessages(state),
  };
  const installs = snapshotChunk?.isLast === true ? snapshotChunk.snapshot : null;
  const bytes = bytesOf(effect.entries);
  durability.inFlight.push({ token: effect.token, hardState, lastIndex: last, bytes, installs });
  durability.inFlightBytes += bytes;
  durability.nextToken = asWriteToken(effect.token + 1);
  durability.handedHardState = hardState ?? durability.handedHardState;
  durability.submittedIndex = last;
  durability.truncateFrom = null;
  durability.snapshotChunk = null;
  return effect;
}

/** Records that a received snapshot is durable, so that it can be restored. */
function recordInstalled(state: RaftState<unknown>, snapshot: SnapshotMeta): void {
  const { snapshots } = state;
  snapshots.latest = snapshot;
  if (snapshots.installing?.snapshot.index === snapshot.index)
    snapshots.installing.isDurable = true;
}

function isInFlight({ inFlight }: Durability, token: WriteToken): boolean {
  for (const write of inFlight) if (write.token === token) return true;
  return false;
}

/** Records that all writes up to `token` are durable. */
export function recordPersisted(state: RaftState<unknown>, token: WriteToken): void {
  const { durability } = state;
  if (!isInFlight(durability, token)) {
    violated(`write ${token} was never issued, or was already reported as persisted`);
  }
  let write = durability.inFlight.shift();
  while (write !== undefined) {
    durability.inFlightBytes -= write.bytes;
    durability.durableHardState = write.hardState ?? durability.durableHardState;
    durability.durableIndex = write.lastIndex;
    if (write.installs !== null) recordInstalled(state, write.installs);
    if (write.token === token) break;
    write = durability.inFlight.shift();
  }
}
