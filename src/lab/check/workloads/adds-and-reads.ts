/** The load for sets and counters: as many adds as reads, and a final read by each client. */

import { nextInteger, type Random } from '../../../raft/index.ts';
import type { Workload } from '../../ground/workload/workload.ts';
import type { ClientOperation, WorkloadDefinition } from './workload-definition.ts';

const read: ClientOperation = { f: 'read', key: null, value: null };

/** @param nextAdd draws the next value to add */
export function addsAndReads(
  random: Random,
  nextAdd: () => ClientOperation,
): Workload<ClientOperation> {
  return {
    next: () => (nextInteger(random, 0, 2) === 0 ? nextAdd() : read),
    replaceProcess: () => {},
  };
}

/** Every client reads once, so that every node is read. */
export const finalReads: NonNullable<WorkloadDefinition['final']> = () => () => [read];
