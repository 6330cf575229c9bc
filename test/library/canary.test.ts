/** A node with a newer machine version does not affect the others before the cluster runs that version. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { advanceUntilSettled, Sum } from './cluster.ts';
import { DurableCluster } from './durable-cluster.ts';

/** The log is full at 80 entries. */
const minSnapshotInterval = { snapshotEntries: 20, snapshotBytes: 0 };
const settings = { snapshotEntries: 10, trailingEntries: 2 };

/** Upgrades c, and makes it the preferred leader. Then stops b, and sends commands. */
async function withCanary(commands: number, more = {}): Promise<DurableCluster> {
  const options = { machine: () => new Sum(), machineVersion: 1, settings };
  const cluster = new DurableCluster(options, { minSnapshotInterval });
  await cluster.start('abc');
  await cluster.command('a', 0);
  await cluster.start('c', { machineVersion: 2, settings: { ...settings, ...more, priority: 1 } });
  await cluster.clock.advance(3000);
  assert.equal(cluster.node('a').leader, 'c');
  await cluster.node('b').stop();
  for (let count = 0; count < commands; count++) await cluster.command('a');
  return cluster;
}

test('an old node catches up from a canary, and the canary can be rolled back', async () => {
  const cluster = await withCanary(30);
  await cluster.start('b');
  assert.equal(await cluster.query('b'), 30);
  assert.equal(cluster.node('b').leader, 'c');
  await cluster.start('c');
  assert.equal(await cluster.query('c'), 30);
});

test('a node takes snapshots again when all members run its version', async () => {
  const cluster = await withCanary(30);
  const { snapshotIndex, appliedIndex } = cluster.node('c').status();
  assert.ok(snapshotIndex < appliedIndex - 30);
  await cluster.start('ab', { machineVersion: 2 });
  await cluster.ready('ab');
  for (let count = 0; count < 10; count++) await cluster.command('a');
  assert.ok(cluster.node('c').status().snapshotIndex > appliedIndex);
});

test('a canary whose log is full takes a snapshot, and leaves leadership to an old node', async () => {
  const cluster = await withCanary(120);
  assert.ok(cluster.node('c').status().snapshotIndex > 80);
  await cluster.start('b');
  assert.equal(await cluster.query('b'), 120);
  await cluster.clock.advance(10_000);
  assert.notEqual(cluster.node('b').leader, 'c');
  await assert.rejects(cluster.start('c'), /snapshot of machine version 2.* replace the node/);
  assert.equal(await cluster.command('a'), 121);
});

for (const maxSnapshotChunkBytes of [64, 65_536]) {
  test(`an old node refuses the snapshot of a canary in chunks of ${maxSnapshotChunkBytes} bytes, says why, and catches up from an old leader`, async () => {
    const cluster = await withCanary(120, { maxSnapshotChunkBytes });
    await cluster.clock.advance(3000);
    await advanceUntilSettled(cluster.clock, cluster.node('a').stop());
    await cluster.start('b');
    await cluster.clock.advance(5000);
    assert.match(cluster.node('b').explain(), /the snapshot of c has machine version 2/);
    await cluster.start('a');
    assert.equal(await cluster.query('b'), 120);
    assert.doesNotMatch(cluster.node('b').explain(), /machine version 2/);
  });
}

test('an upgraded node postpones its snapshot only while half of the heap is free', async () => {
  const heap = { usedBytes: 0, maxBytes: 2 ** 30 };
  const options = { machine: () => new Sum(), machineVersion: 1, settings };
  const cluster = new DurableCluster(options, { heap: () => heap });
  await cluster.start('abc');
  await cluster.command('a', 0);
  await cluster.node('c').stop();
  await cluster.start('ab', { machineVersion: 2 });
  for (let count = 0; count < 30; count++) await cluster.command('a');
  const { snapshotIndex, appliedIndex } = cluster.node('a').status();
  assert.ok(snapshotIndex < appliedIndex - 30);
  heap.usedBytes = heap.maxBytes / 2;
  await cluster.clock.advance(1500);
  assert.ok(cluster.node('a').status().snapshotIndex >= appliedIndex);
});
