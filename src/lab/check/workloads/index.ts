/** All workloads of the test harness, by their names in `--workload`. */

import { broadcast } from './broadcast.ts';
import { gCounter, pnCounter } from './counters.ts';
import { echo } from './echo.ts';
import { gSet } from './g-set.ts';
import { kafka } from './kafka.ts';
import { linKv } from './lin-kv.ts';
import { txnListAppend } from './txn-list-append.ts';
import { txnRwRegister } from './txn-rw-register.ts';
import { uniqueIds } from './unique-ids.ts';
import type { WorkloadDefinition } from './workload-definition.ts';

export const workloads: readonly WorkloadDefinition[] = [
  linKv,
  echo,
  uniqueIds,
  gSet,
  broadcast,
  gCounter,
  pnCounter,
  kafka,
  txnListAppend,
  txnRwRegister,
];

/** Looks up a workload by name. Returns undefined if there is none. */
export function findWorkload(name: string): WorkloadDefinition | undefined {
  return workloads.find((workload) => workload.name === name);
}
