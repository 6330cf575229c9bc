/** Configurations: the search states of a partial linearization, and their dominance relation. */

import { initialState, type State } from './register.ts';
import type { InFlightStep } from './segments.ts';

/** A linked list of the linearized writes and cas steps, newest first. */
export interface Trail {
  readonly before: Trail | undefined;
  readonly flight: InFlightStep;
  /**
   * Whether the step was appended after all others, or inserted before the latest write: see
   * `explore.ts`.
   */
  readonly place: 'open' | 'shadow';
  /** The rank of the completion at which the step was added to the order. */
  readonly rank: number;
}

/**
 * Everything about an order that the rest of the search depends on. Steps that completed before
 * the current segment are in the order, and steps that are invoked after it are not. So the sets
 * contain only steps in flight, not the whole history. Two orders with the same configuration
 * have the same future. Lowe (2017) stores such pairs of set and state so that none is tried
 * twice.
 */
export interface Configuration {
  /** The value of the register. */
  readonly state: State;
  /** Steps in flight that may complete, because they can have happened within their interval. */
  readonly done: bigint;
  /**
   * Writes and cas steps in flight that are already in the order, and so cannot have another
   * effect.
   */
  readonly spent: bigint;
  /** Steps invoked before this rank can still be inserted before the latest write. */
  readonly shadow: number;
  /**
   * The number of pending steps that the order assumes to have happened. It only ranks orders by
   * plausibility.
   */
  readonly cost: number;
  /**
   * Within a segment: whether nothing depends on the last step yet, so that it could have been
   * omitted.
   */
  readonly idle: boolean;
  readonly trail: Trail | undefined;
}

/** The configuration before any step. */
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
 * Whether every future of `b` is also one of `a`. For two configurations of the same segment and
 * state this holds if `a` has completed every step that `b` has, can still use every step that
 * `b` can, and can insert every step that `b` can. Then `a` can follow each step of `b` and still
 * covers `b` afterwards.
 */
export function covers(a: Configuration, b: Configuration): boolean {
  return (a.done & b.done) === b.done && (a.spent & b.spent) === a.spent && a.shadow >= b.shadow;
}

/** Copies a configuration with a different `done` set. Avoids object spread, which is too slow on this hot path. */
export function withDone(it: Configuration, done: bigint): Configuration {
  const { state, spent, shadow, cost, idle, trail } = it;
  return { state, done, spent, shadow, cost, idle, trail };
}
