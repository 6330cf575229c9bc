/**
 * Maelstrom may kill and restart a node, but gives it no directory for its term, vote and log. So by
 * default, a node keeps them in temporary files, keyed by the PID of its launcher (the process that started it).
 *
 * One launcher may run several tests, so a node that finds data must know whether it was restarted. Maelstrom shows that
 * by the ID of the client that sends `init`, and RAFTWRIGHT_RUN by naming the test. Under any other launcher, the end of
 * the input ends a test. After a kill, a restart and a new test can look alike, and the node then refuses `init`.
 */

import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { messageOf } from '../../common/message-of.ts';
import { DirectoryLock } from '../../persistence/disk/directory-lock.ts';
import type { LogStore } from '../../persistence/log-store.ts';
import { MemoryStore } from '../../persistence/memory.ts';
import { errorCodes, RpcError } from '../errors.ts';
import { Journal } from '../journal.ts';
import type { MaelstromNode } from '../node.ts';
import {
  clusterName,
  type Logged,
  type OpenedStore,
  parseLogged,
  type StoredWorkload,
  withLockRetry,
} from '../stored-workload.ts';
import { startTimeOf } from './ancestors.ts';
import { isTestHarness, type Launcher } from './launcher.ts';
import {
  createNodeData,
  findNodeData,
  hasEnded,
  markEnded,
  markRunning,
  type Run,
  removeData,
  removeEndedRuns,
} from './run-data.ts';
import type { TestRun } from './test-run.ts';

const journalFile = 'journal';

/** Version 0.7.0 and earlier kept a `FileStore` instead of a journal. This is one of its files. */
const fileStoreIdentity = 'store.json';

/**
 * Opens the node's log store in the test run's temporary directory, or in memory if the node was started by hand.
 *
 * @throws RpcError if the node may have been restarted and cannot continue with its data, because it could then vote
 *   twice or lose commits
 */
export async function storeForRun<Command>(
  node: MaelstromNode,
  workload: StoredWorkload<Command>,
  launcher: Launcher | null,
): Promise<OpenedStore<Command>> {
  if (launcher === null) {
    if (isKnownRestart(node, launcher))
      throw dataLostError(node, 'they were in memory. Use --data-dir');
    node.log('data in memory, because this node was not started by a test harness');
    return { store: new MemoryStore(), mayHaveData: false };
  }
  try {
    return await storeInFiles(node, workload, launcher);
  } catch (error) {
    if (error instanceof RpcError) throw error;
    const problem = `${messageOf(error)}. The temporary directory (TMPDIR) must be writable`;
    if (isKnownRestart(node, launcher)) {
      throw dataLostError(node, `${problem}, and a wrapper script should use exec`);
    }
    // Memory is safe only if a restart is sure to be detected, and then refused.
    if (launcher.kind !== 'maelstrom') {
      throw refusal(node, `cannot store data: ${problem}. Or use --data-dir or --in-memory`);
    }
    node.log(`WARNING: data in memory only, so the node cannot rejoin after a kill: ${problem}`);
    return { store: new MemoryStore(), mayHaveData: false };
  }
}

/** Uses a log store supplied by the caller. Warns if it is in memory and the node has restarted, losing its state. */
export function useCustomStore<Command>(
  node: MaelstromNode,
  store: LogStore<Logged<Command>>,
  launcher: Launcher | null,
): OpenedStore<Command> {
  if (store instanceof MemoryStore && isKnownRestart(node, launcher)) {
    node.log(
      'WARNING: restarted with an in-memory store, so the term, vote and log are lost, and replies may be incorrect',
    );
  }
  return { store, mayHaveData: false };
}

/**
 * Whether the node is known to have restarted. `node.isRestarted` is reliable only under a test harness. An unrecognized
 * launcher counts as one if it assigns message IDs, as Maelstrom does.
 */
function isKnownRestart(node: MaelstromNode, launcher: Launcher | null): boolean {
  return node.isRestarted && (isTestHarness(launcher) || node.initId > 0);
}

async function storeInFiles<Command>(
  node: MaelstromNode,
  workload: StoredWorkload<Command>,
  launcher: Launcher,
): Promise<OpenedStore<Command>> {
  const { kind, pid } = launcher;
  // Ignore RAFTWRIGHT_RUN under Maelstrom: an inherited value would be the same for all of its tests.
  const name = kind === 'maelstrom' ? '' : (process.env['RAFTWRIGHT_RUN'] ?? '');
  const run = { launcherPid: pid, name };
  const owner = isTestHarness(launcher) ? node.id : nodeInCluster(node, workload.name, pid);
  const found = findEarlierData(node, launcher, run, owner);
  if (found === null) removeEndedRuns();
  else markRunning(found);
  const path = found ?? createNodeData(run, owner);
  const store = await openFiles(node, workload, path).catch((error) => {
    if (found === null) removeData(path);
    // Data that exists must never be replaced by memory.
    throw found === null ? error : refusal(node, messageOf(error));
  });
  // Each pipeline of a script is an independent run, but a program may close the input in order to restart the node.
  if (kind === 'script') atEndOfInput(node, () => removeData(path));
  if (kind === 'program') atEndOfInput(node, () => markEnded(path));
  return { store, mayHaveData: found !== null };
}

/**
 * Returns a directory name made of the node ID and a hash. The hash keeps apart the different clusters of an unrecognized
 * launcher, and launchers that had the same PID.
 */
function nodeInCluster(
  { id, nodeIds }: MaelstromNode,
  workload: string,
  launcherPid: number,
): string {
  const cluster = [workload, nodeIds.toSorted(), startTimeOf(launcherPid)];
  const hash = createHash('sha256').update(JSON.stringify(cluster));
  return `${id}-${hash.digest('hex').slice(0, 8)}`;
}

/** Calls `action` when stdin ends, unless it was closed by a kill of the node's wrapper, which changes the parent. */
function atEndOfInput(node: MaelstromNode, action: () => void): void {
  const parentPid = process.ppid;
  node.onEnd(() => {
    if (process.ppid === parentPid) action();
  });
}

/**
 * Returns the data directory from before a restart, or null on a first start.
 *
 * @throws RpcError if this start could be either
 * @throws Error if a restarted node has no data
 */
function findEarlierData(
  node: MaelstromNode,
  launcher: Launcher,
  run: Run,
  owner: string,
): string | null {
  const path = findNodeData(run, owner);
  if (
    path === null ||
    ![journalFile, fileStoreIdentity].some((name) => existsSync(join(path, name)))
  ) {
    if (!isKnownRestart(node, launcher)) return null;
    throw new Error(`no data found for the run started by process ${run.launcherPid}`);
  }
  // A named run contains only one test.
  if (node.isRestarted || run.name !== '') return path;
  if (isTestHarness(launcher) || hasEnded(path)) return null;
  // A node that its own program drives, as in a unit test, gets no `init` from the launcher.
  if (!node.readsStdin) return null;
  throw refusal(
    node,
    `cannot tell a restart from a new test: an earlier ${node.id} was killed or still runs, and has data in ${path}. ` +
      'Set RAFTWRIGHT_RUN to a different name for each test, or use --data-dir to keep data, or --in-memory to keep none',
  );
}

async function openFiles<Command>(
  node: MaelstromNode,
  workload: StoredWorkload<Command>,
  path: string,
): Promise<LogStore<Logged<Command>>> {
  if (existsSync(join(path, fileStoreIdentity)))
    return (await import('../workload-store.ts')).createFileStore(path, node, workload);
  const lock = await withLockRetry(() => DirectoryLock.acquire(join(path, 'lock'), path));
  const release = (): Promise<void> => lock.release().catch(() => {});
  try {
    const journal = new Journal({
      file: join(path, journalFile),
      owner: `${node.id} of ${clusterName(node.nodeIds, workload.name)}`,
      parseCommand: (value) => parseLogged(value, workload.machine),
    });
    node.onEnd(() => {
      journal.close();
      void release();
    });
    node.log(`data in ${path}`);
    return journal;
  } catch (error) {
    await release();
    throw error;
  }
}

/**
 * Under Maelstrom, checks that the node's directory below `--data-dir` exists after a restart, and only then.
 *
 * @throws RpcError otherwise
 */
export function checkDataDirectory(node: MaelstromNode, run: TestRun, path: string): void {
  if (!run.isUnderMaelstrom) return;
  if (node.isRestarted && !existsSync(path)) throw dataLostError(node, `${path} does not exist`);
  if (!node.isRestarted && existsSync(path)) {
    const remedy = 'Unset RAFTWRIGHT_RUN; without /proc, install lsof';
    throw refusal(node, `${path} contains data from an earlier test. ${remedy}`);
  }
}

function dataLostError(node: MaelstromNode, reason: string): RpcError {
  const problem =
    'this node was restarted, and cannot rejoin the cluster without its term, vote and log';
  return refusal(node, `${problem}: ${reason}`);
}

/** Logs and returns an error with which the node rejects `init`. */
function refusal(node: MaelstromNode, text: string): RpcError {
  node.log(text);
  return new RpcError(errorCodes.crash, text);
}
