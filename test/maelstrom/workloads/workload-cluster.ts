/** Starts a virtual cluster for a workload with a given name. */

import assert from 'node:assert/strict';
import type { VirtualClock } from '../../../src/lab/model/time/virtual-clock.ts';
import type { AnyWorkload } from '../../../src/maelstrom/workload.ts';
import { type NodeExtras, VirtualCluster } from '../virtual-cluster.ts';
import { workloads } from './all.ts';

export function workloadNamed(name: string): AnyWorkload {
  const found = workloads.find((workload) => workload.name === name);
  assert.ok(found !== undefined, name);
  return found;
}

export async function startWorkload(
  name: string,
  size = 3,
  extrasOf: (name: string, clock: VirtualClock) => NodeExtras = () => ({}),
): Promise<VirtualCluster> {
  const latency = { meanMs: 0.5, distribution: 'constant' } as const;
  return await VirtualCluster.start(size, latency, 5, extrasOf, workloadNamed(name));
}
