/**
 * The core: Raft for one node, as a deterministic state machine without clock, randomness or I/O.
 * Inputs go in and effects come out. `Effect` says what a driver must do with them.
 *
 * ```ts
 * import { asNodeId, type Effect, membershipOf, Raft } from 'raftwright/raft';
 *
 * const id = asNodeId('n1');
 * const core = Raft.create<string>({ id, membership: membershipOf([id]), seed: 17 });
 *
 * // For each input: a timer tick, a message, a request, or a completed write.
 * export function drive(execute: (effect: Effect<string>) => void): void {
 *   core.step({ kind: 'tick' });
 *   for (let effects = core.drain(); effects.length > 0; effects = core.drain()) {
 *     for (const effect of effects) execute(effect);
 *   }
 * }
 * ```
 */

export { InvariantViolation } from './assert.ts';
export type {
  DropReason,
  Effect,
  Input,
  PersistEffect,
  ReadConsistency,
  Refusal,
  RoleChange,
  RoleChangeReason,
  RoleKind,
} from './contract.ts';
export type { PeerStatus, RaftStatus } from './explaining/status.ts';
export type {
  AppendRequest,
  AppendResponse,
  AppendResult,
  CommitHint,
  HeartbeatRequest,
  HeartbeatResponse,
  Message,
  MessageKind,
  NewerTerm,
  PreVoteRequest,
  PreVoteResponse,
  ReadIndexRequest,
  ReadIndexResponse,
  SnapshotRequest,
  SnapshotResponse,
  SnapshotResult,
  TimeoutNow,
  VoteRequest,
  VoteResponse,
} from './messages.ts';
export { membershipOf } from './quorum.ts';
export { type NodeView, Raft, type RaftOptions } from './raft.ts';
export type { Random } from './random.ts';
export { defaultSettings, type Settings } from './settings.ts';
export {
  asLogIndex,
  asNodeId,
  asRequestId,
  asTerm,
  type CommandEntry,
  type Entry,
  type HardState,
  type LogIndex,
  type Membership,
  type MembershipAt,
  type MembershipEntry,
  type NodeId,
  type NoopEntry,
  type RequestId,
  type SnapshotChunk,
  type SnapshotMeta,
  type Term,
  type WriteToken,
} from './types.ts';
