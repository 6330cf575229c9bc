/** What the other folders of src import from the core. public.ts has the exports of `raftwright/raft`. */

export { InvariantViolation } from './assert.ts';
export type * from './contract.ts';
export type { PeerStatus, RaftStatus } from './explaining/status.ts';
export type * from './messages.ts';
export type { Fields } from './parsing/fields.ts';
export { type MessageFormat, parseMessage } from './parsing/parse-message.ts';
export { hasQuorum, majority, membershipOf, membersOf, quorumValue } from './quorum.ts';
export { Raft, type RaftOptions } from './raft.ts';
export { createRandom, nextFraction, nextInteger, type Random } from './random.ts';
export { checkSettings, defaultSettings, type Settings, settingsForSize } from './settings.ts';
export type { RaftState, RaftView } from './state.ts';
export {
  asLogIndex,
  asNodeId,
  asRequestId,
  asTerm,
  asWriteToken,
  type CommandEntry,
  type Entry,
  type HardState,
  type LogIndex,
  type Membership,
  type MembershipAt,
  type NodeId,
  type RequestId,
  type SnapshotChunk,
  type SnapshotMeta,
  type Term,
} from './types.ts';
