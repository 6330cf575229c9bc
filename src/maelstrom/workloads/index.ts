/** The list of all built-in Maelstrom workloads. */

import type { AnyWorkload } from '../workload.ts';
import { gCounter, pnCounter } from './counters.ts';
import { echo } from './echo.ts';
import { kafka } from './kafka.ts';
import { linKv } from './lin-kv.ts';
import { broadcast, gSet } from './sets.ts';
import { txnListAppend, txnRwRegister } from './transactions.ts';
import { uniqueIds } from './unique-ids.ts';

export const workloads: readonly AnyWorkload[] = [
  broadcast,
  echo,
  gCounter,
  gSet,
  kafka,
  linKv,
  pnCounter,
  txnListAppend,
  txnRwRegister,
  uniqueIds,
];
