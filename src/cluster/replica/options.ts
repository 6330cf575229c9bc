import type { SteppingMachine } from '../../machine/machine.ts';
import type { LogIndex, RaftView } from '../../raft/index.ts';
import type {
  ReplicaMessage,
  ReplicaOptions,
  SessionCommand,
  SessionResult,
} from '../../replica/index.ts';

/** The options of `ClusterReplica.start`. */
export interface ClusterReplicaOptions<Command, Query, Result>
  extends Omit<ReplicaOptions<Command, Query, Result>, 'submitWaiting'> {
  /** The state machine, wrapped with sessions. It may have files, and `prepare` or `applyInSteps` methods. */
  readonly machine: SteppingMachine<
    SessionCommand<Command>,
    Query,
    SessionResult<Result>,
    Uint8Array
  >;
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
  /** See `ApplierOptions`. */
  readonly onSnapshotError?: (error: unknown) => void;
  /** The maximum number of pending operations. Further ones are rejected. Default: 10,000. */
  readonly maxOpenRequests?: number;
  /** While this returns true, the core gets no ticks, so the node cannot campaign. Default: never. */
  readonly isHeld?: (core: RaftView) => boolean;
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
