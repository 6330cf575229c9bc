import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { realClock } from '../../src/replica/index.ts';

test('realClock.every does not fire immediately for an interval beyond the Node.js timer limit', async () => {
  let calls = 0;
  const cancel = realClock.every(2 ** 32, () => calls++);
  // If the long interval overflowed, Node.js would fire it after 1 ms, before this wait ends.
  await setTimeout(5);
  cancel();
  assert.equal(calls, 0);
});

test('realClock clamps a negative delay to 0, to avoid a Node.js warning', (context) => {
  const { mock } = context.mock.method(globalThis, 'setTimeout');
  realClock.after(-0.4, () => {})();
  assert.equal(mock.calls[0]?.arguments[1], 0);
});
