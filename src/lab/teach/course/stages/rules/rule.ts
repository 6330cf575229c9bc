import type { Rule } from '../../../../check/wire/violation.ts';

/** A rule that the grader enforces in `stage` and all later stages. */
export interface StageRule extends Rule {
  readonly stage: number;
}
