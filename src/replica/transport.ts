/** Messages between replicas, and the transport that carries them. */

import type { Message, NodeId } from '../raft/index.ts';
import type { Outcome } from './operation.ts';

/**
 * A session command, forwarded from the client's node to the leader. If no response comes, it is
 * forwarded again as another attempt.
 */
export interface ForwardRequest<Command> {
  readonly kind: 'forwardRequest';
  readonly from: NodeId;
  readonly to: NodeId;
  /**
   * `id` identifies the request among the sender's pending requests. `attempt` identifies this transmission, and is
   * unique even across restarts of the sender. The response echoes both.
   */
  readonly id: number;
  readonly attempt: number;
  /** The command with its session ID and sequence number, so that it takes effect only once. */
  readonly command: Command;
  /** How long the sender will wait, in milliseconds. Later responses are useless. */
  readonly timeoutMs: number;
  /** The size of the client's command, in bytes. If it is absent, the leader measures it. */
  readonly bytes?: number;
}

/**
 * A status poll: asks for the outcome of a large forwarded command, and is sent instead of retransmitting the command.
 * If the receiver does not have the command, it responds that the outcome is unknown, with the reason `compacted`.
 * Otherwise it responds once the outcome is known.
 */
export interface ForwardQuestion {
  readonly kind: 'forwardQuestion';
  readonly from: NodeId;
  readonly to: NodeId;
  /** The `id` and `attempt` of the `ForwardRequest` that this message asks about. The response echoes both. */
  readonly id: number;
  readonly attempt: number;
  /** The command's session ID and sequence number. */
  readonly session: number;
  readonly sequence: number;
  /** How much longer the sender will wait for the command's outcome, in milliseconds. */
  readonly timeoutMs: number;
}

/** The outcome of a forwarded command. */
export interface ForwardResponse<Result> {
  readonly kind: 'forwardResponse';
  readonly from: NodeId;
  readonly to: NodeId;
  /** The `id` of the `ForwardRequest` that this message responds to. */
  readonly id: number;
  /** The `attempt` number of the `ForwardRequest` that this message responds to. */
  readonly attempt: number;
  readonly outcome: Outcome<Result>;
}

/** Every message between replicas: Raft messages, and forwarded client commands. */
export type PeerMessage<Command, Result> =
  Message<Command> | ForwardRequest<Command> | ForwardQuestion | ForwardResponse<Result>;

/** Statistics of the network link to one peer. */
export interface LinkMeasures {
  /** The typical round-trip time of a small message, in milliseconds. */
  readonly roundTripMs: number;
  /**
   * The response timeout for a small message, in milliseconds. It allows for the worst recent round trips, and for a
   * link saturated by large messages.
   */
  readonly responseTimeoutMs: number;
  /** The entries, snapshots and commands that were sent and are not known to have arrived, in bytes. */
  readonly waitingBytes: number;
  /** The link's queueing delay: the age of the oldest unacknowledged data minus one round trip, in milliseconds. */
  readonly backlogMs: number;
  /** The throughput of the link when it was saturated. Null if it never was. */
  readonly bytesPerSecond: number | null;
}

/**
 * Carries messages between replicas. It may reorder, delay, lose and duplicate them, except that it must never deliver
 * a `forwardRequest` twice. Although sessions deduplicate the command, one copy could be rejected while the other is
 * appended to a log. The client would then be told, wrongly, that its command will never take effect.
 */
export interface Transport<Command, Result> {
  /** Sends a message to `message.to` on a best-effort basis. It must not throw. */
  send(message: PeerMessage<Command, Result>): void;
  /** Called at the end of each turn. A transport may hold messages until then, to send them together. */
  flush?(): void;
  /**
   * Returns false if a node is known to be unreachable or silent. Client requests are then not sent to it, because
   * their outcome could remain unknown. Default: true.
   */
  reaches?(node: NodeId): boolean;
  /** The measurements of the link with a node. Default: null, so that only the core's own timers apply. */
  measures?(node: NodeId): LinkMeasures | null;
  /** Stops the transport. It sends nothing after this. */
  stop?(): void;
}
