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
const [soon, later, last] = flightsOf(
  '|--read 1--|',
  ' |--read 1-------|',
  '  |--read 1-----------|',
);
const flights = [last, soon, later];

test('selectMostPromising first drops the search state that has not linearized the next operation to complete', () => {
  const owesSoon = having({ done: later.bit | last.bit });
  const owesLater = having({ done: soon.bit | last.bit });
  const owesLast = having({ done: soon.bit | later.bit });
  assert.deepEqual(selectMostPromising([owesSoon, owesLast, owesLater], 2, flights), [
    owesLast,
    owesLater,
  ]);
});

test('selectMostPromising gives top priority to search states that have used fewer indeterminate operations', () => {
  const cheap = having({ done: 0n, cost: 1 });
  const dear = having({ done: soon.bit | later.bit | last.bit, cost: 2 });
  assert.deepEqual(selectMostPromising([dear, cheap], 1, flights), [cheap]);
});

test('selectMostPromising keeps the best search state for each register value', () => {
  const best = having({ done: soon.bit | later.bit });
  const good = having({ done: soon.bit });
  const other = having({ done: 0n, state: 2 });
  const worse = having({ done: 0n, state: 2, cost: 1 });
  assert.deepEqual(selectMostPromising([best, good, worse, other], 2, flights), [best, other]);
});

test('selectMostPromising returns all search states unchanged if they fit within the beam width', () => {
  const all = [having({ cost: 2 }), having({ cost: 1 })];
  assert.equal(selectMostPromising(all, 2, flights), all);
});

function having(more: Partial<Configuration>): Configuration {
  return { ...initialConfiguration, ...more };
}

function flightsOf(
  ...drawing: readonly [string, string, string]
): [InFlightStep, InFlightStep, InFlightStep] {
  const { steps } = registerOf(timeline(...drawing).keys[0]?.operations ?? [], {});
  const [a, b, c] = steps.map((step, at) => ({ step, bit: 1n << BigInt(at) }));
  assert.ok(a !== undefined && b !== undefined && c !== undefined);
  return [a, b, c];
}
