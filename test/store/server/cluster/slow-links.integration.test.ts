/**
 * Bootstrap, membership changes and leadership transfers on high-latency, low-bandwidth and lossy links, in virtual
 * time.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { putRequest, putResponse } from '../../../../src/store/api/kv.ts';
import * as api from '../../../../src/store/api/maintenance.ts';
import { Isolation } from '../../../../src/store/server/member/isolation.ts';
import { type Machine, peerUrlOf } from '../../../rigs/store-simulator/machine.ts';
import { memberAt, WanCluster } from '../wan-cluster.ts';

const badLink = () => ({ roundTripMs: 600, bitsPerSecond: 1e6, loss: 0.02 });
const timerFlags = ['--heartbeat-interval=500', '--election-timeout=5000'];
const smallPut = putRequest.encode({ key: 'a', value: 'b' });

const isVoter = (at: Machine, node: string): boolean =>
  memberAt(at)
    .replica.status()
    .committedMembership.voters.some((voter) => voter === node);

for (const size of [3, 5]) {
  for (const flags of [[], timerFlags]) {
    test(`a cluster of ${size} on slow, lossy links adds and removes a member, with flags [${flags}]`, async () => {
      const cluster = await WanCluster.bootstrap({ size, flags, linkOf: badLink });
      await cluster.advance(6000);
      const [, follower] = cluster.byRole;
      const joining = cluster.add(size + 1);
      const addition = api.memberAddRequest.encode({
        peerURLs: [peerUrlOf(joining.name)],
        isLearner: true,
      });
      await cluster.call(7000, follower, 'Cluster/MemberAdd', addition, api.memberAddResponse);
      joining.extraFlags = ['--initial-cluster-state=existing'];
      joining.start();
      await cluster.until('joining the cluster', () => joining.process?.isReady, 30_000);
      const { id: ID, node } = memberAt(joining);
      const request = api.memberUpdateRequest.encode({ ID });
      await cluster.call(7000, follower, 'Cluster/MemberPromote', request, api.memberListResponse);
      assert.ok(isVoter(follower, node));
      await cluster.call(7000, follower, 'Cluster/MemberRemove', request, api.memberListResponse);
      assert.ok(!isVoter(follower, node));
    });

    test(`a cluster of ${size} on slow, lossy links transfers, stops and replaces its leader, with flags [${flags}]`, async () => {
      const cluster = await WanCluster.bootstrap({
        size,
        flags: [...flags, '--rejoin'],
        linkOf: badLink,
      });
      const [first, next] = cluster.byRole;
      const move = api.moveLeaderRequest.encode({ targetID: memberAt(next).id });
      await cluster.call(5000, first, 'Maintenance/MoveLeader', move, api.emptyMessage);
      assert.equal(memberAt(first).replica.leader, next.name);
      await cluster.advance(3000);
      const stopping = next.process?.incarnations?.stop();
      await cluster.within(5000, Promise.resolve(stopping));
      next.wipe();
      await cluster.call(5000, first, 'KV/Put', smallPut, putResponse);
      next.start();
      await cluster.until(
        'rejoining as a voter',
        () => next.process?.isReady && isVoter(first, next.name),
      );
    });
  }
}

test('a member that takes long to catch up publishes its name only once, and then becomes ready', async () => {
  const cluster = await WanCluster.bootstrap({
    size: 3,
    flags: ['--preferred-leader=n1'],
    linkOf: (...ends) => (ends.join().includes('n3') ? { bitsPerSecond: 1e6 } : {}),
  });
  const [leader, , behind] = cluster.machines as [Machine, Machine, Machine];
  await cluster.until(
    'the leadership transfer to n1',
    () => memberAt(behind).replica.leader === 'n1',
  );
  await cluster.advance(1000);
  behind.kill(false);
  for (const key of 'abcd') {
    const request = putRequest.encode({ key, value: 'x'.repeat(900_000) });
    await cluster.call(1000, leader, 'KV/Put', request, putResponse);
  }
  const { lastIndex } = memberAt(leader).replica.status();
  behind.start();
  await cluster.until(
    'catching up',
    () => behind.process?.isReady && behind.process.frontend !== null,
  );
  const entries = memberAt(leader).replica.status().lastIndex - lastIndex;
  assert.equal(entries, 2, 'expected one entry to open the session, and one to publish the name');
});

test('leadership returns to a high-latency preferred leader while clients write', async () => {
  const flags = ['--preferred-leader=n1'];
  const cluster = await WanCluster.bootstrap({
    size: 3,
    flags,
    linkOf: () => ({ roundTripMs: 600 }),
  });
  const [preferred, other] = cluster.machines as [Machine, Machine];
  preferred.kill(false);
  // The value is large enough that each put is proposed without waiting for the previous write batch.
  const request = putRequest.encode({ key: 'a', value: 'x'.repeat(140_000) });
  await cluster.advance(10_000);
  cluster.world.clock.every(
    200,
    () => void cluster.begin(other, 'KV/Put', request).catch(() => {}),
  );
  preferred.start();
  await cluster.until(
    'the leadership transfer to n1',
    () => memberAt(other).replica.leader === 'n1',
    30_000,
  );
});

test('with --election-timeout set, a member without a leader considers itself isolated after two to three timeouts', async () => {
  const cluster = await WanCluster.bootstrap({ size: 3, flags: timerFlags, linkOf: () => ({}) });
  const [, follower] = cluster.byRole;
  const member = memberAt(follower);
  let isIsolated = false;
  new Isolation(member, cluster.world.clock).onIsolated({ isOver: false }, () => {
    isIsolated = true;
  });
  cluster.hosts.partition([follower.address]);
  await cluster.until('detecting the loss of the leader', () => member.replica.leader === null);
  await cluster.advance(10_000);
  assert.ok(!isIsolated);
  await cluster.until('detecting the isolation', () => isIsolated, 5000);
});

test('a rejoining member corrects a stale peer address that it received at bootstrap', async (t) => {
  const cluster = await WanCluster.bootstrap({ size: 3, linkOf: () => ({}) });
  const { hosts } = cluster;
  const [, rejoining] = cluster.machines as [Machine, Machine];
  await cluster.advance(2000);
  const ask = hosts.ask.bind(hosts);
  const outdated = t.mock.method(hosts, 'ask', async (...args: Parameters<typeof ask>) => {
    const reply = await ask(...args);
    if (reply.kind !== 'answer') return reply;
    return { ...reply, text: reply.text.replace('//n3:', '//n3.old:') };
  });
  rejoining.loseDirectory();
  rejoining.peerUrl = 'http://n2.new:2380';
  rejoining.extraFlags = [
    '--rejoin',
    `--initial-cluster=n1=${peerUrlOf('n1')},n2=${rejoining.peerUrl}`,
  ];
  rejoining.start();
  await cluster.until('starting the member', () => Boolean(rejoining.process?.member));

  outdated.mock.restore();

  await cluster.until('rejoining the cluster', () => rejoining.process?.isReady);
});
