/** `bin/raft-node` and `bin/lin-kv`: Maelstrom nodes that serve a replicated state machine. */

import { randomInt } from 'node:crypto';
import { MaelstromNode } from '../maelstrom/node.ts';
import { findLauncher } from '../maelstrom/quirks/launcher.ts';
import {
  type ServeOptions,
  serveWorkload,
  type WorkloadObserver,
} from '../maelstrom/serve-workload.ts';
import type { WalObserver } from '../observe/instruments/wal.ts';
import { MemoryStore } from '../persistence/memory.ts';
import { exitStatus, UsageError } from './exit-status.ts';
import { joinHooks } from './join-hooks.ts';
import { type NodeFlags, type NodeProgram, parseNodeFlags } from './node-flags.ts';
import { dataDirectory, fileStoreIn } from './node-store.ts';
import { withTrace } from './node-trace.ts';
import { watchNode } from './watching/create-metrics.ts';

type AnyServeOptions = ServeOptions<unknown, unknown, unknown, unknown>;

export async function main(program: NodeProgram, args: readonly string[]): Promise<void> {
  try {
    const flags = parseNodeFlags(program, args, process.env);
    if (typeof flags === 'string') process.stdout.write(flags);
    else await serve(flags);
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    process.stderr.write(`${program}: ${error.message}\n`);
    process.exitCode = exitStatus.usage;
  }
}

async function serve(flags: NodeFlags): Promise<void> {
  const { requestTimeoutMs, trace } = flags;
  const watching = await watchNode(flags);
  const node = new MaelstromNode({
    observer: watching.node,
    // Requests that are open when the input ends still get an answer.
    maxDrainMs: requestTimeoutMs + 50,
  });
  const log = (line: string): void => node.log(line);
  const logging = withLog(watching.workload, log);
  serveReplica(node, flags, {
    ...storeOf(node, flags, watching.wal),
    observer: trace === null ? logging : withTrace(node, trace, logging, log),
  });
  node.onInit(() => watching.start(node));
  await node.run();
}

/** Without a flag, `serveWorkload` keeps the data for the time of the run. */
function storeOf(
  node: MaelstromNode,
  { workload, dataDir, isInMemory }: NodeFlags,
  wal: WalObserver,
): Pick<AnyServeOptions, 'createStore'> {
  if (isInMemory) return { createStore: () => new MemoryStore() };
  if (dataDir === null) return {};
  return { createStore: () => fileStoreIn(directoryOf(node, dataDir), node, workload, wal) };
}

function serveReplica(
  node: MaelstromNode,
  { workload, dataDir, seed, requestTimeoutMs, leaseReads, snapshotEntries }: NodeFlags,
  options: Pick<AnyServeOptions, 'createStore' | 'observer'>,
): void {
  serveWorkload(node, workload, {
    ...options,
    // After a restart, a node must not use the same random numbers: see ReplicaOptions.
    seed: dataDir === null ? seed : (seed + randomInt(2 ** 32)) % 2 ** 32,
    requestTimeoutMs,
    isUnderMaelstrom: isUnderMaelstrom(),
    leaseReads,
    snapshotEntries,
  });
}

const isUnderMaelstrom = (): boolean => findLauncher()?.kind === 'maelstrom';

function directoryOf(node: MaelstromNode, dataDir: string): string {
  return dataDirectory(dataDir, node.id, { env: process.env, launcher: findLauncher() });
}

/** Logs the most important events on stderr, for finding faults. */
function withLog<Machine>(
  observer: WorkloadObserver<Machine>,
  log: (line: string) => void,
): WorkloadObserver<Machine> {
  return joinHooks(observer, {
    onRoleChange: ({ role, term, leader, reason }) =>
      log(
        `${role} in term ${term}, ${leader === null ? 'no leader' : `leader ${leader}`} (${reason})`,
      ),
    onHalted: (reason) => log(`stopped for good: ${reason}`),
    onMalformedPeerMessage: (from, fault) => log(`a message from ${from} was dropped: ${fault}`),
  });
}
