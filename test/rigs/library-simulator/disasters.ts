/** Disaster recovery steps: each destroys the cluster, and restores a new one from a backup or a surviving node. */

import { join, resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { Volume } from '../store-simulator/volume.ts';
import { Cluster } from './cluster.ts';
import { dataDirectory, type Server } from './server.ts';

export const backupFolder: string = resolve('/backups');

type Files = ReadonlyMap<string, Uint8Array>;

export function filesIn(volume: Volume, folder: string): Files {
  const { files } = volume.folder(folder);
  return new Map([...files].map(([name, file]) => [name, file.read(0, file.length)]));
}

export async function restore(old: Cluster): Promise<Cluster> {
  const source = old.world.rng.pick(old.servers);
  const backup = join(backupFolder, 'latest');
  const { committedCount } = old.audit;
  await old.retry('a backup is written', (node) => node.backup(backup), [source]);
  await old.world.sleepUpTo(500);
  for (const server of old.servers) server.crash();
  return startSuccessor(old, backup, filesIn(source.volume, backupFolder), committedCount);
}

export async function loseQuorum(old: Cluster): Promise<Cluster> {
  const { world } = old;
  const survivor = world.rng.pick(old.servers);
  const appliedCount = survivor.process?.holder.state.count ?? 0;
  // Wait until the applied commands are on disk, because a follower may apply a command before its fsync completes.
  await world.clock.advance(1000);
  if (world.rng.chance(0.5)) world.hosts.partition([survivor.id]);
  await world.sleepUpTo(2000);
  for (const server of old.servers) server.crash();
  world.hosts.partition([]);
  const files = filesIn(survivor.volume, dataDirectory);
  const cluster = await startSuccessor(old, backupFolder, files, appliedCount);
  const report = cluster.servers.map(({ warnings }) => warnings.get('RAFTWRIGHT_RECOVERED')).join();
  const safeIndex = Number(/up to index (\d+) are included/.exec(report)?.[1]);
  world.check('recovery', safeIndex >= 0, 'no node reports which commands may be missing');
  const lost = old.audit.acknowledged.find(
    ({ id, index, count }) => index <= safeIndex && !cluster.audit.includes(id, count),
  );
  world.check(
    'recovery',
    lost === undefined,
    `the command at index ${lost?.index} is lost: ${report}`,
  );
  return cluster;
}

/**
 * Copies the backup files to the servers of a new cluster, and starts the servers in random order.
 *
 * @param minCount the number of commands that the files must contain
 */
export async function startSuccessor(
  old: Cluster,
  backup: string,
  files: Files,
  minCount: number,
): Promise<Cluster> {
  const { world, clients } = old;
  const nodes = old.servers.map(({ id }) => id);
  const cluster = new Cluster(world, clients, nodes, old, backup);
  cluster.audit.committedCount = minCount;
  for (const { volume } of cluster.servers) {
    for (const [name, bytes] of files) volume.replace(join(backupFolder, name), bytes);
  }
  // Start all new servers except one, whose address may still be used by a running node of the old cluster.
  const stale = world.rng.pick(old.servers);
  const early = cluster.shuffled().filter(({ id }) => id !== stale.id);
  if (world.rng.chance(0.5)) stale.start();
  await interruptStart(cluster, world.rng.pick(early));
  await cluster.start(early, 'recovery');
  await world.sleepUpTo(2000);
  world.check('recovery', !stale.node?.leader, `the old node ${stale.id} has a leader`);
  stale.crash();
  await cluster.start(cluster.servers, 'recovery');
  for (const { id, volume } of cluster.servers) {
    const isUnchanged = isDeepStrictEqual(filesIn(volume, backupFolder), files);
    world.check('recovery', isUnchanged, `${id} has modified its backup`);
  }
  return cluster;
}

async function interruptStart({ world }: Cluster, server: Server): Promise<void> {
  server.start();
  await world.sleepUpTo(1 + 20 * world.plan.diskMs);
  server.crash();
}
