/** Tests that every grader rule is named on its stage's course page, and links to an existing documentation section. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { rules as clusterRules } from '../../../../src/lab/check/wire/rules.ts';
import * as wireRules from '../../../../src/lab/check/wire/wire-rules.ts';
import * as stageRules from '../../../../src/lab/teach/course/stages/rules/index.ts';
import { stages } from '../../../../src/lab/teach/course/stages.ts';
import { anchorOf, sectionsOf } from '../../../docs/guide/markdown.ts';
import { repositoryFile } from '../../../support/process.ts';

const rules = [
  ...Object.values(stageRules),
  ...Object.values(clusterRules).map((rule) => ({ ...rule, stage: 12 })),
];

const read = (path: string): string => readFileSync(repositoryFile(`docs/learn/${path}`), 'utf8');

for (const { number, page } of stages) {
  test(`course page ${page} mentions its stage's grader rules, and no rules of later stages`, () => {
    const text = read(`course/${page}`);
    const missing = rules.filter(
      ({ name, stage }) => stage === number && !text.includes(`\`${name}\``),
    );
    assert.deepEqual(
      missing.map(({ name }) => name),
      [],
    );
    const unknown = [...text.matchAll(/`([a-z]+(?:-[a-z]+)+)`/g)]
      .map(([, name]) => name)
      .filter((name) => !rules.some((rule) => rule.name === name && rule.stage <= number));
    assert.deepEqual(unknown, []);
  });
}

test('every course rule links to an existing documentation section', () => {
  const broken = [...rules, ...Object.values(wireRules)].filter(({ guide }) => {
    const [path = '', anchor] = guide.split('#');
    return !sectionsOf(read(path)).some(({ title }) => anchorOf(title) === anchor);
  });
  assert.deepEqual(
    broken.map(({ guide }) => guide),
    [],
  );
});
