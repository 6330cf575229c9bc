/** Chooses the log store of a Maelstrom node. */

import { join } from 'node:path';
import { fileName } from '../../common/file-name.ts';
import type { WalObserver } from '../../observe/instruments/wal.ts';
import type { LogStore } from '../../persistence/log-store.ts';
import { MemoryStore } from '../../persistence/memory.ts';
import type { MaelstromNode } from '../node.ts';
import { checkDataDirectory, isKnownRestart, storeForRun } from '../quirks/run-store.ts';
import type { TestRun } from '../quirks/test-run.ts';
import type { Logged, StoredWorkload } from '../stored-workload.ts';
import type { NodeFlags } from './node-flags.ts';

/** @throws RpcError if the node could forget an acknowledged write, unless `--in-memory` allows that */
export async function openStore(
  node: MaelstromNode,
  workload: StoredWorkload<unknown>,
  { dataDir, isInMemory }: NodeFlags,
  run: TestRun,
  observer: WalObserver,
): Promise<LogStore<Logged<unknown>>> {
  if (isInMemory) {
    if (isKnownRestart(node, run))
      node.log(
        'WARNING: restarted with an in-memory store, so the term, vote and log are lost, and replies may be incorrect',
      );
    return new MemoryStore();
  }
  if (dataDir === null) return await storeForRun({ node, workload, run });
  const path = dataDirectory(dataDir, run.id, node.id);
  checkDataDirectory(node, run, path);
  const { createFileStore } = await import('../workload-store.ts');
  return createFileStore(path, node, workload, observer);
}

/** Returns a node's data directory: `base/run/node`, or `base/node` if the test run ID is empty. */
export function dataDirectory(base: string, run: string, node: string): string {
  return join(base, fileName(run), fileName(node));
}
