import assert from 'node:assert/strict';
import { test } from 'node:test';
import { realLoop } from '../../../src/replica/event-loop.ts';
import { type Steps, stepByStep } from '../../../src/store/mvcc/steps.ts';
import { sharedPauses } from '../../../src/store/server/pauses.ts';

test('many short jobs share one time slice per event loop iteration', async () => {
  let nowMs = 0;
  const loop = { ...realLoop, now: () => nowMs };
  function* job(): Steps<void> {
    for (let step = 0; step < 4; step++) {
      yield;
      nowMs++;
    }
  }
  let isOver = false;
  const jobs = Array.from({ length: 100 }, () => stepByStep(job(), sharedPauses(loop)));
  void Promise.all(jobs).then(() => (isOver = true));
  let maxSliceMs = 0;
  for (let lastMs = 0; !isOver;) {
    maxSliceMs = Math.max(maxSliceMs, nowMs - lastMs);
    lastMs = nowMs;
    await new Promise(setImmediate);
  }
  assert.deepEqual([nowMs, maxSliceMs <= 10], [400, true]);
});
