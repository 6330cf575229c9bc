import assert from 'node:assert/strict';
import { test } from 'node:test';
import { putRequest, rangeRequest, rangeResponse } from '../../../../src/store/api/kv.ts';
import { drainMethod } from '../../../../src/store/api/maintenance.ts';
import { watchRequest } from '../../../../src/store/api/watch.ts';
import { Connection } from '../../../rigs/store-simulator/connection.ts';
import type { Machine } from '../../../rigs/store-simulator/machine.ts';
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

for (const ending of ['stops', 'is drained'] as const) {
  test(`a leader that ${ending} disconnects its clients only after the others know its successor`, async () => {
    const cluster = await WanCluster.bootstrap({ size: 3, linkOf: () => ({ roundTripMs: 80 }) });
    await cluster.advance(2000);
    const [leader, ...others] = cluster.byRole;
    const { process } = leader;
    assert.ok(process?.frontend);
    const { node } = memberAt(leader);
    const connection = new Connection(process, process.frontend, Number.POSITIVE_INFINITY);
    let known: (string | null)[] = [];
    const onEnd = (): void => {
      known = others.map((it) => memberAt(it).replica.leader);
    };
    const options = {
      credentials: null,
      timeoutMs: Number.POSITIVE_INFINITY,
      onMessage() {},
      onEnd,
    };
    connection
      .call('/etcdserverpb.Watch/Watch', options)
      .send(watchRequest.encode({ progressRequest: {} }));

    if (ending === 'stops') leader.stop();
    else cluster.begin(leader, drainMethod, new Uint8Array(0)).catch(() => {});
    await cluster.until('ending the watch', () => known.length > 0, 1000);

    for (const successor of known) assert.ok(successor !== null && successor !== node);
  });
}

test('a leader stops even if its successor never wins the election', async () => {
  const cluster = await WanCluster.bootstrap({ size: 3, linkOf: () => ({ roundTripMs: 80 }) });
  await cluster.advance(2000);
  const [leader, ...others] = cluster.byRole;
  const { replica } = memberAt(leader);
  leader.isKeptDown = true;
  leader.stop();
  await cluster.until('stepping down', () => replica.leader === null);
  for (const machine of others) {
    machine.isKeptDown = true;
    machine.kill(true);
  }
  await cluster.until('shutdown', () => leader.process === null, 5000);
});
