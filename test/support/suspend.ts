/**
 * Simulates suspends of a Linux host, on any system. Importing this module replaces `process.platform`, the wall clock
 * and `os.uptime` for the whole process.
 */

import os from 'node:os';
import { setClock } from '../rigs/store-test/jumping-clock.ts';

let uptimeAheadMs = 0;
let dateAheadMs = 0;

Object.defineProperty(process, 'platform', { value: 'linux' });
os.uptime = () => (performance.now() + uptimeAheadMs) / 1000;

/** Moves only the time of day, as NTP does. */
export function stepClock(ms: number): void {
  dateAheadMs += ms;
  setClock(dateAheadMs);
}

/** Simulates a host suspend by advancing every clock except the monotonic one. */
export function suspend(ms: number): void {
  uptimeAheadMs += ms;
  stepClock(ms);
}
