/** A step in which `apply` becomes nondeterministic on all nodes. The operator then follows docs/library/checks.md. */

import { join } from 'node:path';
import type { Cluster } from './cluster.ts';
import { backupFolder, filesIn, startSuccessor } from './disasters.ts';
import type { Server } from './server.ts';

/** What happens while the nodes find the divergence. Each returns whether it has ended a process. */
const disturbances: readonly ((cluster: Cluster, server: Server) => boolean)[] = [
  function none() {
    return false;
  },
  function crash(_, server) {
    server.crash();
    return true;
  },
  function upgrade(cluster, server) {
    server.crash();
    server.version = cluster.version + 1;
    server.start();
    return true;
  },
  function remove({ servers }, server) {
    const voters = servers.filter((other) => other !== server).map(({ id }) => id);
    server.node?.changeMembership(voters).catch(() => {});
    return false;
  },
  function add(cluster, server) {
    cluster.add(`${server.id}*`);
    for (const added of cluster.servers) added.expectedFailure = server.expectedFailure;
    server.node?.changeMembership(cluster.servers.map(({ id }) => id)).catch(() => {});
    return false;
  },
];

export async function nondeterminism(old: Cluster): Promise<Cluster> {
  const { world, servers, clients } = old;
  old.firstRandomId = clients.command({ kind: 'setDefect', defect: null }).id;
  const disturb = world.rng.pick(disturbances);
  world.log(`apply is nondeterministic, with the disturbance ${disturb.name}`);
  let saved = saveLastStates(old);
  await world.sleepUpTo(1500);
  const hasEndedProcess = disturb(old, world.rng.pick(servers));
  await untilNoneServes(old);
  world.check(
    'divergenceRecovery',
    hasEndedProcess || old.servers.some(({ process }) => process !== null),
    'all nodes have stopped, so storage in memory would be lost',
  );
  if (hasEndedProcess) {
    for (const server of old.servers) server.crash();
    saved = saveLastStates(old);
    await old.launch();
    await untilNoneServes(old);
  }
  for (const { node } of old.servers) void node?.stop();
  await world.until('live', 'all nodes stop', () => old.servers.every(({ process }) => !process));
  const [source] = [...saved.indices].reduce((a, b) => (b[1] > a[1] ? b : a), [null, 0] as Choice);
  world.check('divergenceRecovery', source !== null, 'no node has written a backup');
  old.version = Math.max(...old.servers.map(({ version }) => version));
  old.servers = servers;
  const files = filesIn((source ?? world.rng.pick(servers)).volume, backupFolder);
  const minCount = Math.max(0, ...old.audit.acknowledged.map(({ count }) => count));
  const cluster = await startSuccessor(old, saved.path, files, minCount);
  await checkOneState(cluster);
  return cluster;
}

type Choice = readonly [Server | null, number];

interface LastStates {
  readonly path: string;
  /** The applied index of each node that has written its backup. */
  readonly indices: ReadonlyMap<Server, number>;
}

/** Lets each node write a backup when it has stopped. */
function saveLastStates({ world, servers }: Cluster): LastStates {
  const path = join(backupFolder, `at-${Math.round(world.clock.now())}`);
  const indices = new Map<Server, number>();
  for (const server of servers) {
    server.expectedFailure = /state is wrong/;
    server.beforeExit = (node) =>
      node.backup(path, { stale: true }).then(
        () => void indices.set(server, node.status().appliedIndex),
        () => {},
      );
  }
  return { path, indices };
}

/** At most one node can have the reference, so the cluster must soon commit nothing more. */
async function untilNoneServes({ world, audit }: Cluster): Promise<void> {
  await world.clock.advance(15_000);
  const { length } = audit.acknowledged;
  await world.clock.advance(3000);
  world.check('wrong', audit.acknowledged.length === length, 'diverged nodes still serve');
}

async function checkOneState({ world, servers }: Cluster): Promise<void> {
  const checksums = new Map<number, number>();
  await world.until('divergenceRecovery', 'all nodes have applied the same commands', () => {
    const states = servers.flatMap(({ process }) => process?.holder.state ?? []);
    for (const { count, checksum } of states) {
      const isSame = checksums.getOrInsert(count, checksum) === checksum;
      world.check(
        'divergenceRecovery',
        isSame,
        `two nodes have different states after ${count} commands`,
      );
    }
    return new Set(states.map(({ count }) => count)).size === 1;
  });
}
