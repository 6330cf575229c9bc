/** The client operations of the Kafka workload: sending and polling messages, and committing and listing offsets. */

import type { Moment } from '../history.ts';

/** Maps keys to offsets. */
export type Offsets = ReadonlyMap<string, number>;

/** A message, as a canonical string, with its offset in the log. */
export interface Placed {
  /** The position in the log, counted in messages from 0. Offsets may have gaps. */
  readonly offset: number;
  readonly message: string;
}

interface OperationBase {
  readonly process: number;
  /** `info` means indeterminate: the operation may take effect at any time after its invocation, or never. */
  readonly outcome: 'ok' | 'fail' | 'info';
  readonly invoked: Moment;
  /** The completion event (a response or a timeout); undefined if the history ends first. */
  readonly completed: Moment | undefined;
  /** Whether this is a final operation, invoked after all faults had ended. */
  readonly isFinal: boolean;
}

/** Appends a message to a log. */
export interface Send extends OperationBase {
  readonly f: 'send';
  readonly key: string;
  readonly message: string;
  /** The offset assigned to the message; undefined unless the outcome is `ok`. */
  readonly offset: number | undefined;
}

/** Fetches messages, starting at the given offsets. */
export interface Poll extends OperationBase {
  readonly f: 'poll';
  /** The requested start offset for each key. */
  readonly asked: Offsets;
  /** The received messages by key, in order. Empty unless the outcome is `ok`. */
  readonly messages: ReadonlyMap<string, readonly Placed[]>;
}

/** Commits consumer offsets. */
export interface Commit extends OperationBase {
  readonly f: 'commit';
  /** The last processed offset of each key. */
  readonly offsets: Offsets;
}

/** Lists the committed offsets of some keys. */
export interface List extends OperationBase {
  readonly f: 'list';
  readonly keys: readonly string[];
  /** The returned offsets. Empty unless the outcome is `ok`. */
  readonly offsets: Offsets;
}

/** A client operation in the Kafka workload. */
export type KafkaOperation = Send | Poll | Commit | List;

/** Returns the history position at which a successful operation completed, or Infinity for any other outcome. */
export function endOf({ outcome, completed }: KafkaOperation): number {
  return outcome === 'ok'
    ? (completed?.rank ?? Number.POSITIVE_INFINITY)
    : Number.POSITIVE_INFINITY;
}
