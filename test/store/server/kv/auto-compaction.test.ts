/** Compactions that the store makes by itself, on virtual time. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../../src/lab/testbed/virtual-clock.ts';
import {
  compactRegularly,
  type Retention,
} from '../../../../src/store/server/kv/auto-compaction.ts';

const minuteMs = 60_000;

/** Makes a revision each minute, and returns when each compaction came. */
async function run(retention: Retention, minutes: number, leadsFrom = 0): Promise<string[]> {
  const clock = new VirtualClock();
  const made: string[] = [];
  const minute = (): number => Math.floor(clock.now() / minuteMs);
  compactRegularly({
    retention,
    clock,
    revision: () => (minute() < leadsFrom ? null : minute()),
    compact: (revision) => made.push(`${revision} at ${minute()}`),
  });
  await clock.advance(minutes * minuteMs);
  return made;
}

test('the states of the last hour can be read', async () => {
  const made = await run({ mode: 'periodic', ms: 60 * minuteMs }, 80);
  assert.deepEqual(made, ['5 at 65', '10 at 70', '15 at 75', '20 at 80']);
  const late = await run({ mode: 'periodic', ms: 60 * minuteMs }, 80, 12);
  assert.deepEqual(late, ['15 at 75', '20 at 80'], 'a new leader does not know earlier times');
});

test('the last thousand revisions can be read', async () => {
  const made = await run({ mode: 'revision', revisions: 1000 }, 1011);
  assert.deepEqual(made, ['5 at 1005', '10 at 1010']);
});
