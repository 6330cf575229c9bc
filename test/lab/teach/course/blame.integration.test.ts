/** Stages 1 to 11 report the expected rule for each seeded mistake. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as rules from '../../../../src/lab/teach/course/stages/rules/index.ts';
import { mistakes } from './mistakes/index.ts';
import { assertReportsRule } from './verdict.ts';

for (const mistake of mistakes.filter(({ stage }) => stage <= 11)) {
  const { stage, rule, name } = mistake;
  test(`course stage ${stage} reports ${rule} if ${name}`, () => assertReportsRule(mistake));
}

test('every course rule for a single node is violated by a seeded mistake in the stage that introduces the rule', () => {
  const uncovered = Object.values(rules).filter(
    ({ name, stage }) => !mistakes.some((it) => it.rule === name && it.stage === stage),
  );
  assert.deepEqual(
    uncovered.map(({ name }) => name),
    [],
  );
});
