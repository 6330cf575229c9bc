/** The operations that clients request, and their outcomes. */

import type { LogIndex, Refusal } from '../raft/index.ts';

/** An operation that a client requests. */
export type Operation<Command, Query> =
  /** Goes into the log and changes the state machine. */
  | { readonly kind: 'command'; readonly command: Command }
  /** Reads from the state machine, linearizably, and changes nothing. */
  | { readonly kind: 'query'; readonly query: Query };

/** How an operation ended. Every operation ends in exactly one of these, within its deadline. */
export type Outcome<Result> =
  /**
   * The operation succeeded. For a command, `index` is where it took effect, or a later index if it
   * was tried several times. For a query, the result is the state at `index`.
   */
  | {
      readonly kind: 'done';
      readonly result: Result;
      readonly index: LogIndex;
      /** @internal With `timesRequests`: the microseconds until the commit or the read index, and in the machine. */
      readonly stageUs?: readonly [replication: number, apply: number];
    }
  /** The operation did not take effect and never will. */
  | { readonly kind: 'refused'; readonly reason: RefusedReason }
  /** The operation may have taken effect, or still may. */
  | { readonly kind: 'unknown'; readonly reason: UnknownReason };

/** Why an operation did not take effect, and never will. */
export type RefusedReason =
  /** This node is not the leader. Used between nodes only: client operations wait for a leader. */
  | 'notLeader'
  /** Before the deadline, this node found no leader that was reachable and in contact with a quorum. */
  | 'noLeader'
  /** Too many operations are already waiting. */
  | 'overloaded'
  /** No leader answered the query in time. */
  | 'timedOut'
  /** The replica has stopped. */
  | 'stopped'
  /** The caller aborted a query, or a command before it began. */
  | 'aborted';

/** Why it is unknown whether an operation took effect. */
export type UnknownReason =
  /** A leader received the command, but did not answer before the deadline. */
  | 'timedOut'
  /** The replica stopped before the command was answered. */
  | 'stopped'
  /**
   * The node cannot determine a forwarded command's outcome, because a snapshot replaced its log entry or the node has
   * no record of the command. Clients never see this reason: the forwarding node retries, and the session deduplicates
   * the command.
   */
  | 'compacted'
  /** The command's session or cached result was evicted, because a session limit was exceeded. */
  | 'forgotten'
  /** The caller aborted the wait for the command. */
  | 'aborted';

/** The outcome of a membership change or leadership transfer. */
export type ControlOutcome =
  /** The membership change was committed, or the leadership transfer made this node step down. */
  | { readonly kind: 'done' }
  | { readonly kind: 'refused'; readonly refusal: Refusal }
  /** The replica has stopped. The request may have taken effect, or still may. */
  | { readonly kind: 'stopped' };

/** Converts a rejection by the core to the outcome of an operation. */
export function outcomeOf(refusal: Refusal): Outcome<never> {
  switch (refusal.kind) {
    case 'outcomeUnknown':
      return { kind: 'unknown', reason: 'compacted' };
    case 'overloaded':
      return { kind: 'refused', reason: 'overloaded' };
    case 'halted':
      return { kind: 'refused', reason: 'stopped' };
    case 'notLeader':
    case 'transferring':
    case 'superseded':
    case 'leadershipLost':
      return { kind: 'refused', reason: 'notLeader' };
    default:
      throw new Error(`the Raft core rejected a client operation: ${refusal.kind}`);
  }
}

/** @internal The outcome of an operation that has succeeded. */
export function done<Result>(
  result: Result,
  index: LogIndex,
  stageUs: readonly [number, number] | undefined,
): Outcome<Result> {
  return stageUs ? { kind: 'done', result, index, stageUs } : { kind: 'done', result, index };
}
