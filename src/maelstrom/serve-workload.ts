/** The library entry point for a workload. It connects the same parts as maelstrom/cli/raft-node.ts, except for the metrics. */

import type { StateMachine } from '../machine/machine.ts';
import { MemoryStore } from '../persistence/memory.ts';
import { realClock } from '../replica/index.ts';
import type { MaelstromNode } from './node.ts';
import { Deadlines } from './quirks/deadlines.ts';
import { holdInitReply } from './quirks/init-reply.ts';
import { actsLikeMaelstrom, findLauncher, isTestHarness } from './quirks/launcher.ts';
import { storeForRun, useCustomStore } from './quirks/run-store.ts';
import { ReplicatedMachine } from './replicated-machine.ts';
import { handleRequests } from './requests.ts';
import { checkServeOptions, type ServeOptions } from './serve-options.ts';
import type { OpenedStore } from './stored-workload.ts';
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
  const detectedLauncher = findLauncher();
  // A custom clock outside a test harness implies a simulation, which must not wait for real file I/O.
  const launcher = clock === realClock || isTestHarness(detectedLauncher) ? detectedLauncher : null;
  const { isUnderMaelstrom = !createStore && actsLikeMaelstrom(launcher) } = options;
  const deadlines = new Deadlines(workload.name, { requestTimeoutMs, isUnderMaelstrom, clock });

  const openStore = async (): Promise<OpenedStore<Command>> => {
    const runStore = createStore ? null : await storeForRun(node, workload, launcher);
    return runStore ?? useCustomStore(node, createStore?.() ?? new MemoryStore(), launcher);
  };
  const raft = new ReplicatedMachine(node, workload.machine, { ...options, openStore });
  holdInitReply(node, raft, launcher);
  handleRequests(node, workload, raft, { deadlines, observer, clock });
}
