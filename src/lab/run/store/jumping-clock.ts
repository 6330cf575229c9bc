/**
 * Part of preload.ts: sets the time of day, as an operator or NTP does. Monotonic clocks go on as before.
 * (clock_gettime(2))
 */

/** How far the time of day is ahead of the true one, in milliseconds. */
let aheadMs = 0;

const trueMs = Date.now;
const now = (): number => trueMs() + aheadMs;

Date.now = now;
globalThis.Date = new Proxy(Date, {
  construct: (real, given, wanted) =>
    Reflect.construct(real, given.length === 0 ? [now()] : given, wanted),
});

export function setClock(wantedAheadMs: number): void {
  aheadMs = wantedAheadMs;
}
