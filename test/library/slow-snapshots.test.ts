/** A node warns if it encodes a large snapshot at once. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { linesFormat } from '../../src/library/index.ts';
import { Sum } from './cluster.ts';
import { DurableCluster } from './durable-cluster.ts';

/** Its snapshot has as many MiB as its total. */
function machine() {
  const sum = new Sum();
  return {
    apply: (amount: number) => sum.apply(amount),
    query: () => sum.total,
    snapshot: () => Array(sum.total).fill('x'.repeat(2 ** 20)),
    restore: (items: string[]) => sum.restore(items.length),
  };
}

const options = { machine, nodes: ['a'], settings: { snapshotEntries: 1 }, compareStates: false };

test('a large JSON snapshot causes a warning that names linesFormat, until the state shrinks', async () => {
  const cluster = new DurableCluster(options);
  await cluster.start('a');
  await cluster.command('a', 33);
  await cluster.clock.advance(100);
  assert.deepEqual(cluster.warningsOf('a'), ['RAFTWRIGHT_SNAPSHOT_SLOW']);
  assert.match(cluster.node('a').explain(), /snapshot of 33 MiB .* linesFormat/);
  await cluster.command('a', -32);
  await cluster.clock.advance(100);
  assert.doesNotMatch(cluster.node('a').explain(), /linesFormat/);
});

test('a large snapshot with linesFormat causes no warning, and is restored', async () => {
  const snapshot = linesFormat<unknown>(
    (items) => items as string[],
    (items) => items,
  );
  const cluster = new DurableCluster({ ...options, formats: { snapshot } });
  await cluster.start('a');
  await cluster.command('a', 33);
  await cluster.clock.advance(100);
  const { snapshotIndex, appliedIndex } = cluster.node('a').status();
  assert.equal(snapshotIndex, appliedIndex);
  await cluster.start('a');
  assert.equal(await cluster.query('a'), 33);
  assert.deepEqual(cluster.warningsOf('a'), []);
});

test('linesFormat passes a snapshot of the default format to fromItems as a single item', async () => {
  const cluster = new DurableCluster(options);
  await cluster.start('a');
  await cluster.command('a', 2);
  await cluster.clock.advance(100);
  const snapshot = linesFormat<unknown>(
    (items) => items as string[],
    (items) => (Array.isArray(items[0]) ? items[0] : items),
  );
  await cluster.start('a', { formats: { snapshot }, machineVersion: 1 });
  assert.equal(await cluster.query('a'), 2);
});
