/** The input of the counterexample page, as plain data. */

import type { Link } from '../report/input.ts';

export interface CounterexampleInput {
  readonly title: string;
  /** The other pages of the run. */
  readonly links: readonly Link[];
  /** The URL of the space-time diagram that operations link to; null if there is none. */
  readonly diagram: string | null;
  /** A sentence that says how many keys are not linearizable. */
  readonly summary: string;
  readonly keys: readonly BadKey[];
  /** The number of non-linearizable keys that are not shown. */
  readonly moreKeys: number;
}

export interface BadKey {
  /** Null for a register without a key. */
  readonly key: string | null;
  /** Why the impossible operation is impossible, in a sentence. */
  readonly why: string;
  /** The operations of the counterexample, in invocation order. */
  readonly operations: readonly ShownOperation[];
  /** The values that the register could have held when the impossible operation completed. */
  readonly possible: readonly string[];
  /** Sentences that say which operations are left out, and why. */
  readonly leftOut: readonly string[];
  /** Every order of the shown operations, up to its dead end; null when there are too many. */
  readonly deadEnds: readonly ShownDeadEnd[] | null;
}

export interface ShownOperation {
  /** The operation's ID in the trace. */
  readonly id: number;
  readonly process: string;
  /** The node that received the request; empty if unknown. */
  readonly node: string;
  /** `write 3`, `read 1`. */
  readonly label: string;
  readonly outcome: 'ok' | 'fail' | 'info' | 'open';
  /** The invocation's position among all client events. */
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
  /** Indexes into the key's `operations`, in linearization order. */
  readonly order: readonly number[];
  readonly holds: string;
  readonly stuck: readonly number[];
}
