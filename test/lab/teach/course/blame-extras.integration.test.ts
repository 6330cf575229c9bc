/** The optional stages report the expected rule for each seeded mistake. */

import { test } from 'node:test';
import { mistakes } from './mistakes/index.ts';
import { assertReportsRule } from './verdict.ts';

for (const mistake of mistakes.filter(({ stage }) => stage > 11)) {
  const { stage, rule, name } = mistake;
  test(`course stage ${stage} reports ${rule} if ${name}`, () => assertReportsRule(mistake));
}
