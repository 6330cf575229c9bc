/** This test needs a process of its own, because it compares a first run with one that follows others. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { simulateLibrary } from './run.ts';

test('the library simulation produces the same run for the same seed, whatever ran before it', async () => {
  const plan = { format: 'v8', steps: ['restart'] } as const;
  const first = await simulateLibrary(9, plan);
  await simulateLibrary(1, { format: 'v8', steps: ['nondeterminism'] });
  assert.deepEqual(await simulateLibrary(9, plan), first);
});
