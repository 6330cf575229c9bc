/** The built-in Maelstrom workloads. Apart from lin-kv, a node loads only the one that it serves. */

import { resolve } from 'node:path';
import type { AnyCustomWorkload } from '../custom-workload.ts';
import { findTestRun } from '../quirks/test-run.ts';
import type { AnyWorkload } from '../workload.ts';
import { importWorkload } from '../workload-module.ts';
import { linKv } from './lin-kv.ts';

const loaders: { readonly [name: string]: () => Promise<AnyWorkload> } = {
  broadcast: async () => (await import('./sets.ts')).broadcast,
  echo: async () => (await import('./echo.ts')).echo,
  'g-counter': async () => (await import('./counters.ts')).gCounter,
  'g-set': async () => (await import('./sets.ts')).gSet,
  kafka: async () => (await import('./kafka.ts')).kafka,
  'lin-kv': async () => linKv,
  'pn-counter': async () => (await import('./counters.ts')).pnCounter,
  'txn-list-append': async () => (await import('./transactions.ts')).txnListAppend,
  'txn-rw-register': async () => (await import('./transactions.ts')).txnRwRegister,
  'unique-ids': async () => (await import('./unique-ids.ts')).uniqueIds,
};

export const workloadNames: readonly string[] = Object.keys(loaders);

/** @param name one of `workloadNames`, or the path of a module */
export function loadWorkload(name: string): Promise<AnyCustomWorkload> {
  // A test starts its nodes in the temporary directory. PWD is still where the user started the test.
  const directory = findTestRun().launcher === null ? '' : (process.env['PWD'] ?? '');
  return loaders[name]?.() ?? importWorkload(resolve(directory, name));
}
