/** Makes a node serve a workload. `bin/lin-kv` is one call of this function. */

import { basename } from 'node:path';
import type { StateMachine } from '../machine/machine.ts';
import { type CustomWorkload, checkWorkload, withJsonDefaults } from './custom-workload.ts';
import type { MaelstromNode } from './node.ts';
import { flagsOrExit } from './node-flags.ts';
import { Environment } from './quirks/environment.ts';
import { replicate } from './replicate.ts';
import { checkServeOptions, type ServeOptions, withFlags } from './serve-options.ts';
import { watch } from './watching/watch.ts';

/**
 * Sets up `node` to serve a workload, replicated with Raft, with logs, metrics and traces. Call this before `node.run()`.
 *
 * @throws TypeError if the workload or an option is invalid
 */
export function serveWorkload<
  Command,
  Query,
  Result,
  Snapshot,
  Machine extends StateMachine<Command, Query, Result, Snapshot>,
>(
  node: MaelstromNode,
  custom: CustomWorkload<Command, Query, Result, Snapshot, Machine>,
  options: ServeOptions<Command, Machine> = {},
): void {
  checkServeOptions(options);
  const workload = withJsonDefaults(checkWorkload(custom));
  // The environment variables are meant for the process, and not for each node of a unit test.
  const env = node.hasProcessStreams ? process.env : {};
  const flags = flagsOrExit(basename(process.argv[1] ?? 'node'), options.args ?? [], env);
  const merged = withFlags(options, flags);

  // Where the node's data is, and how long its clients wait.
  const environment = new Environment(workload, merged);
  const watching = () => watch(node, { workload, flags, run: environment.run, env });
  replicate(node, workload, { ...merged, environment, watch: watching });
}
