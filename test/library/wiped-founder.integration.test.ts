/** The sole initial member of a cluster that has grown loses its directory, and starts before the others. */

import assert from 'node:assert/strict';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { eventLoopClock, freeAddresses, until } from '../cluster/transport/tcp-helpers.ts';
import { Sum } from './cluster.ts';
import { longTimeout, TcpCluster } from './tcp-cluster.ts';

/** Grows a cluster from a to a, b and c, adds 7, stops all nodes, and wipes a. */
async function clusterWithWipedFounder(t: TestContext) {
  const options = () => ({ machine: () => new Sum(), rejoinAs: 'voter' as const });
  const cluster = new TcpCluster(t, options, ['a']);
  const startOthers = () =>
    Promise.all(['b', 'c'].map((id) => cluster.start(id, { isJoining: true })));
  cluster.addresses = await freeAddresses('a', 'b', 'c');
  const nodes = [await cluster.start('a'), ...(await startOthers())];
  const grow = (): Promise<void> =>
    cluster.nodeOf('a').changeMembership(['a', 'b', 'c']).catch(grow);
  await grow();
  await cluster.nodeOf('a').command(7, longTimeout);
  for (const node of nodes) await node.query('sum', longTimeout);
  for (const node of nodes) await node.stop();
  await rm(join(cluster.root, 'a'), { recursive: true });
  return { cluster, startOthers };
}

test('a wiped initial member gives up its unused cluster, and rejoins', async (t) => {
  const { cluster, startOthers } = await clusterWithWipedFounder(t);
  const founder = await cluster.start('a');
  await founder.ready;
  await startOthers();
  await until('a has rejoined', () => founder.status().committedMembership.voters.length === 3);
  assert.equal(await founder.query('sum', longTimeout), 7);
  assert.doesNotMatch(founder.explain() + cluster.nodeOf('b').explain(), /rejected/);
});

test('a wiped initial member that has accepted a command stops, keeps it, and is reported', async (t) => {
  const { cluster, startOthers } = await clusterWithWipedFounder(t);
  const founder = await cluster.start('a');
  await founder.command(1, longTimeout);
  const others = await startOthers();
  assert.match(
    `${await founder.stopped}`,
    /belongs to another cluster.*move the directory of a away/,
  );
  assert.match(others.map((node) => node.explain()).join(), /rejected a: a belongs to the cluster/);
  for (const node of others) await node.stop();
  assert.equal(await (await cluster.start('a')).query('sum', longTimeout), 1);
});

test('a wiped initial member with isJoining bootstraps no cluster', async (t) => {
  const { cluster, startOthers } = await clusterWithWipedFounder(t);
  const founder = await cluster.start('a', { isJoining: true });
  await new Promise<void>((resolve) => eventLoopClock.after(3000, resolve));
  assert.match(founder.explain(), /waiting for a member of its cluster/);
  await startOthers();
  assert.equal(await founder.query('sum', longTimeout), 7);
});
