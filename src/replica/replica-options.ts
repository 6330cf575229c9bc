import { checkOptionTypes, type OptionKinds } from '../common/options.ts';
import type { SteppingMachine } from '../machine/machine.ts';
import type { SessionCommand, SessionResult } from '../machine/session-command.ts';
import type { LogStore } from '../persistence/log-store.ts';
import type {
  LogIndex,
  Membership,
  NodeId,
  RaftView,
  ReadConsistency,
  Settings,
} from '../raft/index.ts';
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
  /** Seed of the random generator. Use a different one for each node and for each start. */
  readonly seed: number;
  /** The Raft core's timeouts and limits. Default: `defaultSettings`. */
  readonly settings?: Settings;
  /** The length of a tick, in milliseconds. Default: 10. */
  readonly tickMs?: number;
  /** The state machine, wrapped with sessions: see SessionMachine. */
  readonly machine: SteppingMachine<
    SessionCommand<Command>,
    Query,
    SessionResult<Result>,
    Uint8Array
  >;
  /** The size of a client's command in bytes, for flow control. */
  readonly sizeOf: (command: Command) => number;
  /**
   * Whether a result is too large to send back to the node that forwarded the command. That node then takes the result
   * from its own state machine, once it has applied the command. Default: no result is too large.
   */
  readonly isLargeResult?: (result: Result) => boolean;
  /**
   * Called before a locally submitted command is first sent to a leader. Returns the command to send, or null to defer
   * it until the next tick. Default: the command is sent unchanged.
   */
  readonly beforeSend?: (command: Command) => Command | null;
  /**
   * Called before a command is proposed to this node's core. Returns the command to append, or null to reject this
   * attempt, which the sender retries until its deadline. Default: the command is appended unchanged.
   */
  readonly beforeAppend?: (command: Command) => Command | null;
  /** Called with the log index of each command, just before the machine applies it. */
  readonly beforeApply?: (index: LogIndex) => void;
  /**
   * Called when a snapshot is due and the machine has applied everything up to `index`. Return false to skip the
   * snapshot; the log is then not compacted until the next one is due. Default: always true.
   */
  readonly wantsSnapshot?: (index: LogIndex) => boolean;
  /**
   * Called when the machine throws while it produces a snapshot. The log is not compacted until the next snapshot is
   * due. If this function throws, the replica stops. Default: the replica stops.
   */
  readonly onSnapshotError?: (error: unknown) => void;
  /** While this returns true, the core gets no ticks, so the node cannot campaign. Default: never. */
  readonly isHeld?: (core: RaftView) => boolean;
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
  /**
   * Enables load shedding: while the state machine is behind, operations are queued before they reach the log, and
   * rejected as `overloaded` if they cannot finish in time. Default: each operation is sent immediately.
   */
  readonly shedsLoad?: boolean;
  /**
   * Whether a command was issued by the node itself rather than by a client. Internal commands and `openSession`
   * commands bypass `maxOpenRequests` and load shedding, because deferred client commands may be waiting for them.
   * Default: no command is internal.
   */
  readonly isInternal?: (command: Command) => boolean;
  /**
   * The limit on committed commands that are waiting to be applied, in bytes. Above it, a follower ignores new entries,
   * which the leader retransmits later. Default: no limit, so the in-memory log keeps growing while the follower's
   * state machine is slower than the leader.
   */
  readonly maxUnappliedBytes?: number;
  /**
   * Whether the disk has enough free space for the contents of a message. If not, snapshot chunks and entries that do
   * not fit are ignored, and the leader retransmits them. A forwarded command is rejected. Default: always true.
   */
  readonly hasRoomFor?: (message: ReplicaMessage<Command, Result>) => boolean;
}

const kinds: OptionKinds<ReplicaOptions<never, never, never>> = {
  id: 'text',
  membership: 'object',
  seed: 'number',
  settings: 'object',
  tickMs: 'number',
  machine: 'object',
  sizeOf: 'function',
  isLargeResult: 'function',
  beforeSend: 'function',
  beforeAppend: 'function',
  beforeApply: 'function',
  wantsSnapshot: 'function',
  onSnapshotError: 'function',
  isHeld: 'function',
  store: 'object',
  transport: 'object',
  clock: 'object',
  observer: 'object',
  readConsistency: 'text',
  maxOpenRequests: 'number',
  shedsLoad: 'boolean',
  isInternal: 'function',
  maxUnappliedBytes: 'number',
  hasRoomFor: 'function',
};

/** @throws TypeError when an option is misspelt or has the wrong type */
export function validateOptions<C, Q, R>(
  options: ReplicaOptions<C, Q, R>,
): ReplicaOptions<C, Q, R> {
  checkOptionTypes<ReplicaOptions<C, Q, R>>('Replica.start', options, kinds);
  return options;
}

/** The default length of a tick, in milliseconds. */
export const defaultTickMs = 10;

export const defaultMaxOpenRequests = 10_000;

/** The approximate overhead of a command's session fields, in bytes. */
export const sessionBytes = 60;
