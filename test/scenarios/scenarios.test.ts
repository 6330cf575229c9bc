/**
 * Runs every scenario, and compares its trace with the one in its file.
 *
 * `UPDATE=1` writes the traces again instead. A failed expectation is an error in both cases.
 */

import { writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { runScenario } from '../../src/lab/simulate/scenario/run.ts';
import type { Scenario } from '../../src/lab/simulate/scenario/script.ts';
import { ScriptError } from '../../src/lab/simulate/scenario/script-error.ts';
import { readScenario, scenarioFile, scenarioPaths } from './collection.ts';
import { diffLines } from './diff.ts';
import { isDefined } from './index/definitions.ts';

const isUpdate = process.env['UPDATE'] === '1';

/** About two screens. The diffs of longer files are too hard to review. */
const lineCountMax = 150;

/** Fails without a stack trace, because the error is in the script. */
function failWith(message: string): never {
  const error = new Error(message);
  error.stack = message;
  throw error;
}

function check(scenario: Scenario): string[] {
  const { path, code, rule } = scenario;
  const problems = code
    .filter((reference) => !isDefined(reference))
    .map(({ file, name }) => `${path}: ${file} does not define ${name}`);
  const other = rules.get(rule);
  if (other !== undefined) problems.push(`${path} shows the same rule as ${other}`);
  rules.set(rule, path);

  const { text, failures, expectations } = runScenario(scenario);
  problems.push(...failures);
  if (expectations === 0) problems.push(`${path}: a scenario needs at least one "expect"`);
  const lineCount = text.split('\n').length;
  if (lineCount > lineCountMax) {
    problems.push(
      `${path}: ${lineCount} lines exceed the limit of ${lineCountMax}. Hide the ` +
        'unrelated details with quiet, hide, elect or settle NODE...',
    );
  }
  if (text === scenario.text) return problems;
  if (isUpdate) {
    writeFileSync(scenarioFile(path), text);
    return problems;
  }
  return [
    ...problems,
    `${path}: the trace has changed (-: in the file, +: now). If that is intended, run make scenarios.`,
    diffLines(scenario.text, text),
  ];
}

/** The scenario that states each rule, to detect duplicates. */
const rules = new Map<string, string>();

for (const path of scenarioPaths()) {
  test(path.replace(/\.txt$/, ''), () => {
    let problems: string[];
    try {
      problems = check(readScenario(path));
    } catch (error) {
      problems = [error instanceof ScriptError ? error.message : `${path}: ${String(error)}`];
    }
    if (problems.length > 0) failWith(problems.join('\n'));
  });
}
