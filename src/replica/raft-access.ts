import type { SessionCommand, SessionResult } from '../machine/session-command.ts';
import type { NodeId, RaftView } from '../raft/index.ts';
import type { Outcome } from './operation.ts';
import type { ReplicaMessage } from './replica-options.ts';

export type OnOutcome<Result> = (outcome: Outcome<SessionResult<Result>>) => void;

/** What a replica offers to the parts that track its requests. */
export interface RaftAccess<Command, Query, Result> {
  /** A live, read-only view of the core's state. */
  readonly view: RaftView;
  /** Proposes a command whose size is `bytes`. Its outcome is known once its entry is applied or replaced. */
  propose(command: SessionCommand<Command>, bytes: number, onOutcome: OnOutcome<Result>): void;
  /** Asks the core for a read index, and runs the query once the log is applied up to there. */
  read(query: Query, onOutcome: OnOutcome<Result>): void;
  /** Sends a message at the end of the turn. */
  send(message: ReplicaMessage<Command, Result>): void;
  /** False if the transport knows that a node is unreachable. */
  reaches(node: NodeId): boolean;
  /**
   * How long to wait for a node's response, in milliseconds, based on the election timeout and the link. For null and for
   * this node, the slowest link decides.
   */
  responseTimeoutMs(node: NodeId | null): number;
}
