/**
 * Shortens the JIT warm-up of a store member or a Maelstrom node. Node.js 20 has only one optimizing compiler, which is
 * slow, and is triggered late for code that runs once per batch of requests. Later versions also have a fast mid-tier
 * compiler, and different flags.
 */

import { setFlagsFromString } from 'node:v8';

/**
 * Makes V8 optimize earlier and inline less. V8 also collects type feedback from a function's first call, so that a
 * later heartbeat or connection does not trigger a recompilation.
 */
export function enableEarlyOptimization(): void {
  if (!process.versions.node.startsWith('20.')) return;
  setFlagsFromString('--interrupt-budget=2000');
  setFlagsFromString('--max-inlined-bytecode-size-cumulative=500');
  setFlagsFromString('--no-lazy-feedback-allocation');
}

/**
 * All nodes of a Maelstrom test share one host, and each compiles the same code. In a larger cluster, that takes more
 * CPU time than it saves.
 */
const maxEarlyClusterSize = 7;

export function optimizeEarlyIfSmall(clusterSize: number): void {
  if (clusterSize > maxEarlyClusterSize) return;
  if (Number.parseInt(process.versions.node, 10) < 24) return enableEarlyOptimization();
  // The mid-tier compiler is cheap, so use it after 30 calls instead of 400.
  setFlagsFromString('--invocation-count-for-maglev=30');
  setFlagsFromString('--minimum-invocations-after-ic-update=30');
  setFlagsFromString('--no-lazy-feedback-allocation');
}
