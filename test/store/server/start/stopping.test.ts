import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Machine } from '../../../../src/lab/simulate/store/machine.ts';
import { putRequest, rangeRequest, rangeResponse } from '../../../../src/store/api/kv.ts';
import { memberAt, WanCluster } from '../wan-cluster.ts';

async function startCluster(size: number) {
  const thresholds = { segmentBytes: 50_000, leastFileBytes: 1000, reserveBytes: 50_000 };
  const cluster = await WanCluster.bootstrap({ size, linkOf: () => ({}), thresholds });
  const all = rangeRequest.encode({ key: '\0', rangeEnd: '\0' });
  return {
    cluster,
    put: (machine: Machine, key: string) =>
      cluster.within(5000, cluster.begin(machine, 'KV/Put', putRequest.encode({ key }))),
    countAt: async (machine: Machine) =>
      (await cluster.call(5000, machine, 'KV/Range', all, rangeResponse)).count,
    async stop(machine: Machine) {
      machine.isKeptDown = true;
      machine.stop();
      await cluster.until('shutdown', () => machine.process === null, 5000);
    },
    async start(...machines: readonly Machine[]) {
      for (const machine of machines) {
        machine.isKeptDown = false;
        machine.start();
      }
      await cluster.until('startup', () => machines.every(({ process }) => process?.isReady));
    },
  };
}

test('a member replays no log entries after a graceful shutdown', async () => {
  const { cluster, put, countAt, stop, start } = await startCluster(3);
  for (const [at, machine] of cluster.byRole.entries()) {
    await put(machine, machine.name);
    assert.equal(await countAt(machine), at + 1);
    const { appliedIndex } = memberAt(machine).replica.status();

    await stop(machine);
    await start(machine);

    assert.ok(memberAt(machine).replica.status().snapshotIndex >= appliedIndex);
    assert.equal(await countAt(machine), at + 1);
  }
});

test('after a full cluster restart, a slightly lagging member catches up from the log, without a snapshot', async () => {
  const { cluster, put, countAt, stop, start } = await startCluster(3);
  const [leader, behind, third] = cluster.byRole as [Machine, Machine, Machine];
  await stop(behind);
  await put(leader, 'missed');
  await countAt(third);
  await stop(third);
  await stop(leader);

  await start(leader, behind, third);

  assert.equal(await countAt(behind), 1);
  assert.equal(behind.process?.counts.snapshots, 0);
});

test('a member without disk space for its shutdown snapshot still stops, and loses no data', async () => {
  const { cluster, put, countAt, stop, start } = await startCluster(1);
  const [machine] = cluster.machines as [Machine];
  await put(machine, 'kept');
  const { capacityBytes } = machine.volume;
  machine.volume.capacityBytes = 1000;

  await stop(machine);
  machine.volume.capacityBytes = capacityBytes;
  await start(machine);

  assert.equal(memberAt(machine).replica.status().snapshotIndex, 0);
  assert.equal(await countAt(machine), 1);
});
