/**
 * Tests that a low-capacity network clears its backlog after a stall, and that backoff does not delay recovery from a
 * partition.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { broadcast } from '../../src/maelstrom/workloads/sets.ts';
import { VirtualCluster } from './virtual-cluster.ts';

function start(size: number, seed = 5): Promise<VirtualCluster> {
  const latency = { meanMs: 1, distribution: 'constant' } as const;
  return VirtualCluster.start(size, latency, seed, () => ({}), broadcast);
}

/** Sends broadcasts and reads at a fixed rate, without waiting for replies. Returns a growing list of reply types. */
function load(cluster: VirtualCluster, rate: number): string[] {
  const replyTypes: string[] = [];
  let count = 0;
  cluster.clock.every(1000 / rate, () => {
    const node = cluster.names[count++ % cluster.names.length] ?? '';
    const request = count % 2 === 0 ? { type: 'broadcast', message: count } : { type: 'read' };
    void cluster.ask(node, request).then(({ body }) => replyTypes.push(body?.type ?? 'none'));
  });
  return replyTypes;
}

const stalls: {
  readonly [name: string]: (cluster: VirtualCluster, capacity: number) => Promise<void>;
} = {
  async 'a stall of 8 s at the start'(cluster) {
    cluster.limit(0);
    for (const name of cluster.names) cluster.restart(name);
    await cluster.clock.advance(8000);
  },
  async 'a stall of 30 s with a leader'(cluster) {
    cluster.limit(0);
    await cluster.clock.advance(30_000);
  },
  async 'three stalls of 4 s'(cluster, capacity) {
    for (const limit of [0, capacity, 0, capacity, 0]) {
      cluster.limit(limit);
      await cluster.clock.advance(4000);
    }
  },
};

for (const [size, capacity, rate] of [
  [3, 100, 30],
  [5, 200, 30],
  [7, 250, 15],
  [13, 150, 2],
  [25, 250, 2],
] as const) {
  for (const [name, stall] of Object.entries(stalls)) {
    test(`${size} nodes limited to ${capacity} messages per second serve all clients after ${name}`, async () => {
      const cluster = await start(size);
      const replyTypes = load(cluster, rate);
      await stall(cluster, capacity);
      cluster.limit(capacity);
      await cluster.clock.advance(30_000);
      replyTypes.length = 0;
      await cluster.clock.advance(10_000);
      assert.deepEqual(new Set(replyTypes), new Set(['broadcast_ok', 'read_ok']));
      assert.ok(cluster.congestion < capacity, `${cluster.congestion} messages are queued`);
    });
  }
}

for (const size of [3, 7, 25]) {
  test(`${size} nodes elect a leader within 500 ms after a minute of total isolation`, async () => {
    for (const seed of [100, 200, 300]) {
      const cluster = await start(size, seed);
      cluster.partition(new Map(cluster.names.map((name) => [name, new Set(cluster.names)])));
      await cluster.clock.advance(60_000);
      cluster.heal();
      await cluster.clock.advance(500);
      assert.ok(cluster.names.includes(cluster.leader));
    }
  });
}
