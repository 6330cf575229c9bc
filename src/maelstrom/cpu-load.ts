/**
 * Measures the host's CPU load, which determines how much a node batches its messages. Under Maelstrom, all nodes,
 * clients and the simulated network share the CPUs, so sending fewer messages leaves more CPU time for requests.
 *
 * Round-trip times would be a worse load signal. They include the peers' deliberate batching delays, and timers also
 * fire late on an idle host, because its CPUs must wake up first.
 */

import { cpus } from 'node:os';
import { type Clock, realClock } from '../replica/index.ts';

/** The sampling interval, in milliseconds. */
const periodMs = 500;

/** Returns a function that reads the CPU load. A custom clock implies a simulation, where the load is always 0. */
export function cpuLoadFor(clock: Clock): () => number {
  return clock === realClock ? measureCpuLoad(clock) : () => 0;
}

/** Returns a function that reports the CPU utilization over the last half second, from 0 to 1. */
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
    const elapsed = times.total - before.total;
    // On a system that does not report CPU times, the totals never change. Report a load of 0 in that case.
    load = elapsed > 0 ? 1 - (times.idle - before.idle) / elapsed : 0;
    measuredAtMs = nowMs;
    before = times;
    return load;
  };
}

interface CpuTimes {
  readonly idle: number;
  readonly total: number;
}

/** The idle and total CPU time since boot, summed over all CPUs, in milliseconds. */
function cpuTimes(): CpuTimes {
  let idle = 0;
  let total = 0;
  for (const { times } of cpus()) {
    idle += times.idle;
    total += times.user + times.nice + times.sys + times.irq + times.idle;
  }
  return { idle, total };
}
