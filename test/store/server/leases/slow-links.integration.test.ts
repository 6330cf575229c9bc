/** Leases and locks on high-latency, low-bandwidth and lossy links, on virtual time. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { lockRequest, lockResponse } from '../../../../src/store/api/concurrency.ts';
import { putRequest, putResponse } from '../../../../src/store/api/kv.ts';
import * as api from '../../../../src/store/api/lease.ts';
import type { Machine } from '../../../rigs/store-simulator/machine.ts';
import { memberAt, WanCluster } from '../wan-cluster.ts';

const keepAlive = 'Lease/LeaseKeepAlive';

const grant = (cluster: WanCluster, at: Machine, TTL: number) =>
  cluster.call(
    7000,
    at,
    'Lease/LeaseGrant',
    api.leaseGrantRequest.encode({ TTL }),
    api.leaseGrantResponse,
  );

async function renew(cluster: WanCluster, at: Machine, ID: bigint, ms: number): Promise<number> {
  const request = api.leaseRequest.encode({ ID });
  return (await cluster.call(ms, at, keepAlive, request, api.leaseKeepAliveResponse)).TTL;
}

function timeToLive(cluster: WanCluster, at: Machine, ID: bigint, ms: number) {
  const request = api.leaseTimeToLiveRequest.encode({ ID });
  return cluster.call(ms, at, 'Lease/LeaseTimeToLive', request, api.leaseTimeToLiveResponse);
}

const largePut = putRequest.encode({ key: 'large', value: 'x'.repeat(900_000) });

for (const [size, roundTrips] of [
  [3, 1],
  [5, 2],
] as const) {
  test(`in a high-latency cluster of ${size}, a follower renews a lease in ${roundTrips} × 600 ms`, async () => {
    const cluster = await WanCluster.bootstrap({ size, linkOf: () => ({ roundTripMs: 600 }) });
    const [leader, follower] = cluster.byRole;
    const { ID, TTL } = await grant(cluster, follower, 2);
    assert.equal(TTL, 3);
    const ms = 600 * roundTrips + 50;
    assert.equal(await renew(cluster, follower, ID, ms), 3);
    assert.equal((await timeToLive(cluster, follower, ID, ms)).grantedTTL, 3);
    assert.equal(await renew(cluster, leader, ID, 650), 3);
  });
}

test('a lease renewal succeeds even if reaching a quorum takes over a second', async () => {
  const cluster = await WanCluster.bootstrap({ size: 5, linkOf: () => ({ roundTripMs: 1200 }) });
  const [leader, follower] = cluster.byRole;
  const { ID } = await grant(cluster, leader, 600);
  assert.equal(await renew(cluster, follower, ID, 2500), 600);
  assert.equal(await renew(cluster, follower, ID, 2500), 600);
});

for (const size of [3, 5]) {
  test(`in a cluster of ${size} on slow, lossy links, a lock is held as long as it is renewed`, async () => {
    const linkOf = () => ({ roundTripMs: 600, bitsPerSecond: 1e6, loss: 0.02 });
    const cluster = await WanCluster.bootstrap({ size, linkOf });
    const [leader, follower] = cluster.byRole;
    const lock = (at: Machine, lease: bigint): Promise<Buffer> =>
      cluster.begin(at, '/v3lockpb.Lock/Lock', lockRequest.encode({ name: 'it', lease }));
    const { ID, TTL } = await grant(cluster, follower, 2);
    const responses: Promise<Buffer>[] = [];
    let renewedMs = 0;
    const stopRenewing = cluster.world.clock.every((1000 * TTL) / 3, () => {
      renewedMs = cluster.nowMs;
      responses.push(cluster.begin(follower, keepAlive, api.leaseRequest.encode({ ID })));
    });
    await cluster.within(7000, lock(follower, ID));
    const next = lock(leader, 0n).then(
      (response) => [lockResponse.decode(response), cluster.nowMs] as const,
    );
    await cluster.advance(60_000);
    stopRenewing();
    const [, takenMs] = await cluster.within(10_000, next);
    assert.ok(takenMs >= renewedMs + 1000 * TTL);
    for (const response of responses)
      assert.equal(api.leaseKeepAliveResponse.decode(await response).TTL, TTL);
  });
}

test('lease renewals do not wait for a large entry to commit, but a long lease gets a shorter TTL until then', async () => {
  const cluster = await WanCluster.bootstrap({ size: 3, linkOf: () => ({ bitsPerSecond: 1e6 }) });
  const [leader, follower] = cluster.byRole;
  const [short, long] = [await grant(cluster, leader, 5), await grant(cluster, leader, 600)];
  const put = cluster.begin(leader, 'KV/Put', largePut);
  await cluster.advance(500);
  for (const at of [leader, follower]) assert.equal(await renew(cluster, at, short.ID, 300), 5);
  assert.equal(await renew(cluster, follower, long.ID, 1300), 60);
  await cluster.within(10_000, put);
  await cluster.advance(100);
  assert.equal(await renew(cluster, follower, long.ID, 300), 600);
});

test('a lagging follower can renew a lease and report its TTL before it has applied the lease grant', async () => {
  const cluster = await WanCluster.bootstrap({
    size: 3,
    flags: ['--preferred-leader=n1'],
    linkOf: (...ends) => (ends.join().includes('n3') ? { bitsPerSecond: 1e6 } : {}),
  });
  const [near, , behind] = cluster.machines as [Machine, Machine, Machine];
  await cluster.until(
    'the leadership transfer to n1',
    () => memberAt(behind).replica.leader === 'n1',
  );
  await cluster.call(1000, near, 'KV/Put', largePut, putResponse);
  const { ID } = await grant(cluster, near, 30);
  assert.equal(await renew(cluster, behind, ID, 300), 30);
  const { TTL, grantedTTL } = await timeToLive(cluster, behind, ID, 300);
  assert.deepEqual([TTL, grantedTTL], [29, 30]);
  assert.equal(memberAt(behind).machine.leases.size, 0);
});

test('a partitioned leader renews no leases, and a follower retries with the next leader', async () => {
  const cluster = await WanCluster.bootstrap({ size: 3, linkOf: () => ({ roundTripMs: 100 }) });
  const [leader, follower] = cluster.byRole;
  const { ID } = await grant(cluster, leader, 5);
  cluster.hosts.partition([leader.address]);
  const refused = assert.rejects(
    cluster.begin(leader, keepAlive, api.leaseRequest.encode({ ID })),
    /no leader/,
  );
  assert.equal(await renew(cluster, follower, ID, 3000), 5);
  await cluster.within(8000, refused);
});

test("with etcd's timer flags, the minimum lease TTL matches etcd's", async () => {
  const flags = ['--heartbeat-interval=500', '--election-timeout=5000'];
  const cluster = await WanCluster.bootstrap({ size: 3, flags, linkOf: () => ({}) });
  assert.equal((await grant(cluster, cluster.byRole[1], 1)).TTL, 8);
});
