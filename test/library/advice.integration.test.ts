/** Checks that the recovery advice in docs/library and in error messages works, unless other tests cover it. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { LocalNetwork, TcpNetwork } from '../../src/library/index.ts';
import { realClock } from '../../src/replica/index.ts';
import { repositoryFile } from '../support/process.ts';
import { freeAddresses, sleep, until } from '../transport/tcp-helpers.ts';
import { advanceUntilSettled, Sum, type SumOptions } from './cluster.ts';
import { allOf, firstOf, flipBit, longTimeout, Site } from './damaged-site.ts';
import { DurableCluster } from './durable-cluster.ts';

type SumSite = Site<number, 'sum' | 'nonsense', number, number>;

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
async function startSite(
  t: TestContext,
  ids: string,
  options: Partial<SumOptions> = {},
): Promise<SumSite> {
  const site: SumSite = new Site(t, () => ({ machine, ...options }), [...ids]);
  site.addresses = await freeAddresses(...'abcde');
  for (const id of ids) await site.start(id);
  for (const id of ids) await site.nodeOf(id).ready;
  await site.nodeOf('a').command(5, longTimeout);
  await assertSum(site, ids, 5);
  return site;
}

async function assertSum(site: SumSite, ids: string, sum: number): Promise<void> {
  for (const id of ids) assert.equal(await site.nodeOf(id).query('sum', longTimeout), sum, id);
}

async function stop(site: SumSite, ids: string): Promise<void> {
  for (const id of ids) await site.nodeOf(id).stop();
}

/** Retries, because a slow disk can cause an election or delay a learner. */
async function setVoters(site: SumSite, ids: string): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    await site.nodeOf('a').query('sum', longTimeout);
    try {
      await site.nodeOf('a').changeMembership([...ids]);
      return;
    } catch (error) {
      if (attempt === 20) throw error;
    }
    await sleep(1000);
  }
}

const untilExplained = (site: SumSite, id: string, advice: RegExp): Promise<void> =>
  until(`${id} explains ${advice}`, () => advice.test(site.nodeOf(id).explain()));

/** Starts nodes of a new cluster, from the backup with this name, if any. */
async function recover(site: SumSite, ids: string, backup: string | null): Promise<void> {
  for (const id of ids) {
    await site.start(id, {
      cluster: 'recovered',
      storage: { directory: join(site.root, 'new', id) },
      ...(backup !== null && { backup: join(site.root, backup) }),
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
  const site = await startSite(t, 'ab');
  const network = new TcpNetwork({ addresses: site.addresses });
  await site.start('a', { network });
  const { a = '', e: moved = '' } = site.addresses;
  network.moveNode('b', moved);
  site.addresses = { a, b: moved };
  await site.start('b');
  await assertSum(site, 'ab', 5);
});

test('a node that was started on an empty directory votes again once restarted on its original directory', async (t) => {
  const site = await startSite(t, 'abc');
  await site.start('c', { storage: { directory: join(site.root, 'empty') } });
  await untilExplained(site, 'c', /Start this node on its up-to-date directory/);
  await (await site.start('c')).ready;
  await stop(site, 'b');
  assert.equal(await site.nodeOf('c').command(1, longTimeout), 6);
});

test('a wiped node votes again after it is removed and added', async (t) => {
  const site = await startSite(t, 'abc');
  await site.start('c', { storage: { directory: join(site.root, 'empty') } });
  await untilExplained(site, 'c', /remove it and add it again/);
  await setVoters(site, 'ab');
  await setVoters(site, 'abc');
  await stop(site, 'b');
  assert.equal(await site.nodeOf('c').command(1, longTimeout), 6);
});

test('a lost node is replaced in one step, and its replacement restarts with isJoining', async (t) => {
  const site = await startSite(t, 'abc');
  await stop(site, 'c');
  await site.start('d', { isJoining: true });
  await untilExplained(site, 'd', /changeMembership/);
  await setVoters(site, 'abd');
  await assert.rejects(site.start('d'), /isJoining/);
  await (await site.start('d', { isJoining: true })).ready;
  await stop(site, 'b');
  assert.equal(await site.nodeOf('d').command(1, longTimeout), 6);
});

test('a corrupt voter in a two-node cluster can be replaced while it runs', async (t) => {
  const site = await startSite(t, 'ab', rejoining);
  await site.damageLog('b');
  await site.untilReported('b', /only in a cluster of three or more voters/);
  await site.start('d', { isJoining: true });
  await setVoters(site, 'abd');
  await setVoters(site, 'ad');
  await stop(site, 'b');
  assert.equal(await site.nodeOf('d').command(1, longTimeout), 6);
});

test("a two-node cluster recovers from the intact node's directory if the other cannot start", async (t) => {
  const site = await startSite(t, 'ab', rejoining);
  await stop(site, 'ab');
  await site.damageLog('b');
  await assert.rejects(site.start('b'), /only in a cluster of three or more voters/);
  await recover(site, 'ba', 'a');
  await assertSum(site, 'ab', 5);
});

test('a cluster with a corrupt majority can write a backup and replace its nodes one at a time', async (t) => {
  const site = await startSite(t, 'abc');
  for (const id of 'bc') await site.damageLog(id);
  for (const id of 'bc') await site.untilReported(id, /is damaged/);
  await site.nodeOf('b').backup(join(site.root, 'backup'), longTimeout);
  for (const id of 'de') await site.start(id, { isJoining: true });
  await setVoters(site, 'acd');
  await stop(site, 'b');
  await setVoters(site, 'ade');
  await stop(site, 'c');
  await assertSum(site, 'de', 5);
  await stop(site, 'ade');
  await recover(site, 'abc', 'backup');
  await assertSum(site, 'abc', 5);
});

test('a corrupt node heals once a stopped peer is started, and its quarantined files can then be deleted', async (t) => {
  const site = await startSite(t, 'abc', rejoining);
  await stop(site, 'bc');
  await site.damageLog('c');
  await site.start('c');
  await site.untilReported('c', /Start the nodes that do not respond/);
  await site.start('b');
  await site.untilReported('c', /intact again/);
  rmSync(join(site.root, 'c', 'damaged'), { recursive: true });
  await site.start('c');
  await assertSum(site, 'c', 5);
});

test('a node that cannot verify that it owns its corrupt files rejoins after its directory is moved away', async (t) => {
  const site = await startSite(t, 'abc', rejoining);
  const directory = join(site.root, 'c');
  await stop(site, 'c');
  for (const file of [...allOf(directory, '.json'), ...allOf(directory, '.wal')])
    await flipBit(file, 0);
  await assert.rejects(
    site.start('c'),
    /move .* away, and start the node with the option rejoinAs/,
  );
  renameSync(directory, join(site.root, 'moved'));
  await (await site.start('c')).ready;
  await assertSum(site, 'c', 5);
});

test('a corrupt node without TcpNetwork can be replaced', async (t) => {
  // Neither LocalNetwork nor the cluster's clock keeps the process alive.
  t.after(realClock.every(1000, () => {}));
  const site = await startSite(t, 'abc', { network: new LocalNetwork({ delayMs: 0 }) });
  await stop(site, 'c');
  await site.damageLog('c');
  await assert.rejects(site.start('c'), /Replace this node/);
  await site.start('d', { isJoining: true });
  await setVoters(site, 'abd');
  await assertSum(site, 'd', 5);
});

test('a single node starts after its corrupt cluster.json is deleted', async (t) => {
  const site = await startSite(t, 'a');
  const file = join(site.root, 'a', 'cluster.json');
  // Without cluster.json, the node assumes that every configured address is a voter, so list only its own.
  site.addresses = await freeAddresses('a');
  await stop(site, 'a');
  await flipBit(file, 30);
  await assert.rejects(site.start('a'), /Delete cluster\.json/);
  rmSync(file);
  assert.equal(await (await site.start('a')).command(1, longTimeout), 6);
});

test('a node starts after a missing log segment is put back', async (t) => {
  const site = await startSite(t, 'a');
  await stop(site, 'a');
  const segment = firstOf(join(site.root, 'a'), '.wal');
  renameSync(segment, join(site.root, 'moved'));
  await assert.rejects(site.start('a'), /missing/);
  renameSync(join(site.root, 'moved'), segment);
  assert.equal(await (await site.start('a')).command(1, longTimeout), 6);
});

test('a lossless wal repair can be undone, and peers accept the repaired node', async (t) => {
  const site = await startSite(t, 'ab');
  const directory = join(site.root, 'b');
  const file = join(directory, 'store.json');
  await stop(site, 'b');
  await flipBit(file, 35);
  assert.match(wal('verify', directory).stdout, /without any loss/);
  assert.equal(wal('repair', directory, '--yes').status, 0);
  renameSync(`${file}.damaged`, file);
  await assert.rejects(site.start('b'), /store\.json.* is damaged/);
  assert.equal(wal('repair', directory, '--yes').status, 0);
  rmSync(`${file}.damaged`);
  assert.equal(await (await site.start('b')).command(1, longTimeout), 6);
});

for (const isRecovery of [false, true]) {
  test(`a single node ${isRecovery ? 'recovers from' : 'starts on'} a log that wal repair has truncated`, async (t) => {
    const site = await startSite(t, 'a');
    const directory = join(site.root, 'a');
    for (const amount of [7654321, 1, 1]) await site.nodeOf('a').command(amount, longTimeout);
    await stop(site, 'a');
    const segment = firstOf(directory, '.wal');
    await flipBit(segment, readFileSync(segment).indexOf('7654321'));
    await assert.rejects(site.start('a'), /needs a backup or a repair/);
    assert.equal(wal('repair', directory, '--yes').status, 0);
    await (isRecovery ? recover(site, 'a', 'a') : site.start('a'));
    assert.equal(await site.nodeOf('a').command(1, longTimeout), 6);
  });
}

test('a quorum loss recovery that omitted the backup option can be redone in new directories', async (t) => {
  const site = await startSite(t, 'abc', rejoining);
  await stop(site, 'abc');
  await recover(site, 'bc', null);
  await assertSum(site, 'b', 0);
  await recover(site, 'a', 'a');
  await stop(site, 'abc');
  rmSync(join(site.root, 'new'), { recursive: true });
  cpSync(join(site.root, 'a'), join(site.root, 'copy'), { recursive: true });
  await recover(site, 'bc', 'copy');
  await recover(site, 'a', 'a');
  await assertSum(site, 'abc', 5);
});

test('a cluster with an unencodable state can be recovered after its snapshot method is fixed', async (t) => {
  class Unencodable extends Sum {
    override snapshot(): number {
      return this.total === 0 ? 0 : Number.NaN;
    }
  }
  let isFixed = false;
  const site = await startSite(t, 'a', {
    compareStates: false,
    machine: () => (isFixed ? new Sum() : new Unencodable()),
  });
  await assert.rejects(site.nodeOf('a').backup(join(site.root, 'backup'), longTimeout), /NaN/);
  await assert.rejects(recover(site, 'a', 'a'), /NaN/);
  isFixed = true;
  await recover(site, 'a', 'a');
  await assertSum(site, 'a', 5);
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

test('a diverged node with a machine version is repaired by a restart with the right program', async () => {
  const cluster = new DurableCluster({ machine, machineVersion: 1 });
  await cluster.start('ab');
  await cluster.start('c', { machine: doublingFrom(0) });
  await cluster.command('a', 5);
  assert.match(
    `${await advanceUntilSettled(cluster.clock, cluster.node('c').stopped)}`,
    /Restart it with/,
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
    await assert.rejects(cluster.query('c'), /replace the node/);
    await cluster.start('d', { isJoining: true });
    await advanceUntilSettled(cluster.clock, cluster.node('a').changeMembership([...'abd']));
    await cluster.clock.advance(comparisonMs);
    assert.equal(await cluster.query('d'), 20);
  });
}

test('a state machine change that halted all nodes can be rolled back, and works with a new machineVersion', async () => {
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

test('a node that halted on node-specific data in its snapshot serves again with compareStates: false', async () => {
  const withZone = (zone: number) => () => {
    const sum = new Sum();
    return {
      apply: (amount: number) => sum.apply(amount),
      query: () => sum.total,
      snapshot: () => ({ total: sum.total, zone }),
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
