/** Steps that trigger common bugs in the user's state machine. */

import type { Cluster } from './cluster.ts';
import type { Defect } from './machine.ts';
import { crash, replace } from './operations.ts';
import type { Server } from './server.ts';

/** With a snapshot interval of more than this many entries, a run ends before any node takes a snapshot. */
const maxReachedSnapshotEntries = 100;

const explanationMatches = ({ node }: Server, text: RegExp): boolean =>
  text.test(node?.explain() ?? '');

function setDefect(cluster: Cluster, defect: Defect | null): Promise<void> {
  const send = () => cluster.clients.command({ kind: 'setDefect', defect });
  return cluster.retry(`the defect is ${defect}`, (node) => node.command(send()));
}

/** Enables a snapshot bug in the state machine, and checks that all nodes report it until it is disabled again. */
async function withDefect(cluster: Cluster, defect: Defect, text: RegExp): Promise<void> {
  const { world, servers } = cluster;
  await setDefect(cluster, defect);
  const hasWarned = (server: Server): boolean =>
    explanationMatches(server, text) &&
    [...server.warnings.values()].some((message) => text.test(message));
  await world.until('warned', `all nodes report ${text}`, () => servers.every(hasWarned));
  // Skip the crash if the state machine keeps its state across restarts. Such a state machine would fail the startup
  // check, because its defective state cannot be encoded.
  if (!world.plan.keepsState && world.rng.chance(0.5)) await crash(cluster);
  await cluster.start();
  await setDefect(cluster, null);
  await world.until(
    'warned',
    `no node reports ${text}`,
    () => !servers.some((server) => explanationMatches(server, text)),
  );
}

export function undefinedField(cluster: Cluster): Promise<void> {
  return withDefect(cluster, 'undefinedField', /\.note is undefined/);
}

export async function largeState(cluster: Cluster): Promise<void> {
  // Skip runs that take frequent snapshots, which would be slow with a 4 MiB state.
  if (cluster.world.plan.snapshotEntries <= maxReachedSnapshotEntries) return;
  await withDefect(cluster, 'largeState', /larger than 4 MiB/);
}

/** Makes snapshots fail until a node reaches its log size limit and stops, then restarts all nodes with a fix. */
export async function snapshotLimit(cluster: Cluster): Promise<void> {
  const { world, servers, clients } = cluster;
  if (world.plan.snapshotEntries > maxReachedSnapshotEntries) return;
  for (const server of servers) server.expectedFailure = /\.note is undefined.* reached its limit/;
  await setDefect(cluster, 'undefinedField');
  await world.until('warned', 'a node stops at its log size limit', () => {
    for (const { node } of servers) if (node !== null) void clients.send('write', node, cluster);
    return servers.some(({ process }) => process === null);
  });
  for (const server of servers) {
    server.crash();
    server.expectedFailure = null;
    server.isFixed = true;
  }
  await cluster.start();
  await setDefect(cluster, null);
  // Before reverting the servers to the buggy state machine, wait until every node has a snapshot that covers the
  // `setDefect` commands. Otherwise a restart would replay those commands and trigger the bug again.
  const index = Math.max(...servers.map(({ node }) => node?.status().commitIndex ?? 0));
  await world.until('live', 'all nodes have a new snapshot', () =>
    servers.every(({ node }) => (node?.status().snapshotIndex ?? 0) >= index),
  );
  for (const server of servers) {
    server.crash();
    server.isFixed = false;
  }
}

/** Changes one node's state outside `apply`, as buggy code might. The node must stop serving, and is then replaced. */
export async function wrongState(cluster: Cluster): Promise<void> {
  const { world, servers } = cluster;
  const { committedCount } = cluster.audit;
  // Wait until no node lags. A snapshot sent to a lagging node could overwrite the corrupted state, or spread it to a
  // majority.
  await world.until('live', 'all nodes apply a new command', () =>
    servers.every(({ process }) => (process?.holder.state.count ?? 0) > committedCount),
  );
  const server = world.rng.pick(servers);
  const { id, node, process } = server;
  if (process === null || node === null) return;
  const wrongStatePattern = /state is wrong/;
  server.expectedFailure = wrongStatePattern;
  process.holder.state.checksum++;
  await world.until('wrong', `${id} warns that its state has diverged`, () =>
    server.warnings.has('RAFTWRIGHT_STATE_WRONG'),
  );
  world.check('wrong', !server.isReady, `${id} is still ready`);
  world.check(
    'wrong',
    wrongStatePattern.test(node.explain()),
    `explain() on ${id} does not report the diverged state`,
  );
  void node.submit({ kind: 'query', query: '' }).then(({ kind }) => {
    world.check('wrong', kind === 'refused', `${id} answers a query from a diverged state`);
  });
  await world.until('wrong', `${id} does not lead`, () => node.leader !== id);
  await world.sleepUpTo(2000);
  await replace(cluster, server);
}
