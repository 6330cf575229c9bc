/** Tests which state machine version is assigned to each command. */

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { startNode } from '../../src/library/index.ts';
import { hangMs } from '../support/process.ts';
import { temporaryDirectory } from '../system/package/packed.ts';
import { advanceUntilSettled, Sum } from './cluster.ts';
import { DurableCluster } from './durable-cluster.ts';

/** Returns the version of each command. */
class Echo extends Sum {
  override apply(_: number, version = 0): number {
    return version;
  }
}

const machine = (): Echo => new Echo();

for (const ids of ['abc', 'ab']) {
  test(`the first command of a new cluster gets the machine version if ${ids.length} of 3 nodes run`, async () => {
    const cluster = new DurableCluster({ machine, machineVersion: 2 });
    await cluster.start(ids);
    assert.equal(await cluster.command('b'), 2);
  });
}

for (const [version, options] of [{}, { machineVersion: 1 }].entries()) {
  test(`a new cluster uses machine version ${version} if one of its nodes runs it`, async () => {
    const cluster = new DurableCluster({ machine });
    await cluster.start('ab', { machineVersion: 2 });
    await cluster.start('c', options);
    assert.equal(await cluster.command('a'), version);
    assert.equal(await cluster.command('c'), version);
  });

  test(`an unfinished upgrade keeps machine version ${version}, and can be rolled back`, async () => {
    const cluster = new DurableCluster({ machine, ...options });
    await cluster.start('abc');
    await cluster.command('c');
    await cluster.node('c').stop();
    await cluster.start('ab', { machineVersion: 2 });
    await cluster.clock.advance(5000);
    assert.equal(await cluster.command('a'), version);
    await cluster.start('a');
    assert.equal(await cluster.command('a'), version);
    await cluster.start('c', { machineVersion: 2 });
    assert.equal(await cluster.command('c'), version);
    await cluster.start('a', { machineVersion: 2 });
    assert.equal(await cluster.command('a'), 2);
  });
}

test('a command sent right after a restart is applied with the current state machine version', async () => {
  const cluster = new DurableCluster({ machine, machineVersion: 2 });
  await cluster.start('abc');
  await cluster.command('a');
  for (const ids of ['a', 'b', 'c', 'abc']) {
    await cluster.start(ids);
    assert.equal(await cluster.command(ids.charAt(0)), 2);
  }
});

test('a command that is sent before its node has joined gets the current state machine version', async () => {
  const cluster = new DurableCluster({ machine, machineVersion: 2 });
  await cluster.start('abc');
  await cluster.start('d', { isJoining: true });
  const early = cluster.node('d').command(1);
  await advanceUntilSettled(cluster.clock, cluster.node('a').changeMembership([...'abcd']));
  assert.equal(await advanceUntilSettled(cluster.clock, early), 2);
});

test('a command forwarded by a follower that is unaware of an upgrade still gets the new state machine version', async () => {
  const cluster = new DurableCluster({ machine, machineVersion: 2, relaying: false });
  await cluster.start('ab');
  await cluster.start('c', { machineVersion: 1 });
  assert.equal(await cluster.command('a'), 1);
  cluster.network.isolate('a');
  const delayed = cluster.node('a').command(1);
  await cluster.start('c');
  assert.equal(await cluster.command('c'), 2);
  cluster.network.heal();
  assert.equal(await advanceUntilSettled(cluster.clock, delayed), 2);
});

test("a cluster restored from a backup keeps the backup's state machine version while one node is absent", async () => {
  const backup = join(temporaryDirectory(), 'backup');
  const options = { machine, machineVersion: 2 };
  const old = await startNode({ ...options, id: 'a', nodes: ['a'], storage: 'memory' });
  await old.backup(backup, { timeoutMs: hangMs }).finally(() => old.stop());
  const cluster = new DurableCluster({ ...options, backup });
  await cluster.start('ab');
  assert.equal(cluster.node('a').commandVersion, 2);
  assert.equal(await cluster.command('a'), 2);
});

test('commands keep their order while they wait for the state machine version to be known', async () => {
  const cluster = new DurableCluster({ machine: () => new Sum(), machineVersion: 2 });
  await cluster.start('abc');
  const sums: Promise<unknown>[] = [];
  while (sums.length < 600) {
    sums.push(cluster.node('b').command(1));
    await cluster.clock.advance(1);
  }
  const expected = sums.map((_, position) => position + 1);
  assert.deepEqual(await advanceUntilSettled(cluster.clock, Promise.all(sums)), expected);
});

test('nodes report their state machine versions even if waiting commands fill maxOpenRequests', async () => {
  const cluster = new DurableCluster({ machine, machineVersion: 2, maxOpenRequests: 1 });
  await cluster.start('abc');
  const sent = [...'abc'].map((id) => cluster.node(id).command(1));
  assert.equal(await advanceUntilSettled(cluster.clock, Promise.any(sent)), 2);
});
