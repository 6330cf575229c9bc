/** The warning about a valid run that has served few requests. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { describeUnavailability } from '../../../src/lab/cli/test-summary.ts';
import type { HarnessResult } from '../../../src/lab/run/harness/harness-options.ts';

const describe = (attainable: number, attainedShare: number, elections: string | null): string[] =>
  describeUnavailability({
    bound: { attainable, attainedShare },
    statistics: { longestWithoutOkMs: 22_040 },
    elections,
  } as HarnessResult);

test('a run that has served less than half of the servable requests gets a warning, with its elections', () => {
  assert.deepEqual(describe(100, 0.14, 'No leader was elected, in 9 elections.'), [
    'WARNING: only 14.0 % of the servable requests were served, and the longest gap was 22.0 s. No leader was elected, in 9 elections.',
  ]);
});

test('a run that has served half, or could serve nothing, gets no warning', () => {
  assert.deepEqual([...describe(100, 0.5, null), ...describe(0, 0, null)], []);
});
