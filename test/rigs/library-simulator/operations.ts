/** Simulation steps for faults and routine maintenance. All servers are ready when a step begins. */

import { resolve } from 'node:path';
import type { Cluster } from './cluster.ts';
import { dataDirectory, type Server } from './server.ts';

/** Crashes any number of servers, and some of them again while they start. */
export async function crash(cluster: Cluster): Promise<void> {
  const { world } = cluster;
  const victims = cluster.shuffled().slice(world.rng.below(cluster.servers.length));
  for (const server of victims) server.crash();
  await world.sleepUpTo(3000);
  for (const server of victims) server.start();
  await world.sleepUpTo(500);
  for (const server of victims) if (world.rng.chance(0.3)) server.crash();
}

export async function restart(cluster: Cluster): Promise<void> {
  for (const server of cluster.shuffled()) {
    await stop(cluster, server);
    await cluster.start([server]);
  }
}

export async function stop({ world }: Cluster, server: Server): Promise<void> {
  if (server.node === null || world.rng.chance(0.3)) server.crash();
  else void server.node.leave();
  await world.until('live', `${server.id} has stopped`, () => server.process === null);
}

/** Isolates a minority. One server restarts during the partition, so that it may connect to a deposed leader. */
export async function partition(cluster: Cluster): Promise<void> {
  const { world, servers } = cluster;
  const minority = cluster.shuffled().slice(0, servers.length >> 1);
  world.hosts.partition(minority.map(({ id }) => id));
  await world.sleepUpTo(1000);
  const server = world.rng.pick(servers);
  server.crash();
  server.start();
  await world.sleepUpTo(4000);
  world.hosts.partition([]);
}

/** Twice, drops the large packets to and from one server, which usually is the leader. Small packets still pass. */
export async function mtuBlackHole(cluster: Cluster): Promise<void> {
  const { world, servers, clients } = cluster;
  const action = { kind: 'write', key: 'large', value: 0, padding: 'x'.repeat(3000) } as const;
  const writeLarge = ({ node }: Server): Promise<unknown> =>
    node?.command(clients.command(action)) ?? Promise.reject();
  for (let count = 0; count < 2; count++) {
    const leader = servers.find(({ id, node }) => node?.leader === id);
    const victim = leader !== undefined && world.rng.chance(0.7) ? leader : world.rng.pick(servers);
    const others = servers.filter((server) => server !== victim);
    world.log(`${victim.id} is behind an MTU black hole`);
    world.hosts.dropLargePackets((...ends) => ends.includes(victim.id));
    writeLarge(victim).catch(() => {});
    const write = (): Promise<unknown> => writeLarge(world.rng.pick(others));
    await world.retry('a large command is committed', write, 'blackHole');
    await awaitCatchUpOrUnready(cluster, victim);
    await world.sleepUpTo(20_000);
    world.log('the MTU black hole ends');
    world.hosts.dropLargePackets(() => false);
    await cluster.start();
  }
}

/** Small entries and snapshots pass a black hole. A server that lags may stay ready only while it gets some. */
async function awaitCatchUpOrUnready({ world, audit }: Cluster, server: Server): Promise<void> {
  const { committedCount } = audit;
  const appliedCount = (): number => server.process?.holder.state.count ?? 0;
  const what = `${server.id} applies a command or is not ready`;
  while (server.isReady && appliedCount() < committedCount) {
    const before = appliedCount();
    await world.until('blackHole', what, () => appliedCount() > before || !server.isReady, 8000);
  }
}

/** Deletes a server's data directory, so that it must rejoin. Any state that the application saved itself is kept. */
export async function wipe({ world, servers }: Cluster): Promise<void> {
  const server = world.rng.pick(servers);
  server.crash();
  server.volume.remove(dataDirectory);
}

/**
 * Deletes the directory of a server whose option `backup` names a file that was written while the cluster ran. In a
 * restored cluster, `wipe` does the same with the backup from which the cluster began.
 */
export async function staleBackup(cluster: Cluster): Promise<void> {
  const { world, servers } = cluster;
  const server = world.rng.pick(servers);
  const backup = resolve('/regular-backups/latest');
  await cluster.retry('a backup is written', (node) => node.backup(backup), [server]);
  await world.sleepUpTo(5000);
  server.crash();
  server.volume.remove(dataDirectory);
  server.backup = backup;
  await cluster.launch();
  if (world.rng.chance(0.5)) return;
  // Crash the server at about the time when it discards the backup.
  await world.until(
    'live',
    `${server.id} is a member again`,
    () => servers.some(({ node }) => node?.status().membership.outgoing.length) || server.isReady,
  );
  await world.sleepUpTo(20 * (world.plan.latencyMs + world.plan.diskMs));
  server.crash();
}

/** Flips a bit in the log or a snapshot, so that the node must repair itself. */
export async function corrupt(cluster: Cluster): Promise<void> {
  const server = cluster.world.rng.pick(cluster.servers);
  await stop(cluster, server);
  server.volume.log.flipRandomBit((name) => /\.(wal|snapshot)$/.test(name));
}

/** Replaces a server with a new server that has a different name. */
export async function replace(
  cluster: Cluster,
  old: Server = cluster.world.rng.pick(cluster.servers),
): Promise<void> {
  const id = `${old.id}+`;
  const remaining = cluster.servers.filter((server) => server !== old);
  old.crash();
  cluster.servers = remaining;
  cluster.add(id);
  const voters = cluster.servers.map((server) => server.id);
  await cluster.retry(`${id} is a voter`, (node) => node.changeMembership(voters), remaining);
}
