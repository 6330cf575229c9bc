/** The options and the result of a simulated run. */

import type { Plan } from './plan.ts';
import type { OnEvent } from './trace.ts';
import type { Net, Violation } from './violation.ts';

/** What to report and to check during a run. */
export interface SimulationOptions {
  /** Called for every event of the run. Without it, no events are created. */
  readonly onEvent?: OnEvent | undefined;
  /** Whether each transition is checked against the specification. Default: true. */
  readonly hasSpecification?: boolean;
  /** Only violations found by these checks end the run. Default: all. */
  readonly nets?: readonly Net[];
}

/** How a run ended. */
export interface SimulationResult {
  /** The plan of the run. */
  readonly plan: Plan;
  /** `unknown` if no rule was violated, but the linearizability check reached its limits. */
  readonly verdict: 'valid' | 'invalid' | 'unknown';
  /** The first violation; null when there was none. */
  readonly violation: Violation | null;
  /** A hash of the run's events. It is the same for every run of the same plan. */
  readonly traceHash: string;
  /** The duration in virtual time. */
  readonly simulatedMs: number;
  readonly counts: SimulationCounts;
}

/**
 * Counters of a run: core inputs, messages (including client messages), elections won, crashes, committed entries, and
 * client operations by outcome.
 */
export interface SimulationCounts {
  readonly steps: number;
  readonly messages: number;
  readonly elections: number;
  readonly crashes: number;
  readonly committed: number;
  readonly ok: number;
  readonly fail: number;
  readonly info: number;
}
