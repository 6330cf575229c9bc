/** Waits for background work, such as the compactions that follow a load. */

import { setTimeout } from 'node:timers/promises';

const periodMs = 500;
const maxPeriods = 240;

/**
 * Resolves after the first idle period, with the CPU time before that period.
 *
 * @param idleCpuMs idle members use less CPU time than this in a period, for their heartbeats
 * @throws Error when the members stay busy
 */
export async function settle(
  members: { readonly cpuMs: number },
  wait: (ms: number) => Promise<void> = setTimeout,
  idleCpuMs: number = periodMs / 4,
): Promise<number> {
  for (let period = 0; period < maxPeriods; period++) {
    const { cpuMs } = members;
    await wait(periodMs);
    if (members.cpuMs - cpuMs < idleCpuMs) return cpuMs;
  }
  throw new Error(`the members are still busy ${(maxPeriods * periodMs) / 1000} s after the load`);
}
