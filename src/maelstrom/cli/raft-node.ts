/**
 * `bin/lin-kv` and `bin/raft-node`. A stdin/stdout JSON loop translates requests onto a generic Raft
 * core with an injected state machine, and an HTTP server exposes metrics.
 */

import { optimizeEarlyIfSmall } from '../../cli/early-optimization.ts';
import { MaelstromNode } from '../node.ts';
import { Deadlines } from '../quirks/deadlines.ts';
import { holdInitReply } from '../quirks/init-reply.ts';
import { findTestRun } from '../quirks/test-run.ts';
import { ReplicatedMachine } from '../replicated-machine.ts';
import { handleRequests } from '../requests.ts';
import { loadWorkload } from '../workloads/index.ts';
import { type NodeFlags, type NodeProgram, runWithFlags } from './node-flags.ts';
import { withLogging } from './node-logging.ts';
import { openStore } from './node-store.ts';
import { createMetrics } from './watching/create-metrics.ts';

export function main(program: NodeProgram, args: readonly string[]): Promise<void> {
  return runWithFlags(program, args, serve);
}

async function serve(flags: NodeFlags): Promise<void> {
  const workload = await loadWorkload(flags.machine);
  const { seed, leaseReads, snapshotEntries, requestTimeoutMs } = flags;
  const run = findTestRun();
  const isUnderMaelstrom = run.launcher !== null;
  const deadlines = new Deadlines(workload.name, { requestTimeoutMs, isUnderMaelstrom });
  const metrics = await createMetrics(flags, workload, run);

  // The JSON loop on stdin and stdout.
  const node = new MaelstromNode({ observer: metrics.node, maxDrainMs: deadlines.maxDrainMs });
  const observer = await withLogging(metrics.workload, node, flags, run);
  node.onInit(() => optimizeEarlyIfSmall(node.nodeIds.length));

  // Raft, with the workload's state machine injected. For lin-kv, that is a key-value map.
  const raft = new ReplicatedMachine(node, workload.machine, {
    openStore: () => openStore(node, workload, flags, run, metrics.wal),
    seed,
    leaseReads,
    snapshotEntries,
    observer,
  });
  // In a test, clients start after `init_ok`, so that reply waits for the first election.
  holdInitReply(node, raft, run.launcher);

  // Translates each request, such as read, write or cas, to an operation of that machine.
  handleRequests(node, workload, raft, { deadlines, observer });

  // The HTTP server. Its port depends on the node's ID, which arrives in `init`.
  node.onInit(() => metrics.serve(node));

  await node.run();
}
