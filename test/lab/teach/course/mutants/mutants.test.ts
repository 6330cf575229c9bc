/** Tests mutant generation, and that the lists of harmless mutants match the solutions. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { integrationTest } from '../../../../support/tiers.ts';
import { readHarmlessMutants, unknownOrDuplicate } from './harmless.ts';
import { python } from './python.ts';
import { type Solution, sourceOf } from './solution.ts';
import { typescript } from './typescript.ts';

/** Returns the change that each mutant of `source` makes, such as `< → <=`. */
function changes(solution: Solution, source: string): string[] {
  return solution.mutants(source).map(({ name }) => name.replace(/.*«|».*/g, ''));
}

function assertListMatchesMutants(solution: Solution): void {
  assert.deepEqual(
    unknownOrDuplicate(readHarmlessMutants(solution), solution.mutants(sourceOf(solution))),
    [],
  );
}

test('the TypeScript mutator changes conditions, operands, operators, constants and statements', () => {
  const source = "function f(a: 'x') {\n  if (a < 2 && b === 'x') return Math.min(-a, true);\n}\n";
  assert.deepEqual(changes(typescript, source), [
    "a < 2 && b === 'x' → true",
    "a < 2 && b === 'x' → false",
    "a < 2 && b === 'x' → (!(a < 2 && b === 'x'))",
    'a < 2 → true',
    '< → <=',
    '< → !==',
    '2 → 3',
    '2 → 1',
    '2 → 0',
    '&& → ||',
    "b === 'x' → true",
    '=== → !==',
    `'x' → "other"`,
    'return Math.min(-a, true); → ;',
    'min → max',
    '- → +',
    'true → false',
  ]);
});

integrationTest(
  'the Python mutator changes conditions, operators, constants and statements, but not docstrings',
  () => {
    const source =
      'import a\ndef f():\n    """§"""\n    while (a) >= 1 or b == "x":\n        a += max(-a, True)\n';
    assert.deepEqual(changes(python, source), [
      '(a) >= 1 or b == "x" → True',
      '(a) >= 1 or b == "x" → False',
      '(a) >= 1 or b == "x" → (not ((a) >= 1 or b == "x"))',
      '(a) >= 1 → False',
      '>= → >',
      '>= → ==',
      '1 → 2',
      '1 → 0',
      'or → and',
      'b == "x" → False',
      '== → !=',
      '"x" → "other"',
      'a += max(-a, True) → pass',
      '+= → -=',
      '+= → =',
      'max → min',
      '- → +',
      'True → False',
    ]);
  },
);

test('mutant names omit line numbers and comments, and use a counter to distinguish identical lines', () => {
  for (const [above, beside] of [
    ['', ''],
    ['\n// Twice.\n', ' // once'],
  ]) {
    const source = `${above}function f() {\n  g(true);${beside}\n  g(true);\n}\n`;
    const names = typescript.mutants(source).map(({ name }) => name);
    assert.deepEqual(names, [
      'f: «g(true); → ;»',
      'f: g(«true → false»);',
      'f: «g(true); → ;» (2)',
      'f: g(«true → false»); (2)',
    ]);
  }
});

test('each raft.ts mutant listed as harmless exists, and is listed once', () =>
  assertListMatchesMutants(typescript));

integrationTest('each raft.py mutant listed as harmless exists, and is listed once', () =>
  assertListMatchesMutants(python),
);
