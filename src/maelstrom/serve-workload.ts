/** The library entry point for a workload. It connects the same parts as maelstrom/cli/raft-node.ts, except for the metrics. */

import type { StateMachine } from '../machine/machine.ts';
import type { LogStore } from '../persistence/log-store.ts';
import { MemoryStore } from '../persistence/memory.ts';
import { realClock } from '../replica/index.ts';
import type { MaelstromNode } from './node.ts';
import { Deadlines } from './quirks/deadlines.ts';
import { holdInitReply } from './quirks/init-reply.ts';
import { storeForRun } from './quirks/run-store.ts';
import { findTestRun } from './quirks/test-run.ts';
import { ReplicatedMachine } from './replicated-machine.ts';
import { handleRequests } from './requests.ts';
import { checkServeOptions, type ServeOptions } from './serve-options.ts';
import type { Logged } from './stored-workload.ts';
import type { Workload } from './workload.ts';

/** Sets up `node` to serve a workload, replicated with Raft. Call this before `node.run()`. */
export function serveWorkload<
  Command,
  Query,
  Result,
  Snapshot,
  Machine extends StateMachine<Command, Query, Result, Snapshot>,
>(
  node: MaelstromNode,
  workload: Workload<Command, Query, Result, Snapshot, Machine>,
  options: ServeOptions<Command, Query, Result, Machine>,
): void {
  checkServeOptions(options);
  const { clock = realClock, observer = {}, requestTimeoutMs = null, createStore } = options;
  const run = findTestRun();
  const { isUnderMaelstrom = !createStore && run.launcher !== null } = options;
  const deadlines = new Deadlines(workload.name, { requestTimeoutMs, isUnderMaelstrom, clock });

  // These are functions, because `readsStdin` is known only when the node runs.
  const isSimulated = (): boolean =>
    !node.readsStdin && run.launcher === null && clock !== realClock;
  const isUnitTest = (): boolean => !node.readsStdin && run.directory === null;
  const openStore = async (): Promise<LogStore<Logged<Command>>> => {
    const store = createStore?.();
    if (isSimulated() || isUnitTest()) return store ?? new MemoryStore();
    if (store !== undefined && !(store instanceof MemoryStore)) return store;
    return await storeForRun({ node, workload, run, memory: store });
  };
  const raft = new ReplicatedMachine(node, workload.machine, {
    ...options,
    openStore,
    isSimulated,
  });
  holdInitReply(node, raft, run.launcher);
  handleRequests(node, workload, raft, { deadlines, observer, clock });
}
