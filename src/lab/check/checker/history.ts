/**
 * A history: the requests of clients to a key-value store, and their results.
 *
 * Linearizability is local (Herlihy & Wing 1990, theorem 1): a history is linearizable exactly
 * when the operations on each key, taken alone, are. So a history is stored as one list of
 * operations for each key.
 */

import type { Observation } from '../../model/workload/observation.ts';

/**
 * A key or a value of the store: `null`, or the canonical text of anything else.
 *
 * History parsers produce equal strings exactly for equal values, so values can be compared and printed as strings.
 */
export type Value = string | null;

/** What a register holds: nothing yet, or a value, which may be null. */
export type Contents =
  { readonly kind: 'absent' } | { readonly kind: 'value'; readonly value: Value };

/** The position of an event in the history. */
export interface Moment {
  /** The event's zero-based position among all client events, which are in real-time order. */
  readonly rank: number;
  /** Line of the file, from 1. */
  readonly line: number;
  /** Jepsen's `:index` of the event, where it has one. */
  readonly index: number | undefined;
  /** Nanoseconds since the start of the run, for display only. */
  readonly timeNs: number | undefined;
}

/**
 * How an operation ended. `ok`: it took effect. `fail`: it did not and never will. `info`: its
 * client does not know. `open`: the history has no completion for it.
 */
export type Outcome = 'ok' | 'fail' | 'info' | 'open';

interface OperationBase {
  /** Position among the operations of its key, in order of invocation, from 0. */
  readonly id: number;
  /** The client's process number. A process has at most one operation in flight. */
  readonly process: number;
  /** The invocation event. */
  readonly invoked: Moment;
  /** The completion event (a response or a timeout); undefined while `open`. */
  readonly completed: Moment | undefined;
  /** How the operation ended. */
  readonly outcome: Outcome;
  /** What a failed operation's error reveals about the register. Undefined for other outcomes. */
  readonly observation: Observation | undefined;
}

/** A read of the key's value. */
export interface ReadOperation extends OperationBase {
  readonly f: 'read';
  /** The returned value. Only valid if the outcome is `ok`. */
  readonly value: Value;
}

/** A write: the key holds `value` afterwards. */
export interface WriteOperation extends OperationBase {
  readonly f: 'write';
  /** The new value. */
  readonly value: Value;
}

/** A compare-and-set: the key holds `to` afterwards, if it held `from`. */
export interface CasOperation extends OperationBase {
  readonly f: 'cas';
  /** The expected value of the key. */
  readonly from: Value;
  /** The value to write if the comparison succeeds. */
  readonly to: Value;
}

/** A client's operation on one key, and its outcome. */
export type Operation = ReadOperation | WriteOperation | CasOperation;

/** The operations on one key, in order of invocation. */
export interface KeyHistory {
  /** The key, or undefined if the history describes a single register without a key. */
  readonly key: Value | undefined;
  readonly operations: readonly Operation[];
}

/** A history grouped by key. Keys are listed in order of first appearance. */
export interface History {
  readonly keys: readonly KeyHistory[];
}

/** Thrown when a history cannot be parsed. A partly parsed history is never checked. */
export class MalformedHistory extends Error {
  /** The 1-based line number, or undefined if the error does not concern a single line. */
  readonly line: number | undefined;

  constructor(line: number | undefined, problem: string) {
    super(line === undefined ? problem : `line ${line}: ${problem}`);
    this.name = 'MalformedHistory';
    this.line = line;
  }
}
