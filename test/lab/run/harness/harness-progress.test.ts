/** The progress line that the harness prints every second. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../../src/lab/model/time/virtual-clock.ts';
import { ActiveFaults } from '../../../../src/lab/run/harness/active-faults.ts';
import { showProgress } from '../../../../src/lab/run/harness/harness-progress.ts';

test('the progress line counts a cas mismatch as a negative reply, not as a failure', async () => {
  const clock = new VirtualClock();
  const counts = { invoked: 0, ok: 0, fail: 0, no: 0, info: 0 };
  const lines: string[] = [];
  const faults = new ActiveFaults(['n0']);
  const stop = showProgress({ clock, counts, faults, print: (line) => void lines.push(line) });
  Object.assign(counts, { invoked: 9, ok: 3, fail: 1, info: 1 });
  await clock.advance(1000);
  Object.assign(counts, { invoked: 19, ok: 5, fail: 8, no: 6 });
  await clock.advance(1000);
  stop();
  const normalized = lines.map((line) => line.trim().replace(/ +/g, ' '));
  assert.deepEqual(normalized, [
    '1 s 9 op/s ok 3 fail 1 info 1',
    '2 s 10 op/s ok 2 negative 6 fail 1 info 0',
  ]);
});
