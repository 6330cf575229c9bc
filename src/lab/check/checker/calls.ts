/**
 * Calls: the operations of clients from invocation to end, for the checkers of weaker guarantees.
 */

import type { Moment, Outcome } from './history.ts';

/** One call of a client, of any kind. */
export interface Call {
  readonly process: number;
  readonly outcome: Outcome;
  /** Invoked after the end of all faults and a quiet time. */
  readonly isFinal: boolean;
  readonly invoked: Moment;
  /** When its client got a reply or gave up; undefined while `open`. */
  readonly completed: Moment | undefined;
}

/** A call with a reply. */
export interface AnsweredCall extends Call {
  readonly completed: Moment;
}

/** Whether the first call ended before the second began. An unknown end never counts. */
export function isBefore(first: Call, second: Call): boolean {
  return first.outcome === 'ok' && endRank(first) < second.invoked.rank;
}

/** The rank of the end. A call with an unknown end may take effect at any later time. */
export function endRank({ outcome, completed }: Call): number {
  return outcome === 'ok' && completed !== undefined ? completed.rank : Number.POSITIVE_INFINITY;
}
