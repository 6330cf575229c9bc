import type { Rule } from '../../../../check/wire/mistake.ts';

/** A rule that the grader watches from the stage on that teaches it. */
export interface StageRule extends Rule {
  readonly stage: number;
}
