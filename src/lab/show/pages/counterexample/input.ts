/** The input of the counterexample page, as plain data. */

import type { Link } from '../report/input.ts';

export interface CounterexampleInput {
  readonly title: string;
  /** The other pages of the run. */
  readonly links: readonly Link[];
  /** The space-time diagram, to which operations lead; null when there is none. */
  readonly diagram: string | null;
  /** How many keys are bad, in a sentence. */
  readonly summary: string;
  readonly keys: readonly BadKey[];
  /** How many more keys are bad. */
  readonly moreKeys: number;
}

export interface BadKey {
  /** Null for a register without a key. */
  readonly key: string | null;
  /** Why the impossible operation is impossible, in a sentence. */
  readonly why: string;
  /** The part that shows it, in order of invocation. */
  readonly operations: readonly ShownOperation[];
  /** All that the register can have held when the impossible operation completed. */
  readonly possible: readonly string[];
  /** Sentences that say which operations are left out, and why. */
  readonly leftOut: readonly string[];
  /** Every order of the shown operations, up to its dead end; null when there are too many. */
  readonly deadEnds: readonly ShownDeadEnd[] | null;
}

export interface ShownOperation {
  /** Names it in the trace of the run. */
  readonly id: number;
  readonly process: string;
  /** The node that was asked; empty when that is not known. */
  readonly node: string;
  /** `write 3`, `read 1`. */
  readonly label: string;
  readonly outcome: 'ok' | 'fail' | 'info' | 'open';
  /** Places among all events of clients. */
  readonly invokedRank: number;
  /** Null when it is unknown whether and when it took effect. */
  readonly completedRank: number | null;
  readonly invokedMs: number | null;
  readonly completedMs: number | null;
  /** The position, from 1, in an order that explains the operations completed before the impossible one. */
  readonly place: number | null;
  /** The register's value after this operation in that order. */
  readonly leaves: string | null;
  readonly isImpossible: boolean;
  /** The operation was answered, but here it is treated as an operation that may have happened. */
  readonly isLoosened: boolean;
}

export interface ShownDeadEnd {
  /** Which of the operations, in order. */
  readonly order: readonly number[];
  readonly holds: string;
  readonly stuck: readonly number[];
}
