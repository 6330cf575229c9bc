/**
 * Shifts a member's wall clock, as an operator or NTP would; loaded by preload.ts. Monotonic clocks are unaffected (see
 * clock_gettime(2)).
 */

/** The wall clock's offset from the real time, in milliseconds. */
let aheadMs = 0;

const realNow = Date.now;
const now = (): number => realNow() + aheadMs;

Date.now = now;
globalThis.Date = new Proxy(Date, {
  construct: (real, args, newTarget) =>
    Reflect.construct(real, args.length === 0 ? [now()] : args, newTarget),
});

export function setClock(offsetMs: number): void {
  aheadMs = offsetMs;
}
