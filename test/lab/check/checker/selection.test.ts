import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type Configuration,
  initialConfiguration,
} from '../../../../src/lab/check/checker/configuration.ts';
import { registerOf } from '../../../../src/lab/check/checker/register.ts';
import type { InFlightStep } from '../../../../src/lab/check/checker/segments.ts';
import { selectMostPromising } from '../../../../src/lab/check/checker/selection.ts';
import { timeline } from './timeline.ts';

/** Three concurrent reads, in completion order. */
const [soon, later, last] = inFlightStepsOf(
  '|--read 1--|',
  ' |--read 1-------|',
  '  |--read 1-----------|',
);
const inFlightSteps = [last, soon, later];

test('selectMostPromising first drops the search state that has not yet linearized the earliest-completing operation', () => {
  const missingSoon = configurationWith({ done: later.bit | last.bit });
  const missingLater = configurationWith({ done: soon.bit | last.bit });
  const missingLast = configurationWith({ done: soon.bit | later.bit });
  assert.deepEqual(
    selectMostPromising([missingSoon, missingLast, missingLater], 2, inFlightSteps),
    [missingLast, missingLater],
  );
});

test('selectMostPromising gives top priority to search states that have used fewer indeterminate operations', () => {
  const cheap = configurationWith({ done: 0n, cost: 1 });
  const expensive = configurationWith({ done: soon.bit | later.bit | last.bit, cost: 2 });
  assert.deepEqual(selectMostPromising([expensive, cheap], 1, inFlightSteps), [cheap]);
});

test('selectMostPromising keeps the best search state for each register value', () => {
  const best = configurationWith({ done: soon.bit | later.bit });
  const good = configurationWith({ done: soon.bit });
  const other = configurationWith({ done: 0n, state: 2 });
  const worse = configurationWith({ done: 0n, state: 2, cost: 1 });
  assert.deepEqual(selectMostPromising([best, good, worse, other], 2, inFlightSteps), [
    best,
    other,
  ]);
});

test('selectMostPromising returns all search states unchanged if they fit within the beam width', () => {
  const all = [configurationWith({ cost: 2 }), configurationWith({ cost: 1 })];
  assert.equal(selectMostPromising(all, 2, inFlightSteps), all);
});

function configurationWith(more: Partial<Configuration>): Configuration {
  return { ...initialConfiguration, ...more };
}

function inFlightStepsOf(
  ...diagram: readonly [string, string, string]
): [InFlightStep, InFlightStep, InFlightStep] {
  const { steps } = registerOf(timeline(...diagram).keys[0]?.operations ?? [], {});
  const [a, b, c] = steps.map((step, at) => ({ step, bit: 1n << BigInt(at) }));
  assert.ok(a !== undefined && b !== undefined && c !== undefined);
  return [a, b, c];
}
