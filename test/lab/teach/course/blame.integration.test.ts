/** Stages 1 to 11 blame the right rule for each classic mistake. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as rules from '../../../../src/lab/teach/course/stages/rules/index.ts';
import { mistakes } from './mistakes/index.ts';
import { assertBlamed } from './verdict.ts';

for (const mistake of mistakes.filter(({ stage }) => stage <= 11)) {
  const { stage, rule, name } = mistake;
  test(`stage ${stage} blames ${rule} if ${name}`, () => assertBlamed(mistake));
}

test('each rule of the scenes has a mistake that breaks it in the stage that teaches it', () => {
  const unbroken = Object.values(rules).filter(
    ({ name, stage }) => !mistakes.some((it) => it.rule === name && it.stage === stage),
  );
  assert.deepEqual(
    unbroken.map(({ name }) => name),
    [],
  );
});
