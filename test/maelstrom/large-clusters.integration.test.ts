/** Delay and faults do not make nodes flood the network, in a cluster of any size. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { partitionShapes, randomPartition } from '../../src/lab/model/faults/partitions.ts';
import type { Latency } from '../../src/lab/model/network/latency.ts';
import { Rng } from '../../src/lab/model/rng.ts';
import { broadcast } from '../../src/maelstrom/workloads/sets.ts';
import { deepUnless } from '../support/tiers.ts';
import { VirtualCluster } from './virtual-cluster.ts';

/** The maximum messages per second of a node without client load: see docs/internals/protocol/network.md. */
const budget = 400;

function start(size: number, meanMs: number, seed = 5): Promise<VirtualCluster> {
  const latency: Latency = { meanMs, distribution: 'constant' };
  return VirtualCluster.start(size, latency, seed, () => ({}), broadcast);
}

/** Advances virtual time by `ms`, and returns the messages that the nodes exchanged during that time. */
async function sentIn(cluster: VirtualCluster, ms: number): Promise<VirtualCluster['sent']> {
  const before = cluster.messages;
  await cluster.clock.advance(ms);
  return cluster.sent.slice(before);
}

/** Runs one client per node that alternates broadcasts and reads, like Maelstrom's. Returns the request counts. */
async function runClients(
  cluster: VirtualCluster,
  ms: number,
): Promise<{ ok: number; all: number }> {
  const endMs = cluster.clock.now() + ms;
  const counts = { ok: 0, all: 0 };
  const clients = cluster.names.map(async (name, position) => {
    await new Promise<void>((resolve) => cluster.clock.after(20 * position, resolve));
    for (let turn = position; cluster.clock.now() < endMs; turn++) {
      const message = counts.all++;
      const request = turn % 2 === 0 ? { type: 'broadcast', message } : { type: 'read' };
      const { body } = await cluster.ask(name, request);
      if (body?.type.endsWith('_ok')) counts.ok++;
      await new Promise<void>((resolve) => cluster.clock.after(1 + (message % 50), resolve));
    }
  });
  await cluster.clock.advance(ms);
  let isOver = false;
  void Promise.all(clients).then(() => {
    isOver = true;
  });
  while (!isOver) await cluster.clock.advance(100);
  return counts;
}

test('25 nodes on a slow network answer every request with fewer than 20 messages per operation', async () => {
  const cluster = await start(25, 100);
  const { ok, all } = await runClients(cluster, 10_000);
  await cluster.clock.advance(5000);
  assert.equal(ok, all);
  assert.ok(all > 400, `${all} operations`);
  assert.ok(cluster.messages < 20 * all, `${cluster.messages / all} messages per operation`);
});

for (const size of [3, 9, 25]) {
  test(`${size} idle nodes send only heartbeats and heartbeat responses`, async () => {
    for (const latencyMs of [0.5, 100, 400]) {
      const cluster = await start(size, latencyMs);
      await cluster.clock.advance(15_000);
      const types = new Set((await sentIn(cluster, 10_000)).map(({ type }) => type));
      assert.deepEqual([...types].sort(), ['commitHint', 'heartbeatRequest', 'heartbeatResponse']);
    }
  });
}

for (const size of [3, 7, 9, 25, 60]) {
  deepUnless(size === 7 || size === 25)(
    `each of ${size} nodes stays below the message rate limit under any partition and latency`,
    async () => {
      for (const latencyMs of [0.5, 100, 3000]) {
        const cluster = await start(size, latencyMs);
        for (const shape of partitionShapes) {
          cluster.partition(randomPartition(shape, cluster.names, new Rng(size)));
          await cluster.clock.advance(3000);
        }
        const counts = new Map<string, number>();
        for (const { from, atMs } of cluster.sent) {
          const key = `${from} in second ${Math.floor(atMs / 1000)} at ${latencyMs} ms`;
          counts.set(key, (counts.get(key) ?? 0) + 1);
        }
        for (const [key, count] of counts) assert.ok(count <= budget, `${key}: ${count}`);
      }
    },
  );
}

test('an isolated follower causes less than one extra message per second per node', async () => {
  const cluster = await start(25, 100);
  await cluster.clock.advance(5000);
  const healthy = (await sentIn(cluster, 10_000)).length;
  cluster.isolate(cluster.followers[0] ?? '');
  const more = (await sentIn(cluster, 10_000)).length - healthy;
  assert.ok(more < 10 * 25, `${more} more messages`);
});

test('a failover among 25 nodes costs a few campaigns, not one for each node', async () => {
  for (const seed of [100, 200, 300]) {
    const cluster = await start(25, 100, seed);
    await cluster.clock.advance(3000);
    const { leader } = cluster;
    cluster.isolate(leader);
    const preVotes = (await sentIn(cluster, 2500)).filter(({ type }) => type === 'preVoteRequest');
    assert.ok(preVotes.length <= 8 * 24, `${preVotes.length} requests`);
    const other = cluster.names.find((name) => name !== leader) ?? '';
    assert.equal((await cluster.askAndWait(other, { type: 'read' })).type, 'read_ok');
  }
});

test('25 nodes in a majorities-ring partition serve all clients', async () => {
  const cluster = await start(25, 20);
  cluster.partition(randomPartition('majorities-ring', cluster.names, new Rng(3)));
  const { ok, all } = await runClients(cluster, 5000);
  assert.equal(ok, all);
});

for (const size of [5, 25]) {
  test(`${size} nodes serve all clients again within seconds of an overload`, async () => {
    const cluster = await start(size, 1);
    cluster.limit(4 * size);
    await runClients(cluster, 10_000);
    cluster.limit(3000);
    await cluster.clock.advance(5000);
    const { ok, all } = await runClients(cluster, 1000);
    assert.equal(ok, all);
    assert.ok(all > 3 * size, `${all} operations`);
  });
}

for (const [size, capacity] of [
  [5, 200],
  [25, 300],
] as const) {
  test(`${size} nodes keep serving on a network limited to ${capacity} messages per second`, async () => {
    const cluster = await start(size, 0.5);
    await runClients(cluster, 1000);
    cluster.limit(capacity);
    await runClients(cluster, 15_000);
    const { ok, all } = await runClients(cluster, 5000);
    assert.equal(ok, all);
    assert.ok(all > 75, `${all} operations`);
  });
}
