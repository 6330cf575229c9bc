/** `startCluster`: members that a test stops, restarts and partitions. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '../../../src/store/client/index.ts';
import { type ClusterMember, startCluster } from '../../../src/store/embedded/index.ts';
import { hangMs } from '../../support/process.ts';

const longTimeout = { timeoutMs: hangMs };

/** Reads a key's value from one member's local state. */
async function valueAt(
  { endpoint }: ClusterMember,
  key: string,
  timeoutMs = hangMs,
): Promise<string | undefined> {
  const client = connect({ endpoints: [endpoint], timeoutMs });
  return client.get(key, { mayBeOld: true }).finally(() => client.close());
}

test('a test cluster survives a killed leader, which catches up when it restarts', async () => {
  await using cluster = await startCluster(3, { ...longTimeout, rootPassword: 'secret' });
  await cluster.client.put('key', 'before');
  const leader = await cluster.leader();
  await leader.kill();
  assert.equal(leader.isRunning, false);
  assert.notEqual(await cluster.leader(), leader);
  assert.equal(await cluster.client.get('key'), 'before');
  await Promise.all([leader.restart(), leader.restart()]);
  await assert.rejects(valueAt(leader, 'key'), /user name is empty/);
});

test('a test cluster keeps its data when all members crash and restart one by one', async () => {
  await using cluster = await startCluster(3, longTimeout);
  await cluster.client.put('key', 'kept');
  await Promise.all(cluster.members.map((member) => member.kill()));
  await assert.rejects(cluster.leader(), /no majority/);
  for (const member of cluster.members) await member.restart();
  assert.equal(await cluster.client.get('key'), 'kept');
  const last = cluster.members[2] as ClusterMember;
  await Promise.all([assert.rejects(last.restart(), /stopped during its restart/), last.kill()]);
  assert.equal(last.isRunning, false);
  await cluster.stop();
  await assert.rejects((cluster.members[0] as ClusterMember).restart(), /cluster has stopped/);
});

test('a partitioned test cluster member receives no writes, even after a restart, until heal()', async () => {
  await using cluster = await startCluster(3, longTimeout);
  const former = await cluster.leader();
  await cluster.partition(former);
  const leader = await cluster.leader();
  assert.notEqual(leader, former);
  const client = connect({ endpoints: [leader.endpoint], ...longTimeout });
  await client.put('key', 'new').finally(() => client.close());
  assert.equal(await valueAt(former, 'key'), undefined);
  await former.restart();
  // A restarted member serves requests only after it has caught up.
  await assert.rejects(valueAt(former, 'key', 500), /in time/);
  await cluster.heal();
  await leader.stop();
  // The quorum now depends on the member that was partitioned.
  assert.equal(await cluster.client.get('key'), 'new');
});

test('invalid test cluster arguments throw a TypeError that shows the usage', async () => {
  const start = startCluster as (...args: unknown[]) => Promise<unknown>;
  for (const size of [0, 10, 2.5, '3', { size: 3 }]) {
    await assert.rejects(start(size), {
      name: 'TypeError',
      message: /size must be an integer from 1 to 9/,
    });
  }
  await assert.rejects(start(3, { directory: 'data' }), /startCluster: unknown option directory/);
  await assert.rejects(start(3, { flags: ['--nonsense'] }), /unknown flag --nonsense/);
  await using cluster = await startCluster(2);
  const [a, b] = cluster.members;
  const partition = cluster.partition as (...args: unknown[]) => Promise<void>;
  for (const args of [[], ['n1'], [0], [[]], [[a, b]], [[a], [b]], [Promise.resolve(a)]]) {
    await assert.rejects(partition(...args), { name: 'TypeError', message: /members of one side/ });
  }
});
