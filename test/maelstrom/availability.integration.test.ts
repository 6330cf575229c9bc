/** Tests that lin-kv nodes keep serving clients while network links fail and recover. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { randomPartition } from '../../src/lab/model/faults/partitions.ts';
import type { Grudge } from '../../src/lab/model/network/maelstrom-network.ts';
import { Rng } from '../../src/lab/model/rng.ts';
import { deepUnless } from '../support/tiers.ts';
import { type TimedReply, VirtualCluster } from './virtual-cluster.ts';

/** For `ms`, writes at every node every 20 ms and reads in between. Waits for all replies. */
async function runLoad(cluster: VirtualCluster, ms: number): Promise<readonly TimedReply[]> {
  const pending: Promise<TimedReply>[] = [];
  await sendLoad(cluster, ms, pending);
  await cluster.clock.advance(1000);
  return await Promise.all(pending);
}

/** Like `runLoad`, without waiting for the replies. */
async function sendLoad(
  cluster: VirtualCluster,
  ms: number,
  pending: Promise<TimedReply>[],
): Promise<void> {
  for (let elapsed = 0; elapsed < ms; elapsed += 20) {
    for (const [key, name] of cluster.names.entries()) {
      pending.push(cluster.write(name, key, elapsed), cluster.read(name, 100));
    }
    await cluster.clock.advance(20);
  }
}

function isServed({ body }: TimedReply): boolean {
  // Key 100 is never written, so "key does not exist" counts as a successful read.
  return body !== null && (body.type.endsWith('_ok') || body['code'] === 20);
}

function maxLatencyMs(answers: readonly TimedReply[]): number {
  return Math.max(...answers.map(({ tookMs }) => tookMs));
}

for (const size of [3, 5]) {
  deepUnless(size === 3)(
    `${size} nodes in a majorities-ring partition serve all clients without an election`,
    async () => {
      const cluster = await VirtualCluster.start(size);
      await runLoad(cluster, 500);
      const terms = cluster.terms;
      cluster.partition(randomPartition('majorities-ring', cluster.names, new Rng(3)));
      const answers = await runLoad(cluster, 3000);
      assert.ok(answers.every(isServed));
      assert.ok(
        maxLatencyMs(answers) < 250,
        `the slowest request took ${maxLatencyMs(answers)} ms`,
      );
      assert.deepEqual(cluster.terms, terms);
    },
  );
}

test('one-way ring partitions that change every second delay clients only briefly', async () => {
  const cluster = await VirtualCluster.start(3);
  await runLoad(cluster, 500);
  const { terms } = cluster;
  const rng = new Rng(8);
  const pending: Promise<TimedReply>[] = [];
  for (let turn = 0; turn < 10; turn++) {
    cluster.partition(randomPartition('majorities-ring', cluster.names, rng));
    await sendLoad(cluster, 1000, pending);
  }
  await cluster.clock.advance(1000);
  const answers = await Promise.all(pending);
  assert.ok(answers.every(isServed));
  assert.ok(maxLatencyMs(answers) < 120, `the slowest request took ${maxLatencyMs(answers)} ms`);
  assert.deepEqual(cluster.terms, terms);
});

test('a node without a direct link to the leader still serves its clients', async () => {
  const cluster = await VirtualCluster.start(3);
  await runLoad(cluster, 500);
  const { leader, terms } = cluster;
  const [follower = ''] = cluster.followers;
  const bothWays: Grudge = new Map([
    [leader, new Set([follower])],
    [follower, new Set([leader])],
  ]);
  cluster.partition(bothWays);
  const answers = await runLoad(cluster, 2000);
  assert.ok(answers.every(isServed));
  assert.deepEqual(cluster.terms, terms);
});

test('messages are relayed around a broken link on a high-latency network', async () => {
  const cluster = await VirtualCluster.start(3, { meanMs: 50, distribution: 'exponential' });
  await runLoad(cluster, 3000);
  cluster.partition(randomPartition('majorities-ring', cluster.names, new Rng(3)));
  const answers = await runLoad(cluster, 3000);
  const served = answers.filter(isServed).length / answers.length;
  assert.ok(served > 0.9, `fraction of requests served: ${served}`);
});

test('an isolated node waits until near the deadline and then returns a definite error', async () => {
  const cluster = await VirtualCluster.start(3);
  await runLoad(cluster, 200);
  const [follower = ''] = cluster.followers;
  cluster.isolate(follower);
  await cluster.clock.advance(600);
  const write = cluster.write(follower, 1, 1);
  const read = cluster.read(follower, 1);
  await cluster.clock.advance(1000);
  for (const { body, tookMs } of [await write, await read]) {
    assert.equal(body?.['code'], 11);
    assert.ok(tookMs >= 940 && tookMs < 1000, `after ${tookMs} ms`);
  }
});

test('a request that arrives just before a partition heals is served afterwards', async () => {
  const cluster = await VirtualCluster.start(3);
  await runLoad(cluster, 200);
  for (const node of [cluster.followers[0] ?? '', cluster.leader]) {
    cluster.isolate(node);
    await cluster.clock.advance(1500);
    const write = cluster.write(node, 1, 1);
    const read = cluster.read(node, 1);
    await cluster.clock.advance(700);
    cluster.heal();
    await cluster.clock.advance(300);
    for (const { body } of [await write, await read]) assert.match(body?.type ?? '', /_ok$/);
  }
});

test('a leader that has lost its quorum appends no new entries', async () => {
  const cluster = await VirtualCluster.start(3);
  await runLoad(cluster, 200);
  const { leader } = cluster;
  cluster.isolate(leader);
  const first = cluster.write(leader, 1, 1);
  await cluster.clock.advance(100);
  assert.equal(
    cluster.replicas.get(leader)?.status().role,
    'leader',
    'the leader has not stepped down yet',
  );
  const second = cluster.write(leader, 1, 2);
  await cluster.clock.advance(1000);
  assert.equal((await first).body?.['code'], 0, 'the appended write gets an indefinite error');
  assert.equal((await second).body?.['code'], 11, 'the later write gets a definite error');
});
