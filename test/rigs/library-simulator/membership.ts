/** Simulation steps in which membership changes meet failures and data loss. */

import { asNodeId } from '../../../src/raft/index.ts';
import type { Cluster } from './cluster.ts';
import { dataDirectory, type Server } from './server.ts';

const idsOf = (servers: readonly Server[]): string[] => servers.map(({ id }) => id);

function setMembers(
  cluster: Cluster,
  voters: readonly Server[],
  learners: readonly Server[] = [],
): Promise<void> {
  const what = `the voters are ${idsOf(voters)}`;
  return cluster.retry(
    what,
    (node) => node.changeMembership(idsOf(voters), idsOf(learners)),
    voters,
  );
}

/** Whether any of these servers has `server` among its voters or learners. */
const hasRole = (server: Server, role: 'voters' | 'learners', at: readonly Server[]): boolean =>
  at.some(({ node }) => node?.status().membership[role].includes(asNodeId(server.id)));

/** Stops one voter, and asks for a membership that needs it for a majority. The cluster must go on without it. */
export async function unsafeRemoval(cluster: Cluster): Promise<void> {
  const { world, audit } = cluster;
  const [down, kept] = cluster.shuffled();
  if (down === undefined || !kept?.node) return;
  down.crash();
  await world.sleepUpTo(world.rng.pick([1, 6000]));
  let hasEnded = false;
  const end = (): void => {
    hasEnded = true;
  };
  kept.node.changeMembership(idsOf([kept, down])).then(end, end);
  await world.until('quorum', 'the membership change ends', () => hasEnded);
  await world.clock.advance(1000);
  const { committedCount } = audit;
  const what = `a command is committed without ${down.id}`;
  await world.until('quorum', what, () => audit.committedCount > committedCount);
}

/** Demotes a voter, and wipes it. It must return as a learner, whatever its option `rejoinAs` says. */
export async function wipeLearner(cluster: Cluster): Promise<void> {
  const { world, servers } = cluster;
  const learner = world.rng.pick(servers);
  const voters = servers.filter((server) => server !== learner);
  await setMembers(cluster, voters, [learner]);
  learner.crash();
  learner.volume.remove(dataDirectory);
  await cluster.start();
  await world.sleepUpTo(3000);
  world.check('roles', !hasRole(learner, 'voters', voters), `${learner.id} has become a voter`);
  await setMembers(cluster, servers);
}

/** Wipes a server, and removes it while it asks to rejoin. It must stay out until it is added again. */
export async function removeRejoining(cluster: Cluster): Promise<void> {
  const { world, servers } = cluster;
  const removed = world.rng.pick(servers);
  const others = servers.filter((server) => server !== removed);
  removed.crash();
  removed.volume.remove(dataDirectory);
  removed.start();
  await world.sleepUpTo(7000);
  if (world.rng.chance(0.3)) removed.crash();
  await setMembers(cluster, others);
  await world.sleepUpTo(2000);
  const bystander = world.rng.pick(others);
  if (world.rng.chance(0.5)) bystander.crash();
  await cluster.launch();
  await world.clock.advance(15_000);
  const hasReturned = hasRole(removed, 'voters', others) || hasRole(removed, 'learners', others);
  world.check('roles', !hasReturned, `${removed.id} has returned after its removal`);
  await setMembers(cluster, servers);
}

/**
 * Stops all servers, wipes the first initial member, and starts it before the others. If it was the only initial member,
 * it bootstraps a second cluster, which it must give up. It gets no requests until then, because it would keep a command.
 */
export async function wipeFounder(cluster: Cluster): Promise<void> {
  const { world, servers, options } = cluster;
  const founder = servers.find(({ id }) => id === options.nodes[0]);
  // With a backup, a sole initial member has data at once, and stops when it meets its former cluster.
  if (founder === undefined || founder.backup !== null) return;
  // Give all members time to persist the founder's directory ID.
  await world.clock.advance(1000);
  for (const server of servers) server.crash();
  founder.volume.remove(dataDirectory);
  founder.getsRequests = options.nodes.length > 1;
  founder.start();
  await world.sleepUpTo(4000);
  await cluster.launch();
  const { committedCount } = cluster.audit;
  const hasRejoined = (): boolean =>
    (founder.node?.status().membership.voters.length ?? 0) > 1 &&
    (founder.process?.holder.state.count ?? 0) > committedCount;
  await world.until('single', `${founder.id} has rejoined its cluster`, hasRejoined);
  founder.getsRequests = true;
}

/** Adds servers to a cluster that began with one. */
export async function grow(cluster: Cluster, ids: readonly string[]): Promise<void> {
  const founders = cluster.servers;
  for (const id of ids) cluster.add(id);
  const voters = idsOf(cluster.servers);
  await cluster.retry('the cluster has grown', (node) => node.changeMembership(voters), founders);
  await cluster.start();
}
