/** Simulates host suspends. Importing this module replaces the wall clock and `os.uptime` for the whole process. */

import os from 'node:os';
import { setClock } from '../../src/lab/run/store/jumping-clock.ts';

const realUptime = os.uptime;
let uptimeAheadMs = 0;
let dateAheadMs = 0;

os.uptime = () => realUptime() + uptimeAheadMs / 1000;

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
