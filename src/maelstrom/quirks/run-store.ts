/**
 * Maelstrom may kill and restart a node, but gives it no directory for its term, vote and log. So by default, a node
 * keeps them in temporary files, and follows one rule: an acknowledged write survives, or `init` is refused.
 *
 * If its run is identified (see test-run.ts), a node continues with the data that it finds. In an unnamed run, that data
 * could also be from another test, so the node refuses `init` if it contains a write.
 */

import { hash } from 'node:crypto';
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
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
  parseLogged,
  type StoredWorkload,
  withLockRetry,
} from '../stored-workload.ts';
import { inputEnds, readsTerminalOrFile, removeAfterPipeline } from './pipeline.ts';
import { nodeDirectory, removeEndedRuns } from './run-data.ts';
import type { TestRun } from './test-run.ts';

export interface StoreRequest<Command> {
  readonly node: MaelstromNode;
  readonly workload: StoredWorkload<Command>;
  readonly run: TestRun;
  /** The caller's own in-memory store. The node's directory then only records that the node has run. */
  readonly memory?: LogStore<Logged<Command>> | undefined;
}

/** How long an unnamed node waits for its input to end, as that of a pipeline would, before it refuses `init`. */
const pipelineWaitMs = 3000;

const dataLost =
  'this node was restarted, and cannot rejoin the cluster without its term, vote and log';

/**
 * Opens the node's log store in the temporary directory.
 *
 * @throws RpcError if the node could forget its term, vote or log, because it could then vote twice or lose commits
 */
export async function storeForRun<Command>(
  request: StoreRequest<Command>,
): Promise<LogStore<Logged<Command>>> {
  const { node, run, memory } = request;
  try {
    return await (run.directory === null ? openUnnamed(request) : open(request, run.directory));
  } catch (error) {
    if (run.launcher !== 'maelstrom' || node.isRestarted) throw refusal(node, messageOf(error));
    // Maelstrom shows every restart, which then finds no data and is refused.
    node.log(
      `WARNING: data in memory only, so the node cannot rejoin after a kill: ${messageOf(error)}`,
    );
    return memory ?? new MemoryStore();
  }
}

async function openUnnamed<Command>(
  request: StoreRequest<Command>,
): Promise<LogStore<Logged<Command>>> {
  const { node, workload, memory } = request;
  const cluster = hash('sha256', clusterName(node.nodeIds, workload.name));
  const directory = `unnamed/${cluster.slice(0, 16)}`;
  const isPipeline = async (waitMs: number): Promise<boolean> => {
    if (!(await inputEnds(node, waitMs))) return false;
    // A node that has run before must not answer its peers from an empty state, even if its input has ended.
    const hasPeers = node.earlySenders.some((src) => node.nodeIds.includes(src));
    return !hasPeers || !existsSync(nodeDirectory(directory, node.id));
  };
  try {
    if (!readsTerminalOrFile() && !(await isPipeline(0))) return await open(request, directory);
  } catch (error) {
    if (!(await isPipeline(pipelineWaitMs))) throw error;
  }
  node.log('data in memory, because the input is a terminal, a file or a pipeline');
  return memory ?? new MemoryStore();
}

async function open<Command>(
  request: StoreRequest<Command>,
  runDirectory: string,
): Promise<LogStore<Logged<Command>>> {
  const { node, run, memory } = request;
  const path = createDirectory(request, runDirectory);
  const file = join(path, memory === undefined ? 'journal' : 'in-memory');
  const acquire = (): Promise<DirectoryLock> => DirectoryLock.acquire(join(path, 'lock'), path);
  let lock: DirectoryLock | undefined;
  const release = async (): Promise<void> => await lock?.release().catch(() => {});
  try {
    lock = await (run.directory === null ? acquire() : withLockRetry(acquire));
    if (!existsSync(file) && isKnownRestart(node, run)) {
      const hint = run.launcher === null ? '. If this is a first start, send init from c0' : '';
      throw new Error(`${dataLost}: ${file} does not exist${hint}`);
    }
    const store = memory === undefined ? await openJournal(request, file) : claim(memory, file);
    if (run.directory === null) removeAfterPipeline(node, file);
    node.onEnd(() => void release());
    return store;
  } catch (error) {
    await release();
    if (run.launcher !== null) throw error;
    throw new Error(
      `${messageOf(error)}. Set RAFTWRIGHT_RUN to a different name for each test, or use --data-dir to keep data, ` +
        `or --in-memory to keep none. To start over, stop all nodes and remove ${dirname(path)}`,
    );
  }
}

function createDirectory({ node, run }: StoreRequest<unknown>, runDirectory: string): string {
  try {
    removeEndedRuns();
    const path = nodeDirectory(runDirectory, node.id);
    // One Maelstrom process may run several tests.
    if (run.launcher === 'maelstrom' && !node.isRestarted)
      rmSync(path, { recursive: true, force: true });
    mkdirSync(path, { recursive: true, mode: 0o700 });
    return path;
  } catch (error) {
    const remedy =
      'Make the temporary directory (TMPDIR) writable, or use --data-dir or --in-memory';
    throw new Error(`cannot store data: ${messageOf(error)}. ${remedy}`);
  }
}

async function openJournal<Command>(
  { node, workload, run }: StoreRequest<Command>,
  file: string,
): Promise<Journal<Logged<Command>>> {
  const journal = new Journal({
    file,
    owner: `${node.id} of ${clusterName(node.nodeIds, workload.name)}`,
    parseCommand: (value) => parseLogged(value, workload.machine),
  });
  if (run.directory === null) {
    // Without a write, a restart and a new test have the same state, so both can continue.
    const { snapshot, entries } = await journal.load();
    if (snapshot || entries.some((it) => it.kind === 'command' && it.command.kind === 'command'))
      throw new Error(`cannot tell a restart from a new test: an earlier ${node.id} has left data`);
  }
  node.onEnd(() => journal.close());
  node.log(`data in ${dirname(file)}`);
  return journal;
}

/** Records in `file` that a node uses an in-memory store, which only its first start may do. */
function claim<Store>(memory: Store, file: string): Store {
  if (existsSync(file))
    throw new Error(`${dataLost}: they were in a MemoryStore. Omit createStore to keep them`);
  writeFileSync(file, '');
  return memory;
}

/** `node.isRestarted` is reliable only in a named run, or if the launcher assigns message IDs, as Maelstrom does. */
export function isKnownRestart(node: MaelstromNode, run: TestRun): boolean {
  return node.isRestarted && (run.directory !== null || node.initId > 0);
}

/**
 * Under Maelstrom, checks that the node's directory below `--data-dir` exists after a restart, and only then.
 *
 * @throws RpcError otherwise
 */
export function checkDataDirectory(node: MaelstromNode, run: TestRun, path: string): void {
  if (run.launcher !== 'maelstrom') return;
  if (node.isRestarted && !existsSync(path))
    throw refusal(node, `${dataLost}: ${path} does not exist`);
  if (!node.isRestarted && existsSync(path)) {
    const remedy = 'Unset RAFTWRIGHT_RUN; without /proc, install lsof';
    throw refusal(node, `${path} contains data from an earlier test. ${remedy}`);
  }
}

/** Logs and returns an error with which the node rejects `init`. */
function refusal(node: MaelstromNode, text: string): RpcError {
  node.log(text);
  return new RpcError(errorCodes.crash, text);
}
