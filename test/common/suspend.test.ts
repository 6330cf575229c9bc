import assert from 'node:assert/strict';
import os from 'node:os';
import { test } from 'node:test';
import { suspendedMs } from '../../src/common/suspend.ts';
import { stepClock, suspend } from '../support/suspend.ts';

test('on Linux, a suspend counts as suspended time, but a wall-clock jump does not', () => {
  const beforeMs = suspendedMs();
  stepClock(3_600_000);
  suspendedMs();
  suspend(60_000);
  assert.equal(Math.round((suspendedMs() - beforeMs) / 60_000), 1);
});

test('on macOS, a wall-clock correction does not turn the rounding of the uptime into suspended time', (t) => {
  const beforeMs = suspendedMs();
  Object.defineProperty(process, 'platform', { value: 'darwin' });
  t.after(() => Object.defineProperty(process, 'platform', { value: 'linux' }));
  // The uptime has whole seconds, so its lead over the monotonic clock varies by up to one.
  const { uptime } = os;
  t.mock.method(os, 'uptime', () => uptime() + 0.9);
  stepClock(20);
  assert.equal(suspendedMs(), beforeMs);
});
