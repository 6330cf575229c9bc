/** Simulation steps that deploy a new program. All servers are ready when a step begins. */

import { logLimitOf } from '../../../src/library/node/snapshot-failures.ts';
import type { Cluster } from './cluster.ts';
import { minSnapshotInterval } from './host.ts';
import { stop } from './operations.ts';
import { smallHeapBytes } from './plan.ts';
import { dataDirectory, type Server } from './server.ts';

/** Restarts servers with the next machine version, or rolls them back. Each version has another initial state. */
class Deployment {
  readonly #cluster: Cluster;
  /** From this index on, an upgraded node may have a full log, and so a snapshot that the old version cannot read. */
  readonly #fullIndex: number;

  constructor(cluster: Cluster) {
    const { snapshotEntries, heapBytes } = cluster.world.plan;
    const { maxEntries } = logLimitOf({ snapshotEntries, snapshotBytes: 0 }, minSnapshotInterval);
    const snapshots = cluster.servers.map(({ node }) => node?.status().snapshotIndex ?? 0);
    this.#cluster = cluster;
    this.#fullIndex = heapBytes === smallHeapBytes ? 0 : Math.min(...snapshots) + maxEntries;
  }

  get lastIndex(): number {
    return Math.max(...this.#cluster.servers.map(({ node }) => node?.status().lastIndex ?? 0));
  }

  upgrade(server: Server): Promise<void> {
    return this.#install(server, 1);
  }

  rollBack(server: Server): Promise<void> {
    return this.#install(server, 0);
  }

  async #install(server: Server, step: 0 | 1): Promise<void> {
    const cluster = this.#cluster;
    await stop(cluster, server);
    // Replace the node, as its error message would advise.
    if (step === 0 && this.lastIndex >= this.#fullIndex) server.volume.remove(dataDirectory);
    server.version = cluster.version + step;
    server.build = cluster.build + step;
    await cluster.start(cluster.servers, 'canary');
    await cluster.world.sleepUpTo(1000);
  }
}

/** Performs a rolling upgrade. Before it completes, some servers are temporarily rolled back. */
export async function upgrade(cluster: Cluster): Promise<void> {
  const { world, servers } = cluster;
  const deployment = new Deployment(cluster);
  const isOld = ({ version }: Server): boolean => version === cluster.version;
  for (const server of cluster.shuffled()) {
    await deployment.upgrade(server);
    if (servers.some(isOld) && world.rng.chance(0.3)) await deployment.rollBack(server);
  }
  for (const server of servers.filter(isOld)) await deployment.upgrade(server);
  cluster.version++;
  cluster.build++;
}

/** Deploys a program with a new initial state and a new default. One without `machineVersion` stays without it. */
export async function redeploy(cluster: Cluster): Promise<void> {
  if (cluster.version > 0) return upgrade(cluster);
  cluster.build++;
  for (const server of cluster.shuffled()) {
    await stop(cluster, server);
    server.build = cluster.build;
    await cluster.start([server]);
    await cluster.world.sleepUpTo(6000);
  }
}

/**
 * Upgrades one server, and makes it lead while an old one returns from a downtime that is long enough for a snapshot,
 * or sometimes for a full log. Then rolls the upgrade back.
 */
export async function canary(cluster: Cluster): Promise<void> {
  const { world, clients } = cluster;
  const [upgraded, absent] = cluster.shuffled();
  if (upgraded === undefined || absent === undefined) return;
  const deployment = new Deployment(cluster);
  await deployment.upgrade(upgraded);
  await stop(cluster, absent);
  const entries = world.rng.pick([100, 500]);
  const endIndex = deployment.lastIndex + entries;
  await world.until('canary', `${entries} entries are appended`, () => {
    if (upgraded.node !== null) void clients.send('write', upgraded.node, cluster);
    return deployment.lastIndex >= endIndex;
  });
  // This may fail, because a node with a full log transfers leadership back at once.
  upgraded.node?.transferLeadership(upgraded.id).catch(() => {});
  await world.sleepUpTo(1000);
  await cluster.start(cluster.servers, 'canary');
  await deployment.rollBack(upgraded);
}
