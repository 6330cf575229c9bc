/** The extras blame the right rule for each classic mistake. */

import { test } from 'node:test';
import { mistakes } from './mistakes/index.ts';
import { assertBlamed } from './verdict.ts';

for (const mistake of mistakes.filter(({ stage }) => stage > 11)) {
  const { stage, rule, name } = mistake;
  test(`stage ${stage} blames ${rule} if ${name}`, () => assertBlamed(mistake));
}
