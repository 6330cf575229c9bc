/**
 * Measures how busy this machine's CPUs are. Under Maelstrom all nodes, the network and the
 * clients share them, so fewer messages leave more time for requests.
 *
 * Round-trip times are less useful for this. They include deliberate delays of other nodes, and
 * timers are late on an idle machine too, because its CPUs must wake up.
 */

import { cpus } from 'node:os';
import { type Clock, realClock } from '../replica/index.ts';

/** The sampling interval, in milliseconds. */
const periodMs = 500;

/** Returns a function that reads the CPU load. A custom clock implies a simulation, where the load is always 0. */
export function cpuLoadFor(clock: Clock): () => number {
  return clock === realClock ? measureCpuLoad(clock) : () => 0;
}

/** Returns a function that gives the load of the last half second, from 0 to 1. */
export function measureCpuLoad(
  clock: Pick<Clock, 'now'>,
  readTimes: () => CpuTimes = cpuTimes,
): () => number {
  let measuredAtMs = clock.now();
  let before = readTimes();
  let load = 0;
  return () => {
    const nowMs = clock.now();
    if (nowMs - measuredAtMs < periodMs) return load;
    const times = readTimes();
    const passed = times.total - before.total;
    // If the times cannot be read, they do not change.
    load = passed > 0 ? 1 - (times.idle - before.idle) / passed : 0;
    measuredAtMs = nowMs;
    before = times;
    return load;
  };
}

interface CpuTimes {
  readonly idle: number;
  readonly total: number;
}

/** The times of all CPUs since the machine was started, in milliseconds. */
function cpuTimes(): CpuTimes {
  let idle = 0;
  let total = 0;
  for (const { times } of cpus()) {
    idle += times.idle;
    total += times.user + times.nice + times.sys + times.irq + times.idle;
  }
  return { idle, total };
}
