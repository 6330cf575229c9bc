/** The types of a course stage and its failure report. */

import type { Happening, Mistake } from '../../check/wire/mistake.ts';
import type { Replay } from '../../show/pages/replay.ts';
import type { Program } from './program.ts';

export interface Failure {
  /** The situation, in a sentence or two. */
  readonly situation: string;
  readonly mistake: Mistake;
  /**
   * The few events that led to the violation. The arrival time is null for a lost message, and Infinity for one in
   * flight.
   */
  readonly story: readonly Happening[];
  /** The whole run, if all its nodes were the learner's. */
  readonly replay?: Replay;
}

export interface Stage {
  readonly number: number;
  readonly title: string;
  /** The stage's page in docs/learn/course: `02-terms-and-votes.md`. */
  readonly page: string;
  /** Whether the stage is optional, and checked only on request. */
  readonly isExtra: boolean;
  /** Returns the first failure, or null if the program passes. */
  check(program: Program): Promise<Failure | null>;
}
