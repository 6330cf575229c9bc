/** Messages between replicas, and the transport that carries them. */

import type { Message, NodeId } from '../raft/index.ts';
import type { Outcome } from './operation.ts';

/**
 * A session command, forwarded from the client's node to the leader. If no answer comes, it is
 * forwarded again as another attempt.
 */
export interface ForwardRequest<Command> {
  readonly kind: 'forwardRequest';
  readonly from: NodeId;
  readonly to: NodeId;
  /**
   * `id` identifies the request among the open ones of `from`. `attempt` is unique among all
   * attempts of `from`, including those from before a restart. The response repeats both.
   */
  readonly id: number;
  readonly attempt: number;
  /** The command with its session number, so that it takes effect only once. */
  readonly command: Command;
  /** How long the sender will wait, in milliseconds. Later answers are useless. */
  readonly timeoutMs: number;
  /** The size of the client's command, in bytes. If it is absent, the leader measures it. */
  readonly bytes?: number;
}

/**
 * Asks about a large command that was forwarded but not answered, instead of sending it again. If
 * the receiver does not have it, it answers `compacted`. Otherwise it answers once the outcome is
 * known.
 */
export interface ForwardQuestion {
  readonly kind: 'forwardQuestion';
  readonly from: NodeId;
  readonly to: NodeId;
  /** The id of the request and the number of the attempt. The response repeats both. */
  readonly id: number;
  readonly attempt: number;
  /** The command's session and its number there. */
  readonly session: number;
  readonly sequence: number;
  /** See ForwardRequest. */
  readonly timeoutMs: number;
}

/** The outcome of a forwarded command. */
export interface ForwardResponse<Result> {
  readonly kind: 'forwardResponse';
  readonly from: NodeId;
  readonly to: NodeId;
  /** The request's id. */
  readonly id: number;
  /** The request's attempt. */
  readonly attempt: number;
  readonly outcome: Outcome<Result>;
}

/** Every message between replicas: those of the core, and forwarded client commands. */
export type PeerMessage<Command, Result> =
  | Message<Command>
  | ForwardRequest<Command>
  | ForwardQuestion
  | ForwardResponse<Result>;

/** The measurements of the link with a peer. */
export interface LinkMeasures {
  /** The usual time from a short message to its answer, in milliseconds. */
  readonly roundTripMs: number;
  /**
   * The timeout for the answer to a short message, in milliseconds. It allows for the worst recent round trips, and for
   * a link that long messages fill.
   */
  readonly patienceMs: number;
  /** The entries, snapshots and commands that were sent and are not known to have arrived, in bytes. */
  readonly waitingBytes: number;
  /** How long the oldest of the `waitingBytes` have waited beyond a round trip, in milliseconds. */
  readonly backlogMs: number;
  /** The throughput of the link when it was saturated. Null if it never was. */
  readonly bytesPerSecond: number | null;
}

/**
 * Carries messages between replicas. It may reorder, delay, lose and duplicate them, but it must
 * never deliver a `forwardRequest` twice. The session would prevent a second effect. But one copy
 * might be refused while the other is in a log, and the client would wrongly learn that its command
 * will never take effect.
 */
export interface Transport<Command, Result> {
  /** Sends a message to `message.to`, or loses it. It must not throw. */
  send(message: PeerMessage<Command, Result>): void;
  /**
   * False when a node is known to be unreachable or silent. It then gets no request whose outcome
   * could stay open. Default: true.
   */
  reaches?(node: NodeId): boolean;
  /** The measurements of the link with a node. Default: null, so that only the core's own timers count. */
  measures?(node: NodeId): LinkMeasures | null;
  /** Stops the transport. It sends nothing after this. */
  stop?(): void;
}
