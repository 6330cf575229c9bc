/**
 * Loaded into a member's process before its program. It sets the time of day when the test says so, as an
 * operator or NTP does. Monotonic clocks go on as before. (clock_gettime(2))
 */

import process from 'node:process';

/** How far the time of day is ahead of the true one, in milliseconds. */
let aheadMs = 0;

const trueMs = Date.now;
const now = (): number => trueMs() + aheadMs;

Date.now = now;
globalThis.Date = new Proxy(Date, {
  construct: (real, given, wanted) =>
    Reflect.construct(real, given.length === 0 ? [now()] : given, wanted),
});

process.on('message', (message) => {
  if (typeof message === 'number') aheadMs = message;
});
