import type { Replacement } from '../short-raft.ts';

/** A common Raft bug, expressed as a small source patch to the reference solution, course/raft.ts. */
export interface ClassicMistake {
  readonly name: string;
  /** A plain-text quote that identifies the course requirement that this mistake violates. */
  readonly breaks: string;
  /** The first course stage that must detect this mistake. */
  readonly stage: number;
  /** The name of the rule that the grader must report as violated. */
  readonly rule: string;
  readonly replacements: readonly Replacement[];
}
