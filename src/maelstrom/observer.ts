/** The events of a node that serves a workload, for metrics, logs and traces. */

import type { SessionMachine } from '../machine/sessions.ts';
import type { WalObserver } from '../observe/instruments/wal.ts';
import type { Observer, Replica } from '../replica/index.ts';

/** The subset of `Replica` that is available to observers, for any workload. */
export type ServingReplica = Pick<
  Replica<unknown, unknown, unknown>,
  | 'status'
  | 'hasCaughtUp'
  | 'explain'
  | 'openRequests'
  | 'changeMembership'
  | 'transferLeadership'
  | 'stop'
>;

/** The subset of `SessionMachine` that is available to observers. */
export type ServingSessions = Pick<
  SessionMachine<unknown, unknown, unknown>,
  'sessionCount' | 'repeatedCommands' | 'snapshot'
>;

/** A replica observer that also receives Maelstrom-level events, such as client requests and replies. */
export interface WorkloadObserver<Machine = unknown> extends Observer {
  /** @internal Called once the replica has started. `sessions` is the deduplication layer that wraps the state machine. */
  onStart?(replica: ServingReplica, machine: Machine, sessions: ServingSessions): void;
  /** A malformed message from a peer was dropped. */
  onMalformedPeerMessage?(from: string, fault: string): void;
  /** A client's request has arrived. */
  onRequest?(type: string): void;
  /** The request was answered, with an error code, or null for success. */
  onReply?(type: string, code: number | null, durationMs: number): void;
  /** @internal The commands or the queries of this many requests were submitted together. */
  onBatch?(kind: 'command' | 'query', requests: number): void;
  /** @internal Says where an answered request has spent its time. */
  onStages?(type: string, stages: Stages): void;
  /** @internal The entry at `index` has taken effect. Its requests had these values of `op_id`. */
  onOperations?(index: number, ids: readonly number[]): void;
}

/** @internal The parts of a request's duration, in milliseconds. */
export interface Stages {
  /** Until the last attempt: there was no leader, or earlier attempts failed. */
  readonly leaderWait: number;
  /** The round trip to a leader on another node. */
  readonly forwarding: number;
  /** From the proposal to the commit; for a read, until its read index was applied. */
  readonly replication: number;
  readonly apply: number;
}

/** @internal The observers for a node's replica and its write-ahead log. */
export interface Watchers {
  readonly observer: WorkloadObserver;
  readonly wal: WalObserver;
}
