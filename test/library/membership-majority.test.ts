/** A membership change must leave a working majority. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { advanceUntilSettled, leaderOf, startSumCluster } from './cluster.ts';

const refusal = { reason: 'invalid', mayHaveHappened: false, message: /no working majority/ };

async function startWithLeader() {
  const cluster = await startSumCluster({ compareStates: false });
  for (const node of cluster.nodes) await advanceUntilSettled(cluster.clock, node.command(1));
  const leader = leaderOf(cluster);
  const [running, down] = cluster.nodes.filter((node) => node !== leader);
  assert.ok(running !== undefined && down !== undefined);
  const settle = <T>(promise: Promise<T>) => advanceUntilSettled(cluster.clock, promise);
  return { ...cluster, leader, running, down, settle };
}

for (const downMs of [0, 6000]) {
  test(`changeMembership refuses to depend on a voter that has been down for ${downMs} ms`, async () => {
    const { clock, leader, running, down, settle } = await startWithLeader();
    await down.stop();
    await clock.advance(downMs);
    await assert.rejects(settle(running.changeMembership([leader.id, down.id])), refusal);
    await assert.rejects(settle(leader.changeMembership([down.id])), refusal);
    assert.equal(await settle(running.command(1)), 4);
    await settle(running.changeMembership([leader.id, running.id]));
  });
}

test('changeMembership refuses to depend on a learner that is up to date, but down', async () => {
  const { clock, leader, down, settle } = await startWithLeader();
  await settle(leader.changeMembership([leader.id], [down.id]));
  await clock.advance(1000);
  await down.stop();
  await assert.rejects(settle(leader.changeMembership([leader.id, down.id])), refusal);
  assert.equal(await settle(leader.command(1)), 4);
});

test('changeMembership keeps a voter that is down, if the others are a majority', async () => {
  const { leader, running, down, start, settle } = await startWithLeader();
  await down.stop();
  await start('d', { isJoining: true });
  await settle(leader.changeMembership([leader.id, down.id, 'd']));
  await running.stop();
  assert.equal(await settle(leader.command(1)), 4);
});
