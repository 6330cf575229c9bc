/** The nodes of a cluster take their snapshots at different indices, so that a slow one does not block a majority. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Network } from '../../src/library/index.ts';
import { Sum } from './cluster.ts';
import { DurableCluster } from './durable-cluster.ts';

const ids = ['a', 'b', 'c'];

/** Sends commands, and returns the indices of the snapshots that each node takes meanwhile. */
async function snapshotsDuring(
  cluster: DurableCluster,
  commands: number,
  command: unknown = 1,
): Promise<number[][]> {
  const latest = (id: string): number => cluster.node(id).status().snapshotIndex;
  const seen = ids.map((id) => new Set([latest(id)]));
  for (let count = 0; count < commands; count++) {
    await cluster.command('a', command);
    for (const [position, id] of ids.entries()) seen[position]?.add(latest(id));
  }
  return seen.map((indices) => [...indices].slice(1));
}

function gapsOf(indices: readonly number[]): number[] {
  const sorted = indices.toSorted((a, b) => a - b);
  return sorted.slice(1).map((index, at) => index - (sorted[at] ?? 0));
}

test('voters take turns at snapshots, also after restarts and after receiving a snapshot', async () => {
  const settings = { snapshotEntries: 30, trailingEntries: 2 };
  const cluster = new DurableCluster({ machine: () => new Sum(), settings, compareStates: false });
  const assertTurns = async (): Promise<void> => {
    await cluster.ready('abc');
    await snapshotsDuring(cluster, 30);
    const indices = await snapshotsDuring(cluster, 150);
    assert.deepEqual(new Set(gapsOf(indices.flat())), new Set([10]));
    assert.deepEqual(new Set(indices.flatMap(gapsOf)), new Set([30]));
  };
  await cluster.start('ab');
  // The order of `nodes` does not matter.
  await cluster.start('c', { nodes: ['c', 'a', 'b'] });
  await assertTurns();
  await cluster.start('abc');
  await assertTurns();
  await cluster.node('c').stop();
  await snapshotsDuring(cluster, 70);
  await cluster.start('c');
  await assertTurns();
});

test('voters use different shares of snapshotBytes, and none exceeds it', async () => {
  const machine = () => Object.assign(new Sum(), { apply: () => 0 });
  const settings = { snapshotBytes: 1_000_000 };
  const cluster = new DurableCluster({ machine, settings, compareStates: false });
  await cluster.start('abc');
  const indices = await snapshotsDuring(cluster, 420, 'x'.repeat(10_000));
  const intervals = indices.map((own) => [...new Set(gapsOf(own))]);
  assert.deepEqual(intervals, [[100], [89], [79]]);
});

test('a failed staggered snapshot is retried in the next interval, not at once', async () => {
  let attempts = 0;
  class Failing extends Sum {
    override snapshot(): number {
      if (this.total === 0) return 0;
      attempts++;
      throw new Error('no snapshot');
    }
  }
  const settings = { snapshotEntries: 30 };
  const cluster = new DurableCluster({
    machine: () => new Failing(),
    settings,
    compareStates: false,
  });
  await cluster.start('abc');
  await snapshotsDuring(cluster, 60);
  assert.equal(attempts, 2 * ids.length);
});

test('a node takes snapshots although a received one covers the start of its session', async () => {
  const settings = { snapshotEntries: 1, trailingEntries: 0 };
  const cluster = new DurableCluster({ machine: () => new Sum(), settings });
  await cluster.start('ab');
  for (let count = 0; count < 5; count++) await cluster.command('a');
  // While snapshots are lost, c opens its session before it has any state.
  let isLossy = true;
  let taken = 0;
  const lossy: Network = {
    maxMessageBytes: cluster.network.maxMessageBytes,
    open: (place) =>
      cluster.network.open({
        ...place,
        receive(from, bytes) {
          if (!isLossy || !Buffer.from(bytes).includes('ledger1')) place.receive(from, bytes);
        },
      }),
  };
  await cluster.start('c', { network: lossy, observer: { onSnapshotTaken: () => void taken++ } });
  await cluster.clock.advance(3000);
  for (let count = 0; count < 20; count++) await cluster.command('a');
  isLossy = false;
  await cluster.ready('c');
  for (let count = 0; count < 5; count++) await cluster.command('a');
  assert.ok(taken > 0);
});
