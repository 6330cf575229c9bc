/** Across many network latencies, failover is fast, and there are no spurious elections. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Latency } from '../../src/lab/model/network/latency.ts';
import { deepUnless } from '../support/tiers.ts';
import { VirtualCluster } from './virtual-cluster.ts';

const networks: readonly Latency[] = [
  { meanMs: 0.5, distribution: 'constant' },
  { meanMs: 5, distribution: 'exponential' },
  { meanMs: 20, distribution: 'constant' },
  { meanMs: 20, distribution: 'exponential' },
  { meanMs: 50, distribution: 'uniform' },
  { meanMs: 100, distribution: 'constant' },
  { meanMs: 100, distribution: 'exponential' },
];

/** The failover time limit on a fast network. On a slow one, the limit is eight round trips. */
const boundMs = 300;

/** The time from isolating the leader until the other nodes acknowledge a write. */
async function failoverMs(latency: Latency, seed: number): Promise<number> {
  const cluster = await VirtualCluster.start(3, latency, seed);
  await cluster.clock.advance(1000 + 30 * latency.meanMs + 17 * seed);
  const { leader } = cluster;
  const others = cluster.names.filter((name) => name !== leader);
  cluster.isolate(leader);
  const startMs = cluster.clock.now();
  let endMs: number | null = null;
  for (let count = 0; endMs === null && count < 1000; count++) {
    for (const name of others) {
      void cluster.write(name, 1, count).then(({ body }) => {
        if (body?.type === 'write_ok') endMs ??= cluster.clock.now();
      });
    }
    await cluster.clock.advance(10);
  }
  return (endMs ?? Number.POSITIVE_INFINITY) - startMs;
}

for (const [at, latency] of networks.entries()) {
  const { meanMs, distribution } = latency;
  const name = `${meanMs} ms, ${distribution}`;
  const runsByDefault = at === 0 || at === 3;

  deepUnless(runsByDefault)(
    `latency ${name}: writes resume within 300 ms or eight round trips of losing the leader`,
    async () => {
      const times: number[] = [];
      for (let seed = 1; seed <= 20; seed++) times.push(await failoverMs(latency, seed));
      const median = times.sort((a, b) => a - b)[10] ?? Number.NaN;
      // The leader's last messages may still be in flight, and some of them arrive late.
      const lateMs = distribution === 'exponential' ? 3 * meanMs : meanMs;
      const limitMs = Math.max(boundMs, 8 * 2 * meanMs) + lateMs;
      assert.ok(median <= limitMs, `${median} ms: ${times.join(' ')}`);
    },
  );

  deepUnless(runsByDefault)(
    `latency ${name}: no spurious election occurs in ten minutes`,
    async () => {
      const cluster = await VirtualCluster.start(3, latency);
      await cluster.clock.advance(5000);
      const { terms } = cluster;
      for (let minute = 0; minute < 10; minute++) {
        await cluster.clock.advance(60_000);
        await Promise.all([cluster.write('n0', 1, minute), cluster.clock.advance(2000)]);
      }
      assert.deepEqual(cluster.terms, terms);
    },
  );
}

test('a lightly loaded cluster sends fewer than five messages per operation', async () => {
  const cluster = await VirtualCluster.start(3);
  await cluster.clock.advance(5000);
  const before = cluster.messages;
  const count = 1200;
  for (let operation = 0; operation < count; operation++) {
    // Gaps from 0 to 200 ms, 100 ms on average; half of the requests are reads.
    await cluster.clock.advance((operation * 79) % 201);
    const node = cluster.names[operation % 3] ?? '';
    const isRead = Math.floor(operation / 3) % 2 === 0;
    void (isRead ? cluster.read(node, 1) : cluster.write(node, 1, operation));
  }
  const perOperation = (cluster.messages - before) / count;
  assert.ok(perOperation < 5, `${perOperation} messages per operation`);
});
