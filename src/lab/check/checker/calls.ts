/** Generic client operations, from invocation to completion, for the set, counter and unique-ID checkers. */

import type { Moment, Outcome } from './history.ts';

/** A client operation of any type. */
export interface Call {
  readonly process: number;
  readonly outcome: Outcome;
  /** Whether this is a final operation: invoked after all faults have ended and a recovery period has passed. */
  readonly isFinal: boolean;
  readonly invoked: Moment;
  /** When the client received a reply or timed out. Undefined if the history ends before that. */
  readonly completed: Moment | undefined;
}

/** A client operation that received a reply. */
export interface AnsweredCall extends Call {
  readonly completed: Moment;
}

/** Whether `first` completed before `second` was invoked. False if the outcome of `first` is unknown. */
export function isBefore(first: Call, second: Call): boolean {
  return first.outcome === 'ok' && endRank(first) < second.invoked.rank;
}

/**
 * Returns the history position at which a successful operation completed. Returns Infinity for any other outcome,
 * because an indeterminate operation may still take effect at any later time.
 */
export function endRank({ outcome, completed }: Call): number {
  return outcome === 'ok' && completed !== undefined ? completed.rank : Number.POSITIVE_INFINITY;
}
