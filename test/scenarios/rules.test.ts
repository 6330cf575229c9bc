/**
 * The index of the rules is complete and correct. `UPDATE=1`, or `make rules`, writes test/scenarios/rules.md.
 */

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { repositoryFile } from '../support/process.ts';
import { readScenarios } from './collection.ts';
import { isDefined } from './index/definitions.ts';
import { brokenLinks, readRules, renderRules, scenariosOf } from './index/rules.ts';

const groups = readRules();
const rules = groups.flatMap((group) => group.rules);
const scenarios = readScenarios();
const page = repositoryFile('test/scenarios/rules.md');

test('test/scenarios/rules.md is up to date with rules.txt and the scenarios', () => {
  const text = renderRules(groups, scenarios);
  if (process.env['UPDATE'] === '1') writeFileSync(page, text);
  assert.equal(
    readFileSync(page, 'utf8'),
    text,
    'test/scenarios/rules.md is out of date: run make rules',
  );
});

test('rules.txt lists each rule once per group', () => {
  for (const group of groups) {
    const sentences = group.rules.map(({ rule }) => rule);
    assert.deepEqual(sentences, [...new Set(sentences)], group.title);
  }
});

test('each rule in rules.txt refers to functions that exist', () => {
  for (const { rule, code } of rules) {
    assert.notEqual(code.length, 0, `no function implements this rule: ${rule}`);
    const missing = code.filter((reference) => !isDefined(reference));
    assert.deepEqual(missing, [], `undefined functions are listed for this rule: ${rule}`);
  }
});

test('each scenario that rules.txt refers to exists', () => {
  for (const rule of rules) assert.deepEqual(brokenLinks(rule), [], rule.rule);
});

test('each rule in rules.txt has a scenario', () => {
  const uncovered = rules.filter((rule) => scenariosOf(rule, scenarios).length === 0);
  assert.deepEqual(
    uncovered.map(({ rule }) => rule),
    [],
    'no scenario shows these rules',
  );
});
