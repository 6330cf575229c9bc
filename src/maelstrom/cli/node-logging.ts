/** Diagnostic logging for a Maelstrom node. */

import type { MaelstromNode } from '../node.ts';
import type { WorkloadObserver } from '../observer.ts';
import type { TestRun } from '../quirks/test-run.ts';
import { joinHooks } from './join-hooks.ts';
import type { NodeFlags } from './node-flags.ts';

/** Extends `observer` to log role changes and failures to stderr, and to write the `--trace` file. */
export async function withLogging(
  observer: WorkloadObserver,
  node: MaelstromNode,
  { trace }: NodeFlags,
  run: TestRun,
): Promise<WorkloadObserver> {
  const logging = joinHooks(observer, {
    onRoleChange({ role, term, leader, reason }) {
      const leaderText = leader === null ? 'no leader' : `leader ${leader}`;
      node.log(`${role} in term ${term}, ${leaderText} (${reason})`);
    },
    // lab/run/recorded/maelstrom-roles.ts parses this log line, and those that report role changes.
    onHalted: (reason) => node.log(`stopped for good: ${reason}`),
    onMalformedPeerMessage: (from, problem) =>
      node.log(`dropped a message from ${from}: ${problem}`),
  });
  if (trace === null) return logging;
  const { withTrace } = await import('./node-trace.ts');
  return withTrace(node, trace, logging, run.id);
}
