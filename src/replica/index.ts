/**
 * One node of a replicated state machine. A replica executes the core's effects on a store, a
 * transport and a clock, and answers its clients.
 */

export type { SessionCommand, SessionResult } from '../machine/session-command.ts';
export type { WireFormat } from '../machine/session-wire.ts';
export { asNodeId, membershipOf } from '../raft/index.ts';

export { type Cancel, type Clock, realClock } from './clock.ts';
export { joinObservers } from './join-observers.ts';
export type { Beginning, Observer } from './observer.ts';
export type {
  ControlOutcome,
  Operation,
  Outcome,
  RefusedReason,
  UnknownReason,
} from './operation.ts';
export {
  type PeerMessageKind,
  parsePeerMessage,
  peerMessageKinds,
} from './parse-peer-message.ts';
export type { Packet } from './relaying/packet.ts';
export { Router } from './relaying/router.ts';
export { Replica } from './replica.ts';
export { defaultTickMs, type ReplicaMessage, type ReplicaOptions } from './replica-options.ts';
export type {
  ForwardQuestion,
  ForwardRequest,
  ForwardResponse,
  LinkMeasures,
  PeerMessage,
  Transport,
} from './transport.ts';
