/**
 * The default store of a node. It survives a kill of the node, and ends with the run.
 *
 * Maelstrom gives a node neither a directory nor a name of the run. So the run is identified by its
 * launcher. One launcher may run several tests, and process ids are reused, so a first start always
 * gets an empty directory, and only a restart looks for data. `init` tells which of the two it is.
 */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { SessionCommand } from '../../machine/session-command.ts';
import type { FileStore } from '../../persistence/file-store.ts';
import { identityFile } from '../../persistence/identity.ts';
import type { LogStore } from '../../persistence/log-store.ts';
import { unsyncedDisk } from '../../persistence/unsynced-disk.ts';
import { withLoading } from '../../persistence/with-loading.ts';
import { errorCodes, RpcError } from '../errors.ts';
import type { MaelstromNode } from '../node.ts';
import { type StoredWorkload, workloadStore } from '../workload-store.ts';
import { findLauncher, type Launcher } from './launcher.ts';
import { createNodeData, findNodeData, type Run, removeData, removeEndedRuns } from './run-data.ts';

interface RunStore<Command> {
  readonly store: LogStore<SessionCommand<Command>>;
  /** Whether an earlier start of the node has created the store. */
  readonly isFound: boolean;
}

/** Small, because segments are preallocated and most runs write little. */
const segmentBytes = 1024 * 1024;

/** Whether a test has killed the node earlier. A person may send a first `init` from any client. */
export function isRestartedByTest(node: MaelstromNode): boolean {
  return node.isRestarted && launcherFor(node) !== null;
}

/** An unknown launcher is not Maelstrom if it does not number its messages. */
function launcherFor(node: MaelstromNode): Launcher | null {
  const launcher = findLauncher();
  return launcher?.kind === 'unknown' && node.isRestarted && node.initId === 0 ? null : launcher;
}

/**
 * The store for the run. Null outside a test, or if the data cannot be kept. Memory is enough until the node is killed.
 *
 * @throws RpcError when a restarted node has lost its data, because it could break its promises
 */
export async function storeForRun<Command>(
  node: MaelstromNode,
  workload: StoredWorkload<Command>,
): Promise<RunStore<Command> | null> {
  const launcher = launcherFor(node);
  if (launcher === null) {
    node.log('data in memory, because no test has started this node');
    return null;
  }
  // Maelstrom may have inherited the variable, which is then the same in all its tests.
  const name = launcher.kind === 'maelstrom' ? '' : (process.env['RAFTWRIGHT_RUN'] ?? '');
  try {
    return await storeInFiles(node, workload, { launcherPid: launcher.pid, name });
  } catch (error) {
    const { message } = error as Error;
    if (node.isRestarted) throw refusal(node, message);
    node.log(`WARNING: data in memory only, so the node cannot survive a kill: ${message}`);
    return null;
  }
}

async function storeInFiles<Command>(
  node: MaelstromNode,
  workload: StoredWorkload<Command>,
  run: Run,
): Promise<RunStore<Command>> {
  const found = earlierData(node, run);
  if (found === null) removeEndedRuns();
  const path = found ?? createNodeData(run, node.id);
  const files = workloadStore(node, workload, { disk: unsyncedDisk(path), segmentBytes });
  const store = found === null ? await created(files, path) : files;
  node.log(`data in ${path}`);
  node.onEnd(() => void files.close().catch(() => {}));
  return { store, isFound: found !== null };
}

/** The node's earlier data, or null at a first start. A named run has only one test, so `init` does not matter. */
function earlierData(node: MaelstromNode, run: Run): string | null {
  const path = node.isRestarted || run.name !== '' ? findNodeData(run, node.id) : null;
  if (path !== null && existsSync(join(path, identityFile))) return path;
  if (!node.isRestarted) return null;
  throw new Error(`there is no data of a run of process ${run.launcherPid}`);
}

/** Creates the store at once, so that the node can fall back to memory if that fails. */
async function created<Command>(
  store: FileStore<Command>,
  path: string,
): Promise<LogStore<Command>> {
  try {
    const empty = await store.load();
    return withLoading(store, { load: async () => empty });
  } catch (error) {
    removeData(path);
    throw error;
  }
}

function refusal(node: MaelstromNode, why: string): RpcError {
  const text = `this node was restarted, and stays out of the cluster without its term, vote and log: ${why}. Its temporary directory (TMPDIR) must be writable, and a wrapper script should use exec`;
  node.log(text);
  return new RpcError(errorCodes.crash, text);
}
