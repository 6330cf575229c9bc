/** Chooses the log store of a Maelstrom node. */

import { join } from 'node:path';
import { fileName } from '../../common/file-name.ts';
import type { WalObserver } from '../../observe/instruments/wal.ts';
import { MemoryStore } from '../../persistence/memory.ts';
import type { MaelstromNode } from '../node.ts';
import { checkDataDirectory, storeForRun, useCustomStore } from '../quirks/run-store.ts';
import type { TestRun } from '../quirks/test-run.ts';
import type { OpenedStore, StoredWorkload } from '../stored-workload.ts';
import type { NodeFlags } from './node-flags.ts';

/** @throws RpcError when a restarted node has lost its data */
export async function openStore(
  node: MaelstromNode,
  workload: StoredWorkload<unknown>,
  { dataDir, isInMemory }: NodeFlags,
  run: TestRun,
  observer: WalObserver,
): Promise<OpenedStore<unknown>> {
  if (isInMemory) return useCustomStore(node, new MemoryStore(), run.launcher);
  if (dataDir === null) return await storeForRun(node, workload, run.launcher);
  const path = dataDirectory(dataDir, run.id, node.id);
  checkDataDirectory(node, run, path);
  const { createFileStore } = await import('../workload-store.ts');
  return { store: createFileStore(path, node, workload, observer), mayHaveData: true };
}

/** Returns a node's data directory: `base/run/node`, or `base/node` if the test run ID is empty. */
export function dataDirectory(base: string, run: string, node: string): string {
  return join(base, fileName(run), fileName(node));
}
