/** The log stores that `--in-memory` and `--data-dir` select. */

import { join } from 'node:path';
import { fileName } from '../../common/file-name.ts';
import type { WalObserver } from '../../observe/instruments/wal.ts';
import type { LogStore } from '../../persistence/log-store.ts';
import { MemoryStore } from '../../persistence/memory.ts';
import type { MaelstromNode } from '../node.ts';
import type { Logged } from '../stored-workload.ts';
import { checkDataDirectory, isKnownRestart, type StoreRequest } from './run-store.ts';
import type { TestRun } from './test-run.ts';

export function forgetfulStore(node: MaelstromNode, run: TestRun): LogStore<Logged<unknown>> {
  if (isKnownRestart(node, run))
    node.log(
      'WARNING: restarted with an in-memory store, so the term, vote and log are lost, and replies may be incorrect',
    );
  return new MemoryStore();
}

/** @throws RpcError if the directory is missing after a restart, or belongs to an earlier test */
export async function storeInDirectory(
  base: string,
  { node, workload, run }: StoreRequest<unknown>,
  observer: WalObserver,
): Promise<LogStore<Logged<unknown>>> {
  const path = dataDirectory(base, run.id, node.id);
  checkDataDirectory(node, run, path);
  const { createFileStore } = await import('../workload-store.ts');
  return createFileStore(path, node, workload, observer);
}

/** Returns a node's data directory: `base/run/node`, or `base/node` if the test run ID is empty. */
export function dataDirectory(base: string, run: string, node: string): string {
  return join(base, fileName(run), fileName(node));
}
