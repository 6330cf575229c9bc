/** Transactions as observed by clients: requests, results and timing. */

import type { Moment } from '../history.ts';

/**
 * One read or write within a transaction. Keys and written values are canonical strings, so equal values have equal
 * strings. A read's `value` is undefined if its result is unknown.
 */
export type MicroOperation<Read> =
  | { readonly kind: 'read'; readonly key: string; readonly value: Read | undefined }
  | { readonly kind: 'write'; readonly key: string; readonly value: string };

/**
 * How a transaction ended. `ok`: it committed, and its read results are known. `fail`: it definitely did not commit.
 * `info`: the outcome is unknown, and it may commit at any time after its invocation.
 */
export type TransactionOutcome = 'ok' | 'fail' | 'info';

/** A transaction, from invocation to completion. `Read` is the result type of its reads. */
export interface Transaction<Read> {
  readonly process: number;
  readonly outcome: TransactionOutcome;
  readonly invoked: Moment;
  /** The completion event (a response or a timeout); undefined if the history ends first. */
  readonly completed: Moment | undefined;
  /** The micro-operations, in execution order. */
  readonly operations: readonly MicroOperation<Read>[];
}

/** The result of a list read: its elements, oldest first. Empty for a missing key. */
export type ListRead = readonly string[];

/** The result of a register read; null before the first write. */
export type RegisterRead = string | null;

/** A transaction of list reads and appends. */
export type ListTransaction = Transaction<ListRead>;
/** A transaction of register reads and writes. */
export type RegisterTransaction = Transaction<RegisterRead>;

/** A transaction of either kind, for code that does not inspect reads. */
export type AnyTransaction = Transaction<unknown>;

/** Returns the history position at which a successful transaction completed, or Infinity for any other outcome. */
export function endOf({ outcome, completed }: AnyTransaction): number {
  return outcome === 'ok'
    ? (completed?.rank ?? Number.POSITIVE_INFINITY)
    : Number.POSITIVE_INFINITY;
}
