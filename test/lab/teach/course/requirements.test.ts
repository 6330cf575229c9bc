/**
 * Tests that the grader covers every requirement of the course. Each requirement under "What to build" must be quoted
 * by a seeded mistake that violates it. blame*.integration.test.ts verify that the grader detects those mistakes.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rules as clusterRules } from '../../../../src/lab/check/wire/rules.ts';
import { stages } from '../../../../src/lab/teach/course/stages.ts';
import { clusterMistakes } from './cluster-mistakes.ts';
import { mistakes } from './mistakes/index.ts';
import { nonRequirements } from './non-requirements.ts';
import { sentencesOf } from './page-sentences.ts';

// Skip stage 0, which covers only the wire format, and stage 12, which adds no requirements.
const pages = stages.filter(({ number }) => number !== 0 && number !== 12).map(({ page }) => page);
const sentences = pages.flatMap(sentencesOf);

const isQuoted = (sentence: string): boolean =>
  mistakes.some(({ breaks }) => sentence.includes(breaks));

for (const page of pages) {
  test(`every requirement in ${page} is covered by a seeded mistake`, () => {
    const unchecked = sentencesOf(page).filter(
      (it) => !isQuoted(it) && !nonRequirements.includes(it),
    );
    assert.deepEqual(unchecked, []);
  });
}

test('every seeded mistake quotes exactly one sentence of the course pages', () => {
  const misquoting = mistakes.filter(
    ({ breaks }) => sentences.filter((it) => it.includes(breaks)).length !== 1,
  );
  assert.deepEqual(
    misquoting.map(({ name, breaks }) => `${name}: ${breaks}`),
    [],
  );
});

test('each sentence in nonRequirements appears on a course page, and is not quoted by any seeded mistake', () => {
  assert.deepEqual(
    nonRequirements.filter((it) => !sentences.includes(it) || isQuoted(it)),
    [],
  );
});

test('every cluster rule of stage 12 is covered by a seeded mistake', () => {
  const uncovered = Object.values(clusterRules)
    .map(({ name }) => name)
    .filter((name) => !clusterMistakes.some(([rule]) => rule === name));
  assert.deepEqual(uncovered, []);
});
