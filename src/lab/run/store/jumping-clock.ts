/**
 * Shifts a member's wall clock, as an operator or NTP would; loaded by preload.ts. Monotonic clocks are unaffected (see
 * clock_gettime(2)).
 */

/** The wall clock's offset from the real time, in milliseconds. */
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
