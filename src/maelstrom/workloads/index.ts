/** The built-in Maelstrom workloads. A node loads only the one that it serves. */

import type { AnyWorkload } from '../workload.ts';

const loaders: { readonly [name: string]: () => Promise<AnyWorkload> } = {
  broadcast: async () => (await import('./sets.ts')).broadcast,
  echo: async () => (await import('./echo.ts')).echo,
  'g-counter': async () => (await import('./counters.ts')).gCounter,
  'g-set': async () => (await import('./sets.ts')).gSet,
  kafka: async () => (await import('./kafka.ts')).kafka,
  'lin-kv': async () => (await import('./lin-kv.ts')).linKv,
  'pn-counter': async () => (await import('./counters.ts')).pnCounter,
  'txn-list-append': async () => (await import('./transactions.ts')).txnListAppend,
  'txn-rw-register': async () => (await import('./transactions.ts')).txnRwRegister,
  'unique-ids': async () => (await import('./unique-ids.ts')).uniqueIds,
};

export const workloadNames: readonly string[] = Object.keys(loaders);

/** @throws Error unless `name` is one of `workloadNames` */
export function loadWorkload(name: string): Promise<AnyWorkload> {
  const load = loaders[name];
  if (load === undefined) throw new Error(`unknown workload "${name}"`);
  return load();
}
