/** Tests for `realClock`. */

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { realClock } from '../../src/replica/index.ts';

/** Returns the times of `count` calls by `realClock.every`, with timers that fire late and callbacks that take time. */
function callTimesMs(
  { mock }: TestContext,
  count: number,
  ms: number,
  { lateMs, busyMs }: { readonly lateMs: number; readonly busyMs: (call: number) => number },
): number[] {
  let nowMs = 0;
  const timers: { readonly dueMs: number; readonly action: () => void }[] = [];
  mock.method(performance, 'now', () => nowMs);
  mock.method(globalThis, 'setTimeout', (action: () => void, delayMs: number) =>
    timers.push({ dueMs: nowMs + Math.max(1, delayMs), action }),
  );
  const timesMs: number[] = [];
  realClock.every(ms, () => {
    timesMs.push(nowMs);
    nowMs += busyMs(timesMs.length);
  });
  while (timesMs.length < count) {
    const next = timers.shift();
    assert.ok(next !== undefined, 'each call schedules the next timer');
    nowMs = Math.max(nowMs, next.dueMs) + lateMs;
    next.action();
  }
  return timesMs;
}

test('realClock does not fire immediately for a delay beyond the setTimeout limit', (context) => {
  const { mock } = context.mock.method(globalThis, 'setTimeout');
  realClock.after(Number.POSITIVE_INFINITY, () => {})();
  assert.equal(mock.calls[0]?.arguments[1], 2 ** 31 - 1);
});

test('a late call of realClock.every does not delay the following calls', (context) => {
  const timesMs = callTimesMs(context, 20, 10, { lateMs: 0.5, busyMs: () => 4 });
  assert.equal(timesMs.at(-1), 200.5);
});

test('realClock.every skips missed intervals', (context) => {
  const busyMs = (call: number): number => (call === 2 ? 65 : 0);
  const timesMs = callTimesMs(context, 4, 10, { lateMs: 0, busyMs });
  assert.deepEqual(timesMs, [10, 20, 85, 95]);
});

test('a realClock.every callback that cancels its own timer is not called again', async () => {
  let count = 0;
  const cancel = realClock.every(1, () => {
    count++;
    cancel();
  });
  await new Promise<void>((resolve) => realClock.after(20, resolve));
  assert.equal(count, 1);
});
