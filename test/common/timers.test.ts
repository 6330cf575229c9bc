import assert from 'node:assert/strict';
import { test } from 'node:test';
import { after } from '../../src/common/timers.ts';

test('a delay above the maximum timer delay does not fire immediately', (context) => {
  const { mock } = context.mock.method(globalThis, 'setTimeout');
  for (const ms of [2 ** 31, 1e12, Number.POSITIVE_INFINITY]) after(ms, () => {})();
  const times = mock.calls.map(({ arguments: [, ms] }) => ms);
  assert.deepEqual(times, Array(3).fill(2 ** 31 - 1));
});

test('a negative timer delay is clamped to 0 to avoid a Node.js warning', (context) => {
  const { mock } = context.mock.method(globalThis, 'setTimeout');
  after(-0.4, () => {})();
  assert.equal(mock.calls[0]?.arguments[1], 0);
});
