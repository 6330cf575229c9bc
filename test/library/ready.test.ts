/** A ready node has applied everything that was committed before it started. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Sum } from './cluster.ts';
import { DurableCluster } from './durable-cluster.ts';

for (const ids of ['a', 'abc']) {
  test(`restarted nodes with slow disks become ready only after applying all committed entries: ${ids}`, async () => {
    const cluster = new DurableCluster({ machine: () => new Sum(), nodes: [...ids] });
    await cluster.start(ids);
    await cluster.command('a', 7);
    for (const store of cluster.stores.values()) {
      const write = store.write.bind(store);
      store.write = (data, done) => write(data, () => cluster.clock.after(50, () => done(null)));
    }
    await cluster.start(ids);
    const nodes = [...ids].map((id) => cluster.node(id));
    const sums = nodes.map((node) => node.ready.then(() => node.queryStale()));
    await cluster.ready(ids);
    for (const sum of sums) assert.equal(await sum, 7);
  });
}

test('a new state machine version is in effect on all nodes as soon as the last upgraded node is ready', async () => {
  const machine = () => Object.assign(new Sum(), { apply: (_: unknown, version = 0) => version });
  const cluster = new DurableCluster({ machine, machineVersion: 1 });
  await cluster.start('abc');
  for (const id of 'abc') {
    assert.equal(await cluster.command('a'), 1);
    await cluster.start(id, { machineVersion: 2 });
    await cluster.ready(id);
  }
  assert.equal(await cluster.command('a'), 2);
});
