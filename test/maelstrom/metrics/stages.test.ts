/** The metrics that say where a request's time goes, and how many requests share a log entry. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { registerNodeMetrics } from '../../../src/maelstrom/node-metrics.ts';
import { linKv } from '../../../src/maelstrom/workloads/lin-kv.ts';
import { Registry } from '../../../src/observe/metrics/registry.ts';
import { VirtualCluster } from '../virtual-cluster.ts';
import { Scrape } from './scrape.ts';

const latencyMs = 10;

async function startCluster() {
  const registries = new Map<string, Registry>();
  const latency = { meanMs: latencyMs, distribution: 'constant' } as const;
  const cluster = await VirtualCluster.start(3, latency, 5, (name, clock) => {
    const registry = registries.getOrInsert(name, new Registry());
    return { observer: registerNodeMetrics(registry, linKv, '', () => 0, clock).workload };
  });
  const scrape = (name: string): Scrape => new Scrape(registries.get(name) ?? assert.fail());
  return { cluster, scrape };
}

/** Returns the milliseconds of each stage of writes, and checks that they add up to the writes' duration. */
function stagesOf(scrape: Scrape): number[] {
  const seconds = ['leader_wait', 'forwarding', 'replication', 'apply'].map(
    (stage) => scrape.value('kv_request_stage_seconds_total', { op: 'write', stage }) ?? Number.NaN,
  );
  const { sum } = scrape.histogram('kv_request_duration_seconds', { op: 'write' });
  assert.ok(Math.abs(seconds.reduce((a, b) => a + b) - sum) < 1e-6, `${seconds} of ${sum}`);
  return seconds.map((it) => Math.round(100 * it) * 10);
}

const write = { type: 'write', key: 1, value: 1 };

test('metrics: a write takes one round trip to replicate, and one more to forward', async () => {
  const { cluster, scrape } = await startCluster();
  const { leader, followers } = cluster;
  const [follower = ''] = followers;
  for (const node of [leader, follower]) await cluster.askAndWait(node, write);
  assert.deepEqual(stagesOf(scrape(leader)), [0, 0, 2 * latencyMs, 0]);
  assert.deepEqual(stagesOf(scrape(follower)), [0, 2 * latencyMs, 2 * latencyMs, 0]);
});

test('metrics: the time of a failover counts as waiting for a leader', async () => {
  const { cluster, scrape } = await startCluster();
  const [follower = ''] = cluster.followers;
  cluster.isolate(cluster.leader);
  assert.equal((await cluster.askAndWait(follower, write)).type, 'write_ok');
  const [waitMs = 0, ...others] = stagesOf(scrape(follower));
  assert.ok(waitMs >= 100 && others.every((ms) => ms <= 6 * latencyMs), `${waitMs}, ${others}`);
});

test('metrics: requests that arrive together count as one batch', async () => {
  const { cluster, scrape } = await startCluster();
  const { leader } = cluster;
  for (let key = 0; key < 8; key++) void cluster.write(leader, key, 1);
  await cluster.clock.advance(1000);
  const { count, sum } = scrape(leader).histogram('kv_batch_requests', { kind: 'command' });
  assert.equal(sum, 8);
  assert.ok(count < 8, `${count} batches`);
});
