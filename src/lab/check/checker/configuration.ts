/** Configurations: the search states of a partial linearization, and their dominance relation. */

import { initialState, type State } from './register.ts';
import type { InFlightStep } from './segments.ts';

/** A linked list of the write and cas operations linearized so far, newest first. */
export interface Trail {
  readonly previous: Trail | undefined;
  readonly inFlightStep: InFlightStep;
  /**
   * Whether the operation was appended to the linearization (`open`) or inserted before its latest write (`shadow`).
   * See `explore.ts`.
   */
  readonly placement: 'open' | 'shadow';
  /** The history position that the search had reached when it linearized this operation. */
  readonly rank: number;
}

/**
 * A search state: everything about a partial linearization that affects how it can be extended.
 *
 * Completed operations are always in the linearization, and operations not yet invoked never are, so the bitsets track
 * only in-flight operations. Two linearizations with the same configuration have the same extensions, so only one needs
 * to be explored (Lowe 2017).
 */
export interface Configuration {
  /** The value of the register. */
  readonly state: State;
  /**
   * Bitset of the in-flight operations that already have a valid linearization point, and are therefore allowed to
   * complete.
   */
  readonly done: bigint;
  /** Bitset of the in-flight write and cas operations that have already been applied, and cannot be applied again. */
  readonly spent: bigint;
  /** Operations invoked before this history position can still be linearized just before the latest write. */
  readonly shadow: number;
  /**
   * The number of indeterminate operations that this linearization assumes took effect. The search prefers lower
   * counts.
   */
  readonly cost: number;
  /** Whether the most recently linearized operation could have been omitted, because nothing depends on it yet. */
  readonly idle: boolean;
  readonly trail: Trail | undefined;
}

/** The initial search state, in which no operation has been linearized. */
export const initialConfiguration: Configuration = {
  state: initialState,
  done: 0n,
  spent: 0n,
  shadow: 0,
  cost: 0,
  idle: false,
  trail: undefined,
};

/**
 * Whether search state `a` dominates `b`: every extension of `b` also works for `a`, so `b` can be pruned. Both must be
 * at the same history position with the same register value. `a` dominates if it has satisfied at least the same
 * operations (`done`), has used up no others (`spent`), and allows at least the same insertions (`shadow`).
 */
export function dominates(a: Configuration, b: Configuration): boolean {
  return (a.done & b.done) === b.done && (a.spent & b.spent) === a.spent && a.shadow >= b.shadow;
}

/** Copies a configuration with a different `done` set. Avoids object spread, which is too slow on this hot path. */
export function withDone(it: Configuration, done: bigint): Configuration {
  const { state, spent, shadow, cost, idle, trail } = it;
  return { state, done, spent, shadow, cost, idle, trail };
}
