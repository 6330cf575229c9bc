/**
 * `bin/lin-kv` and `bin/raft-node`. A stdin/stdout JSON loop translates requests onto a generic Raft
 * core with an injected state machine, and an HTTP server exposes metrics.
 */

import { optimizeEarlyIfSmall } from '../../cli/early-optimization.ts';
import { exitStatus, UsageError } from '../../cli/exit-status.ts';
import { MaelstromNode } from '../node.ts';
import { serveWorkload } from '../serve-workload.ts';
import { loadWorkload } from '../workloads/index.ts';
import { type NodeProgram, type ProgramFlags, parseProgramFlags } from './program-flags.ts';

export async function main(program: NodeProgram, args: readonly string[]): Promise<void> {
  try {
    const flags = parseProgramFlags(program, args);
    if (typeof flags === 'string') process.stdout.write(flags);
    else await serve(flags);
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    process.stderr.write(`${program}: ${error.message}\n`);
    process.exitCode = exitStatus.usage;
  }
}

async function serve({ machine, args }: ProgramFlags): Promise<void> {
  // The JSON loop on stdin and stdout.
  const node = new MaelstromNode();
  node.onInit(() => optimizeEarlyIfSmall(node.nodeIds.length));

  // A workload has a state machine, and translates requests to its operations. For lin-kv, those are a key-value map,
  // and read, write and cas.
  const workload = await loadWorkload(machine);

  // Raft, with that state machine injected, and with logs and metrics.
  serveWorkload(node, workload, { args });

  await node.run();
}
