/** A lin-kv node waits for a working leader on a slow network, as Maelstrom's clients do. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type NodeExtras, type TimedReply, VirtualCluster } from './virtual-cluster.ts';

async function clusterWith(meanMs: number, extras: NodeExtras = {}): Promise<VirtualCluster> {
  const cluster = await VirtualCluster.start(
    3,
    { meanMs, distribution: 'constant' },
    5,
    () => extras,
  );
  await cluster.clock.advance(20_000);
  return cluster;
}

async function writeAt(cluster: VirtualCluster, node = ''): Promise<TimedReply> {
  const answer = cluster.write(node, 1, 1);
  await cluster.clock.advance(5000);
  return await answer;
}

for (const latencyMs of [250, 300, 500, 900]) {
  test(`with a latency of ${latencyMs} ms, writes succeed at every node`, async () => {
    const cluster = await clusterWith(latencyMs);
    for (const node of cluster.names)
      assert.equal((await writeAt(cluster, node)).body?.type, 'write_ok');
  });
}

for (const [latencyMs, clientTimeoutMs] of [
  [1, 1000],
  [100, 1000],
  [300, 3000],
] as const) {
  test(`with a latency of ${latencyMs} ms, an isolated node returns an error before its client times out`, async () => {
    const cluster = await clusterWith(latencyMs);
    const [follower = ''] = cluster.followers;
    cluster.isolate(follower);
    await cluster.clock.advance(10_000);
    const { body, tookMs } = await writeAt(cluster, follower);
    assert.equal(body?.['code'], 11);
    assert.ok(tookMs < clientTimeoutMs, `${tookMs} ms`);
  });
}

test('among 15 nodes with a latency of 700 ms, a write succeeds at a follower', async () => {
  const cluster = await VirtualCluster.start(15, { meanMs: 700, distribution: 'constant' });
  await cluster.clock.advance(60_000);
  assert.equal((await writeAt(cluster, cluster.followers[0])).body?.type, 'write_ok');
});

test('with exponentially distributed latency, no request fails while the leader is stable', async () => {
  const cluster = await VirtualCluster.start(5, { meanMs: 200, distribution: 'exponential' });
  await cluster.clock.advance(20_000);
  const pending: Promise<TimedReply>[] = [];
  for (let count = 0; count < 200; count++) {
    pending.push(cluster.write(cluster.names[count % 5] ?? '', 1, count));
    await cluster.clock.advance(30);
  }
  await cluster.clock.advance(10_000);
  const replies = await Promise.all(pending);
  assert.ok(replies.some(({ tookMs }) => tookMs > 1300));
  assert.ok(replies.every(({ body }) => body?.type === 'write_ok'));
});

test('an explicit request timeout is not extended', async () => {
  const cluster = await clusterWith(300, { requestTimeoutMs: 950 });
  const { body } = await writeAt(cluster, cluster.followers[0]);
  assert.equal(body?.['code'], 0);
});
