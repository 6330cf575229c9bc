import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { realClock } from '../../src/replica/index.ts';

test('an interval that is too long for a timer of Node.js does not fire at once', async () => {
  let calls = 0;
  const cancel = realClock.every(2 ** 32, () => calls++);
  // An overflowing timer would be due after 1 ms, and so before this one.
  await setTimeout(5);
  cancel();
  assert.equal(calls, 0);
});

test('a time that is over becomes 0, because Node.js prints a warning for a negative one', (context) => {
  const { mock } = context.mock.method(globalThis, 'setTimeout');
  realClock.after(-0.4, () => {})();
  assert.equal(mock.calls[0]?.arguments[1], 0);
});
