/** The types of a course stage and its failure report. */

import type { RuleViolation, TraceEvent } from '../../check/wire/violation.ts';
import type { Replay } from '../../show/pages/replay.ts';
import type { Program } from './program.ts';

export interface Failure {
  /** A short description of the test scenario in which the program failed. */
  readonly situation: string;
  readonly violation: RuleViolation;
  /**
   * The few events that led to the violation. The arrival time is null for a lost message, and Infinity for one in
   * flight.
   */
  readonly trace: readonly TraceEvent[];
  /** A recording of the whole run. Present only for cluster tests, in which every node runs the student's program. */
  readonly replay?: Replay;
}

export interface Stage {
  readonly number: number;
  readonly title: string;
  /** The stage's page in docs/learn/course: `02-terms-and-votes.md`. */
  readonly page: string;
  /** Whether the stage is optional, and checked only on request. */
  readonly isOptional: boolean;
  /** Returns the first failure, or null if the program passes. */
  check(program: Program): Promise<Failure | null>;
}
