/**
 * Generates the operations of the set and counter workloads: half adds and half reads, then a final read by each
 * client.
 */

import type { Rng } from '../../model/rng.ts';
import type { Workload } from '../../model/workload/workload.ts';
import type { ClientOperation, WorkloadDefinition } from './workload-definition.ts';

const read: ClientOperation = { f: 'read', key: null, value: null };

/** Creates a workload of half adds and half reads. `nextAdd` generates the next add operation. */
export function addsAndReads(rng: Rng, nextAdd: () => ClientOperation): Workload<ClientOperation> {
  return {
    next: () => (rng.below(2) === 0 ? nextAdd() : read),
    replaceProcess: () => {},
  };
}

/** At the end of the test, every client reads once, which checks the final state of every node. */
export const finalReads: NonNullable<WorkloadDefinition['final']> = () => () => [read];
