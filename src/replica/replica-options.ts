import type { StateMachine } from '../machine/machine.ts';
import type { SessionCommand, SessionResult } from '../machine/session-command.ts';
import type { LogStore } from '../persistence/log-store.ts';
import type { Membership, NodeId, ReadConsistency, Settings } from '../raft/index.ts';
import type { Clock } from './clock.ts';
import type { Observer } from './observer.ts';
import type { PeerMessage, Transport } from './transport.ts';

/** A message between replicas, whose commands and results are wrapped with client session information. */
export type ReplicaMessage<Command, Result> = PeerMessage<
  SessionCommand<Command>,
  SessionResult<Result>
>;

/** The options of `Replica.start`. */
export interface ReplicaOptions<Command, Query, Result> {
  /** This node's id. */
  readonly id: NodeId;
  /**
   * The bootstrap membership of the cluster; see RaftOptions. A membership in the store takes
   * precedence.
   */
  readonly membership: Membership;
  /** Seed of the random generator. Use a different one for each node. */
  readonly seed: number;
  /** See `RaftOptions`. It also identifies the node's session. Without it, `seed` must differ at each start. */
  readonly incarnation?: number | undefined;
  /** The Raft core's timeouts and limits. Default: `defaultSettings`. */
  readonly settings?: Settings;
  /** The length of a tick, in milliseconds. Default: 10. */
  readonly tickMs?: number;
  /** The state machine, wrapped with sessions: see SessionMachine. */
  readonly machine: StateMachine<SessionCommand<Command>, Query, SessionResult<Result>, Uint8Array>;
  /** The size of a client's command in bytes, for flow control. */
  readonly sizeOf: (command: Command) => number;
  /**
   * Whether a result is too large to send back to the node that forwarded the command. That node then takes the result
   * from its own state machine, once it has applied the command. Default: no result is too large.
   */
  readonly isLargeResult?: (result: Result) => boolean;
  /** Stores the term, vote, log and snapshots. `Replica.start` loads it. */
  readonly store: LogStore<SessionCommand<Command>>;
  /** Sends messages to other nodes. Pass messages from them to `Replica.receive`. */
  readonly transport: Transport<SessionCommand<Command>, SessionResult<Result>>;
  /** `realClock`, or a custom clock that runs on virtual time. */
  readonly clock: Clock;
  /** Receives events, for metrics, logs and traces. */
  readonly observer?: Observer;
  /**
   * How queries are made linearizable. Default: ReadIndex. For leases, see
   * Settings.leaseReads.
   */
  readonly readConsistency?: ReadConsistency;
  /** The maximum number of pending operations. Further ones are rejected. Default: 10,000. */
  readonly maxOpenRequests?: number;
}

/** The default length of a tick, in milliseconds. */
export const defaultTickMs = 10;

export const defaultMaxOpenRequests = 10_000;

/** The approximate overhead of a command's session fields, in bytes. */
export const sessionBytes = 60;
