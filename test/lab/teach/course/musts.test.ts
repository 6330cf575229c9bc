/**
 * Every demand of a page has a check. Each sentence under "What to build" is quoted by a mistake that
 * breaks it, and blame*.integration.test.ts show that the grader finds that mistake.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rules as clusterRules } from '../../../../src/lab/check/wire/rules.ts';
import { stages } from '../../../../src/lab/teach/course/stages.ts';
import { wrongInCluster } from './cluster-mistakes.ts';
import { mistakes } from './mistakes/index.ts';
import { remarks } from './musts-remarks.ts';
import { sentencesOf } from './musts-sentences.ts';

// Stage 0 is the wire, and stage 12 has nothing new to build.
const pages = stages.filter(({ number }) => number !== 0 && number !== 12).map(({ page }) => page);
const sentences = pages.flatMap(sentencesOf);

const isQuoted = (sentence: string): boolean =>
  mistakes.some(({ breaks }) => sentence.includes(breaks));

for (const page of pages) {
  test(`each sentence of ${page} has a mistake that breaks it, or is a remark`, () => {
    const unchecked = sentencesOf(page).filter((it) => !isQuoted(it) && !remarks.includes(it));
    assert.deepEqual(unchecked, []);
  });
}

test('each mistake quotes exactly one sentence', () => {
  const astray = mistakes.filter(
    ({ breaks }) => sentences.filter((it) => it.includes(breaks)).length !== 1,
  );
  assert.deepEqual(
    astray.map(({ name, breaks }) => `${name}: ${breaks}`),
    [],
  );
});

test('each remark is on a page, and no mistake quotes it', () => {
  assert.deepEqual(
    remarks.filter((it) => !sentences.includes(it) || isQuoted(it)),
    [],
  );
});

test('each rule of page 12 has a program that breaks it in the cluster', () => {
  const unbroken = Object.values(clusterRules)
    .map(({ name }) => name)
    .filter((name) => !wrongInCluster.some(([rule]) => rule === name));
  assert.deepEqual(unbroken, []);
});
