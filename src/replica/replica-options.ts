import type { StateMachine } from '../machine/machine.ts';
import type { SessionCommand, SessionResult } from '../machine/session-command.ts';
import type { LogStore } from '../persistence/log-store.ts';
import type { Membership, NodeId, RaftView, ReadConsistency, Settings } from '../raft/index.ts';
import type { Applier, OnResult } from './applier.ts';
import type { Clock } from './clock.ts';
import type { Observer } from './observer.ts';
import type { Outcome, RefusedReason } from './operation.ts';
import type { SendPolicy } from './send-policy.ts';
import type { ForwardRequest, PeerMessage, Transport } from './transport.ts';

/** A message between replicas, whose commands and results are wrapped with client session information. */
export type ReplicaMessage<Command, Result> = PeerMessage<
  SessionCommand<Command>,
  SessionResult<Result>
>;

/** The options of a `Replica`. */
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
  /** Stores the term, vote, log and snapshots. `loadCore` loads it. */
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
  /**
   * Called at the end of a turn, before the core is drained, and after a stop. A product that batches its clients'
   * requests submits them here. It must open a turn when it starts a batch.
   */
  readonly submitWaiting?: () => void;
  /** Whether outcomes say how long replication and the state machine took. Default: false. */
  readonly timesRequests?: boolean;
}

/** The parts and hooks with which a product extends a replica. */
export interface ReplicaParts<Command, Query, Result> {
  /** Default: a `DirectApplier`. */
  readonly applier?: Applier<SessionCommand<Command>, Query, SessionResult<Result>>;
  /** Default: `plainSendPolicy`. */
  readonly sendPolicy?: SendPolicy<Command, Query, Result>;
  /** Returns the command to propose instead, or null to reject this attempt. */
  readonly beforeAppend?: (command: SessionCommand<Command>) => SessionCommand<Command> | null;
  /** While this returns true, the core gets no ticks. */
  readonly isHeld?: ((core: RaftView) => boolean) | undefined;
  /** Why a forwarded command must be rejected, or null. Default: `overloaded` at `defaultMaxOpenRequests`. */
  readonly refusalOf?: (request: ForwardRequest<SessionCommand<Command>>) => RefusedReason | null;
  /** Called when a forwarded command that was proposed has been answered. */
  readonly onForwardedEnd?: (
    request: { readonly from: NodeId; readonly key: string; readonly bytes: number },
    outcome: Outcome<unknown>,
  ) => void;
  /** Called with the result of each command that this node applies, before its client is answered. */
  readonly onResult?: OnResult<SessionCommand<Command>, SessionResult<Result>>;
  readonly onStopped?: () => void;
}

/** The default length of a tick, in milliseconds. */
export const defaultTickMs = 10;

export const defaultMaxOpenRequests = 10_000;

/** The approximate overhead of a command's session fields, in bytes. */
export const sessionBytes = 60;
