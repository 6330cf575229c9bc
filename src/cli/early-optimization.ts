/** Shortens the JIT warm-up of a Maelstrom node. */

import { setFlagsFromString } from 'node:v8';

/**
 * All nodes of a Maelstrom test share one host, and each compiles the same code. In a larger cluster, that takes more
 * CPU time than it saves.
 */
const maxEarlyClusterSize = 7;

export function optimizeEarlyIfSmall(clusterSize: number): void {
  if (clusterSize > maxEarlyClusterSize) return;
  // The mid-tier compiler is cheap, so use it after 30 calls instead of 400.
  setFlagsFromString('--invocation-count-for-maglev=30');
  setFlagsFromString('--minimum-invocations-after-ic-update=30');
  // Each short turn finds the CPU's caches cold, so the top-tier compiler never earns back the time that it takes.
  setFlagsFromString('--no-turbofan');
  // Collect type feedback from the first call, so that a later heartbeat does not trigger a recompilation.
  setFlagsFromString('--no-lazy-feedback-allocation');
}
