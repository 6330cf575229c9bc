import type { Rule } from '../../../../check/wire/mistake.ts';

/** A rule that the grader enforces in `stage` and all later stages. */
export interface StageRule extends Rule {
  readonly stage: number;
}
