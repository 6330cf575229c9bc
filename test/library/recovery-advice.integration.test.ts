/** Checks that the recovery advice in docs/library and in error messages works, unless other tests cover it. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { LocalNetwork, TcpNetwork } from '../../src/library/index.ts';
import { realClock } from '../../src/replica/index.ts';
import { freeAddresses, sleep, until } from '../cluster/transport/tcp-helpers.ts';
import { repositoryFile } from '../support/process.ts';
import { advanceUntilSettled, Sum, type SumOptions } from './cluster.ts';
import { DurableCluster } from './durable-cluster.ts';
import {
  filesEndingIn,
  firstFileEndingIn,
  flipBit,
  longTimeout,
  TcpCluster,
} from './tcp-cluster.ts';

type SumTcpCluster = TcpCluster<number, 'sum' | 'nonsense', number, number>;

const machine = (): Sum => new Sum();
const rejoining = { rejoinAs: 'voter' } as const;
const settings = { snapshotEntries: 10, trailingEntries: 2 };
/** Virtual time within which a state comparison completes. */
const comparisonMs = 8000;

/** Doubles the amounts of commands from `minVersion` on. */
const doublingFrom = (minVersion: number) => (): Sum =>
  new (class extends Sum {
    override apply(amount: number, version = 0): number {
      return super.apply(version >= minVersion ? 2 * amount : amount);
    }
  })();

/** Starts one node for each letter, and reserves addresses for the rest of `a` to `e`. The sum is 5. */
async function startCluster(
  t: TestContext,
  ids: string,
  options: Partial<SumOptions> = {},
): Promise<SumTcpCluster> {
  const cluster: SumTcpCluster = new TcpCluster(t, () => ({ machine, ...options }), [...ids]);
  cluster.addresses = await freeAddresses(...'abcde');
  for (const id of ids) await cluster.start(id);
  for (const id of ids) await cluster.nodeOf(id).ready;
  await cluster.nodeOf('a').command(5, longTimeout);
  await assertSum(cluster, ids, 5);
  return cluster;
}

async function assertSum(cluster: SumTcpCluster, ids: string, sum: number): Promise<void> {
  for (const id of ids) assert.equal(await cluster.nodeOf(id).query('sum', longTimeout), sum, id);
}

async function stop(cluster: SumTcpCluster, ids: string): Promise<void> {
  for (const id of ids) await cluster.nodeOf(id).stop();
}

/** Retries, because a slow disk can cause an election or delay a learner. */
async function setVoters(cluster: SumTcpCluster, ids: string): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    await cluster.nodeOf('a').query('sum', longTimeout);
    try {
      await cluster.nodeOf('a').changeMembership([...ids]);
      return;
    } catch (error) {
      if (attempt === 20) throw error;
    }
    await sleep(1000);
  }
}

const untilExplained = (cluster: SumTcpCluster, id: string, advice: RegExp): Promise<void> =>
  until(`${id} explains ${advice}`, () => advice.test(cluster.nodeOf(id).explain()));

/** Starts nodes of a new cluster, from the backup with this name, if any. */
async function recover(cluster: SumTcpCluster, ids: string, backup: string | null): Promise<void> {
  for (const id of ids) {
    await cluster.start(id, {
      cluster: 'recovered',
      storage: { directory: join(cluster.root, 'new', id) },
      ...(backup !== null && { backup: join(cluster.root, backup) }),
    });
  }
}

const wal = (...args: string[]) =>
  spawnSync(process.execPath, [repositoryFile('bin/raftwright'), 'wal', ...args], {
    encoding: 'utf8',
  });

async function addOnes(cluster: DurableCluster, count: number): Promise<void> {
  for (let sent = 0; sent < count; sent++) await cluster.command('a', 1);
}

test('a node can move to a new address after its peer has called moveNode', async (t) => {
  const cluster = await startCluster(t, 'ab');
  const network = new TcpNetwork({ addresses: cluster.addresses });
  await cluster.start('a', { network });
  const { a = '', e: moved = '' } = cluster.addresses;
  network.moveNode('b', moved);
  cluster.addresses = { a, b: moved };
  await cluster.start('b');
  await assertSum(cluster, 'ab', 5);
});

test('a node that was started on an empty directory votes again once restarted on its original directory', async (t) => {
  const cluster = await startCluster(t, 'abc');
  await cluster.start('c', { storage: { directory: join(cluster.root, 'empty') } });
  await untilExplained(cluster, 'c', /Start this node on its up-to-date directory/);
  await (await cluster.start('c')).ready;
  await stop(cluster, 'b');
  assert.equal(await cluster.nodeOf('c').command(1, longTimeout), 6);
});

test('a wiped node votes again after it is removed from the cluster and added back', async (t) => {
  const cluster = await startCluster(t, 'abc');
  await cluster.start('c', { storage: { directory: join(cluster.root, 'empty') } });
  await untilExplained(cluster, 'c', /remove it and add it again/);
  await setVoters(cluster, 'ab');
  await setVoters(cluster, 'abc');
  await stop(cluster, 'b');
  assert.equal(await cluster.nodeOf('c').command(1, longTimeout), 6);
});

test('a lost node is replaced in one step, and its replacement restarts with isJoining', async (t) => {
  const cluster = await startCluster(t, 'abc');
  await stop(cluster, 'c');
  await cluster.start('d', { isJoining: true });
  await untilExplained(cluster, 'd', /changeMembership/);
  await setVoters(cluster, 'abd');
  await assert.rejects(cluster.start('d'), /isJoining/);
  await (await cluster.start('d', { isJoining: true })).ready;
  await stop(cluster, 'b');
  assert.equal(await cluster.nodeOf('d').command(1, longTimeout), 6);
});

test('a corrupt voter in a two-node cluster can be replaced while it runs', async (t) => {
  const cluster = await startCluster(t, 'ab', rejoining);
  await cluster.corruptLog('b');
  await cluster.untilReported('b', /only in a cluster of three or more voters/);
  await cluster.start('d', { isJoining: true });
  await setVoters(cluster, 'abd');
  await setVoters(cluster, 'ad');
  await stop(cluster, 'b');
  assert.equal(await cluster.nodeOf('d').command(1, longTimeout), 6);
});

test("a two-node cluster recovers from the intact node's directory if the other cannot start", async (t) => {
  const cluster = await startCluster(t, 'ab', rejoining);
  await stop(cluster, 'ab');
  await cluster.corruptLog('b');
  await assert.rejects(cluster.start('b'), /only in a cluster of three or more voters/);
  await recover(cluster, 'ba', 'a');
  await assertSum(cluster, 'ab', 5);
});

test('a cluster in which most nodes are corrupt can still write a backup, and replace those nodes one at a time', async (t) => {
  const cluster = await startCluster(t, 'abc');
  for (const id of 'bc') await cluster.corruptLog(id);
  for (const id of 'bc') await cluster.untilReported(id, /is damaged/);
  await cluster.nodeOf('b').backup(join(cluster.root, 'backup'), longTimeout);
  for (const id of 'de') await cluster.start(id, { isJoining: true });
  await setVoters(cluster, 'acd');
  await stop(cluster, 'b');
  await setVoters(cluster, 'ade');
  await stop(cluster, 'c');
  await assertSum(cluster, 'de', 5);
  await stop(cluster, 'ade');
  await recover(cluster, 'abc', 'backup');
  await assertSum(cluster, 'abc', 5);
});

test('a corrupt node heals once a stopped peer is started, and its quarantined files can then be deleted', async (t) => {
  const cluster = await startCluster(t, 'abc', rejoining);
  await stop(cluster, 'bc');
  await cluster.corruptLog('c');
  await cluster.start('c');
  await cluster.untilReported('c', /Start the nodes that do not respond/);
  await cluster.start('b');
  await cluster.untilReported('c', /intact again/);
  rmSync(join(cluster.root, 'c', 'damaged'), { recursive: true });
  await cluster.start('c');
  await assertSum(cluster, 'c', 5);
});

test('a node too corrupt to verify that its directory is its own can rejoin after the directory is moved away', async (t) => {
  const cluster = await startCluster(t, 'abc', rejoining);
  const directory = join(cluster.root, 'c');
  await stop(cluster, 'c');
  for (const file of [...filesEndingIn(directory, '.json'), ...filesEndingIn(directory, '.wal')])
    await flipBit(file, 0);
  await assert.rejects(
    cluster.start('c'),
    /move .* away, and start the node with the option rejoinAs/,
  );
  renameSync(directory, join(cluster.root, 'moved'));
  await (await cluster.start('c')).ready;
  await assertSum(cluster, 'c', 5);
});

test('a corrupt node in a cluster that does not use TcpNetwork can be replaced by a new node', async (t) => {
  // Neither LocalNetwork nor the cluster's clock keeps the process alive.
  t.after(realClock.every(1000, () => {}));
  const cluster = await startCluster(t, 'abc', { network: new LocalNetwork({ delayMs: 0 }) });
  await stop(cluster, 'c');
  await cluster.corruptLog('c');
  await assert.rejects(cluster.start('c'), /Replace this node/);
  await cluster.start('d', { isJoining: true });
  await setVoters(cluster, 'abd');
  await assertSum(cluster, 'd', 5);
});

test('the node of a single-node cluster starts after its corrupt cluster.json is deleted', async (t) => {
  const cluster = await startCluster(t, 'a');
  const file = join(cluster.root, 'a', 'cluster.json');
  // Without cluster.json, the node assumes that every configured address is a voter, so list only its own.
  cluster.addresses = await freeAddresses('a');
  await stop(cluster, 'a');
  await flipBit(file, 30);
  await assert.rejects(cluster.start('a'), /Delete cluster\.json/);
  rmSync(file);
  assert.equal(await (await cluster.start('a')).command(1, longTimeout), 6);
});

test('a node starts after a missing log segment is put back', async (t) => {
  const cluster = await startCluster(t, 'a');
  await stop(cluster, 'a');
  const segment = firstFileEndingIn(join(cluster.root, 'a'), '.wal');
  renameSync(segment, join(cluster.root, 'moved'));
  await assert.rejects(cluster.start('a'), /missing/);
  renameSync(join(cluster.root, 'moved'), segment);
  assert.equal(await (await cluster.start('a')).command(1, longTimeout), 6);
});

test('a wal repair that loses no data can be undone, and peers accept the repaired node', async (t) => {
  const cluster = await startCluster(t, 'ab');
  const directory = join(cluster.root, 'b');
  const file = join(directory, 'store.json');
  await stop(cluster, 'b');
  await flipBit(file, 35);
  assert.match(wal('verify', directory).stdout, /without any loss/);
  assert.equal(wal('repair', directory, '--yes').status, 0);
  renameSync(`${file}.damaged`, file);
  await assert.rejects(cluster.start('b'), /store\.json.* is damaged/);
  assert.equal(wal('repair', directory, '--yes').status, 0);
  rmSync(`${file}.damaged`);
  assert.equal(await (await cluster.start('b')).command(1, longTimeout), 6);
});

for (const isRecovery of [false, true]) {
  test(`a single node ${isRecovery ? 'recovers from' : 'starts on'} a log that wal repair has truncated`, async (t) => {
    const cluster = await startCluster(t, 'a');
    const directory = join(cluster.root, 'a');
    for (const amount of [7654321, 1, 1]) await cluster.nodeOf('a').command(amount, longTimeout);
    await stop(cluster, 'a');
    const segment = firstFileEndingIn(directory, '.wal');
    await flipBit(segment, readFileSync(segment).indexOf('7654321'));
    await assert.rejects(cluster.start('a'), /needs a backup or a repair/);
    assert.equal(wal('repair', directory, '--yes').status, 0);
    await (isRecovery ? recover(cluster, 'a', 'a') : cluster.start('a'));
    assert.equal(await cluster.nodeOf('a').command(1, longTimeout), 6);
  });
}

test('a recovery from quorum loss can be redone in new directories if the first attempt omitted the backup option', async (t) => {
  const cluster = await startCluster(t, 'abc', rejoining);
  await stop(cluster, 'abc');
  await recover(cluster, 'bc', null);
  await assertSum(cluster, 'b', 0);
  await recover(cluster, 'a', 'a');
  await stop(cluster, 'abc');
  rmSync(join(cluster.root, 'new'), { recursive: true });
  cpSync(join(cluster.root, 'a'), join(cluster.root, 'copy'), { recursive: true });
  await recover(cluster, 'bc', 'copy');
  await recover(cluster, 'a', 'a');
  await assertSum(cluster, 'abc', 5);
});

test('a cluster with an unencodable state can be recovered after its snapshot method is fixed', async (t) => {
  class Unencodable extends Sum {
    override snapshot(): number {
      return this.total === 0 ? 0 : Number.NaN;
    }
  }
  let isFixed = false;
  const cluster = await startCluster(t, 'a', {
    compareStates: false,
    machine: () => (isFixed ? new Sum() : new Unencodable()),
  });
  await assert.rejects(
    cluster.nodeOf('a').backup(join(cluster.root, 'backup'), longTimeout),
    /NaN/,
  );
  await assert.rejects(recover(cluster, 'a', 'a'), /NaN/);
  isFixed = true;
  await recover(cluster, 'a', 'a');
  await assertSum(cluster, 'a', 5);
});

test('leadership returns to the highest-priority node, until that node restarts without the priority setting', async () => {
  const cluster = new DurableCluster({ machine });
  await cluster.start('ab');
  for (const [priority, leader] of [
    [1, 'c'],
    [0, 'b'],
  ] as const) {
    await cluster.start('c', { settings: { priority } });
    await cluster.clock.advance(5000);
    await advanceUntilSettled(cluster.clock, cluster.node('a').transferLeadership('b'));
    await cluster.clock.advance(5000);
    assert.equal(cluster.node('a').leader, leader);
  }
});

test('nodes that stopped because apply threw restart without data loss once apply is fixed', async () => {
  class Fixed extends Sum {
    override apply(amount: number): number {
      return amount === 666 ? this.total : super.apply(amount);
    }
  }
  const cluster = new DurableCluster({ machine, machineVersion: 1 });
  await cluster.start('abc');
  await cluster.command('a', 5);
  await assert.rejects(cluster.command('a', 666), { mayHaveHappened: true });
  await cluster.start('abc', { machine: () => new Fixed() });
  await cluster.clock.advance(comparisonMs);
  for (const id of 'abc') assert.equal(await cluster.query(id), 5);
});

test('a node with machineVersion that halted on divergence recovers when restarted with the correct state machine', async () => {
  const cluster = new DurableCluster({ machine, machineVersion: 1 });
  await cluster.start('ab');
  await cluster.start('c', { machine: doublingFrom(0) });
  await cluster.command('a', 5);
  assert.match(
    `${await advanceUntilSettled(cluster.clock, cluster.node('c').stopped)}`,
    /state is wrong/,
  );
  await cluster.start('c');
  await cluster.clock.advance(comparisonMs);
  assert.equal(await cluster.query('c'), 5);
});

for (const version of [{}, { machineVersion: 1 }]) {
  test(`a node with a diverged snapshot can be replaced, ${'machineVersion' in version ? 'with' : 'without'} a machine version`, async () => {
    const cluster = new DurableCluster({ machine, settings, ...version });
    await cluster.start('ab');
    await cluster.ready('ab');
    await cluster.start('c', { machine: doublingFrom(0) });
    await cluster.ready('c');
    await addOnes(cluster, 20);
    await cluster.start('c');
    await cluster.clock.advance(comparisonMs);
    // Without a machine version, only the result of a command proves the divergence.
    await addOnes(cluster, 1);
    await cluster.clock.advance(comparisonMs);
    await assert.rejects(cluster.query('c'), /state is wrong/);
    await cluster.start('d', { isJoining: true });
    await advanceUntilSettled(cluster.clock, cluster.node('a').changeMembership([...'abd']));
    await cluster.clock.advance(comparisonMs);
    assert.equal(await cluster.query('d'), 21);
  });
}

test('a state machine change that halted all nodes can be rolled back, and then redeployed with a new machineVersion', async () => {
  const cluster = new DurableCluster({ machine, machineVersion: 1 });
  await cluster.start('abc');
  await cluster.command('a', 5);
  await cluster.clock.advance(comparisonMs);
  await cluster.start('abc', { machine: doublingFrom(0) });
  await cluster.clock.advance(comparisonMs);
  for (const id of 'abc') await assert.rejects(cluster.query(id));
  await cluster.start('abc');
  assert.equal(await cluster.query('a'), 5);
  for (const id of 'abc') {
    await cluster.start(id, { machine: doublingFrom(2), machineVersion: 2 });
    await cluster.ready(id);
  }
  assert.equal(await cluster.command('a', 1), 7);
});

test('a node that halted because its snapshot contains node-specific data serves again with compareStates: false', async () => {
  const withZone = (zone: number) => () => {
    const sum = new Sum();
    return {
      apply: (amount: number) => sum.apply(amount),
      query: () => sum.total,
      snapshot: () => ({ total: sum.total, zone: sum.total && zone }),
      restore: ({ total }: { total: number }) => sum.restore(total),
    };
  };
  const cluster = new DurableCluster({ machine: withZone(1), machineVersion: 1 });
  await cluster.start('ab');
  await cluster.start('c', { machine: withZone(2) });
  await cluster.command('a', 5);
  assert.match(
    `${await advanceUntilSettled(cluster.clock, cluster.node('c').stopped)}`,
    /state is wrong/,
  );
  await cluster.start('ab', { compareStates: false });
  await cluster.start('c', { compareStates: false, machine: withZone(2) });
  await cluster.clock.advance(comparisonMs);
  assert.equal(await cluster.query('c'), 5);
});

test('a node restarts from a snapshot that encodeParts has written', async (t) => {
  const snapshot = {
    encode: (total: unknown) => Buffer.from(`${total}`),
    encodeParts: t.mock.fn((total: unknown) => [...`${total}`].map((digit) => Buffer.from(digit))),
    decode: (bytes: Uint8Array) => Number(Buffer.from(bytes).toString()),
  };
  const cluster = new DurableCluster({ machine, settings, nodes: ['a'], formats: { snapshot } });
  await cluster.start('a');
  await addOnes(cluster, 30);
  assert.ok(snapshot.encodeParts.mock.calls.some(({ result }) => result?.length === 2));
  await cluster.start('a');
  assert.ok(cluster.node('a').status().snapshotIndex > 0);
  assert.equal(await cluster.query('a'), 30);
});
