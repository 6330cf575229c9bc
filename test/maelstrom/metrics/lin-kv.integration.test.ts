/** Tests the client request metrics of lin-kv nodes, on virtual time. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { registerNodeMetrics } from '../../../src/maelstrom/node-metrics.ts';
import { linKv } from '../../../src/maelstrom/workloads/lin-kv.ts';
import { Registry } from '../../../src/observe/metrics/registry.ts';
import { type NodeExtras, VirtualCluster } from '../virtual-cluster.ts';
import { Scrape } from './scrape.ts';

interface MeasuredCluster {
  readonly cluster: VirtualCluster;
  readonly scrape: (name: string) => Scrape;
}

async function startMeasuredCluster(
  size: number,
  extras: NodeExtras = {},
): Promise<MeasuredCluster> {
  const registries = new Map<string, Registry>();
  const latency = { meanMs: 10, distribution: 'constant' } as const;
  const cluster = await VirtualCluster.start(size, latency, 5, (name, clock) => {
    const registry = new Registry();
    registries.set(name, registry);
    return {
      ...extras,
      observer: registerNodeMetrics(registry, linKv, '1.2.3', () => 0, clock).workload,
    };
  });
  const scrape = (name: string): Scrape => new Scrape(registries.get(name) ?? new Registry());
  return { cluster, scrape };
}

/** Awaits an action while advancing virtual time. */
async function advanceAndAwait<T>(
  { clock }: VirtualCluster,
  action: Promise<T>,
  ms = 1500,
): Promise<T> {
  await clock.advance(ms);
  return await action;
}

test('metrics: a lease read is counted as such and has no ReadIndex duration', async () => {
  const { cluster, scrape } = await startMeasuredCluster(3, { leaseReads: true });
  const { leader, followers } = cluster;
  const [follower = ''] = followers;
  await advanceAndAwait(cluster, cluster.read(leader, 1));
  await advanceAndAwait(cluster, cluster.read(follower, 1));
  const reads = (name: string, mode: string) =>
    scrape(name).value('raft_reads_total', { mode, result: 'served' });
  assert.equal(reads(leader, 'lease'), 1);
  assert.equal(reads(leader, 'read_index'), 0);
  assert.equal(scrape(leader).histogram('raft_read_index_duration_seconds').count, 0);
  // A follower has no lease of its own: it asks the leader.
  assert.equal(reads(follower, 'lease'), 0);
  assert.equal(reads(follower, 'read_index'), 1);
});

test('metrics: the receiving node counts requests by operation and error code', async () => {
  const { cluster, scrape } = await startMeasuredCluster(3);
  const [node = '', other = ''] = cluster.followers;
  await advanceAndAwait(cluster, cluster.read(node, 1));
  await advanceAndAwait(cluster, cluster.write(node, 1, 5));
  await advanceAndAwait(cluster, cluster.read(node, 1));
  const nodeScrape = scrape(node);
  const requests = (op: string, code: string) =>
    nodeScrape.value('kv_requests_total', { op, code });
  assert.deepEqual([requests('read', '20'), requests('read', 'ok')], [1, 1]);
  assert.deepEqual([requests('write', 'ok'), requests('write', '0')], [1, 0]);
  assert.equal(nodeScrape.histogram('kv_request_duration_seconds', { op: 'write' }).count, 1);
  assert.equal(nodeScrape.value('kv_requests_inflight'), 0);
  assert.equal(scrape(other).value('kv_requests_total', { op: 'write', code: 'ok' }), 0);
  // Only the receiving node counts a request, but every node stores the key.
  for (const name of cluster.names) assert.equal(scrape(name).value('kv_keys'), 1, name);
});

test('kv_size_bytes tracks the size of keys and values from the first scrape', async () => {
  const { cluster, scrape } = await startMeasuredCluster(1);
  const size = () => scrape('n0').value('kv_size_bytes');
  await advanceAndAwait(cluster, cluster.write('n0', 1, 12));
  assert.equal(size(), 3, 'the key 1 and the value 12 take 3 bytes');
  await advanceAndAwait(cluster, cluster.write('n0', 1, 12_345));
  await advanceAndAwait(cluster, cluster.write('n0', 22, 6));
  assert.equal(size(), 9);
});

test('metrics: a request that cannot be served counts as in flight until it times out', async () => {
  const { cluster, scrape } = await startMeasuredCluster(3);
  const { leader } = cluster;
  cluster.isolate(leader);
  const answer = cluster.write(leader, 1, 5);
  await cluster.clock.advance(500);
  assert.equal(scrape(leader).value('kv_requests_inflight'), 1);
  await advanceAndAwait(cluster, answer, 5000);
  const unknown = { op: 'write', code: '0' };
  assert.equal(scrape(leader).value('kv_requests_total', unknown), 1);
  assert.equal(scrape(leader).value('kv_requests_inflight'), 0);
});

test('metrics: a command that is retried after a lost reply counts as a duplicate on all nodes', async () => {
  const { cluster, scrape } = await startMeasuredCluster(3);
  const [follower = ''] = cluster.followers;
  // The leader commits with the third node, but its messages to the forwarding node are lost.
  cluster.partition(new Map([[follower, new Set([cluster.leader])]]));
  const answer = cluster.write(follower, 1, 5);
  await cluster.clock.advance(150);
  cluster.heal();
  await advanceAndAwait(cluster, answer, 3000);
  for (const name of cluster.names) {
    assert.ok((scrape(name).value('kv_duplicate_requests_total') ?? 0) >= 1, name);
  }
});
