import type { Replacement } from '../short-raft.ts';

/** A mistake that people make, as a small change of the short Raft. */
export interface ClassicMistake {
  readonly name: string;
  /** Words from the one sentence of a page that the mistake violates, without their Markdown. */
  readonly breaks: string;
  /** The first stage that it fails. */
  readonly stage: number;
  /** The name of the rule that this stage must blame. */
  readonly rule: string;
  readonly replacements: readonly Replacement[];
}
