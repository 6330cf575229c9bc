/** Follows docs/library/recovery.md, and the advice in the messages that lead there. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, readdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { until } from '../cluster/transport/tcp-helpers.ts';
import { repositoryFile } from '../support/process.ts';
import { Sum } from './cluster.ts';
import { flipBit, longTimeout, TcpCluster } from './tcp-cluster.ts';
import { Words } from './words.ts';

const sumOptions = () => ({ machine: () => new Sum(), rejoinAs: 'voter' as const });

const raftwright = (...args: string[]) =>
  spawnSync(process.execPath, [repositoryFile('bin/raftwright'), ...args], { encoding: 'utf8' });

/** The modification times in a directory, which reveal any write, even one that leaves the contents unchanged. */
const modificationTimes = (directory: string): string[] =>
  ['.', ...readdirSync(directory, { recursive: true, encoding: 'utf8' })].map(
    (name) => `${name} ${statSync(join(directory, name), { bigint: true }).mtimeNs}`,
  );

/** The options with which a node recovers from the directory of `a`. */
const recoveryOptions = (root: string, id: string) => ({
  cluster: 'recovered',
  backup: join(root, 'a'),
  storage: { directory: join(root, `new-${id}`) },
});

for (const order of ['abc', 'cba']) {
  test(`a cluster recovers from one surviving directory when its nodes start in the order ${order}`, async (t) => {
    const cluster = new TcpCluster(t, sumOptions);
    await cluster.bootstrap(5);
    await cluster.nodeOf('a').query('sum', longTimeout);
    const { appliedIndex } = cluster.nodeOf('a').status();
    for (const id of 'bc') await cluster.nodeOf(id).stop();
    rmSync(join(cluster.root, 'b'), { recursive: true });
    const wiped = await cluster.start('b');
    await until('b names the page', () => /is empty.*recovery\.md/.test(wiped.explain()));
    assert.doesNotMatch(wiped.explain(), /option rejoinAs/);
    for (const id of 'ab') await cluster.nodeOf(id).stop();
    const before = modificationTimes(join(cluster.root, 'a'));

    const [first = '', second = '', last = ''] = order;
    const old = last === 'c' ? await cluster.start('c') : null;
    for (const id of [first, second]) await cluster.start(id, recoveryOptions(cluster.root, id));
    assert.equal(await cluster.nodeOf(first).command(1000, longTimeout), 1015);
    if (old !== null) await assert.rejects(old.query('sum'), { reason: 'noLeader' });
    const late = await cluster.start(last, recoveryOptions(cluster.root, last));
    assert.equal(await late.query('sum', longTimeout), 1015);
    // The log may end with an internal entry that lost its quorum, so the two indices can differ.
    const report = late.explain();
    const [, end, included] =
      /ends at index (\d+) .* up to index (\d+) are included.* may be missing/.exec(report) ?? [];
    assert.ok(appliedIndex <= Number(included) && Number(included) <= Number(end), report);
    const { backup: _, ...afterwards } = recoveryOptions(cluster.root, first);
    assert.equal(await (await cluster.start(first, afterwards)).query('sum', longTimeout), 1015);
    assert.deepEqual(modificationTimes(join(cluster.root, 'a')), before);
  });
}

test('each misconfigured quorum loss recovery is rejected with advice that fixes it', async (t) => {
  const cluster = new TcpCluster(t, sumOptions);
  await cluster.bootstrap(5, { machineVersion: 2 });
  await cluster.nodeOf('a').query('sum', longTimeout);
  const valid = { ...recoveryOptions(cluster.root, 'b'), nodes: ['b'], machineVersion: 2 };
  const rejects = (changes: object, message: RegExp): Promise<void> =>
    assert.rejects(cluster.start('b', { ...valid, ...changes }), message);
  await rejects({ cluster: undefined, nodes: [...'abc'] }, /set the option cluster to a new name/);
  await rejects({}, /in use by process \d+\. Stop that node first/);
  await cluster.nodeOf('a').stop();
  await rejects({ storage: { directory: valid.backup } }, /must be a new directory/);
  await rejects({ backup: cluster.root }, /store\.json not found/);
  await rejects({ machineVersion: 1 }, /machine version 2.*upgrade it/);
  const empty = join(cluster.root, 'empty');
  await (await cluster.start('c', { storage: { directory: empty } })).stop();
  await rejects({ backup: empty }, /its log is empty/);
  const node = await cluster.start('b', valid);
  assert.equal(node.commandVersion, 2);
  assert.equal(await node.query('sum', longTimeout), 15);
});

test('recovery rejects a corrupt surviving directory, and accepts a repaired copy', async (t) => {
  const cluster = new TcpCluster(t, sumOptions, ['a']);
  await cluster.bootstrap(5);
  await cluster.nodeOf('a').stop();
  const options = recoveryOptions(cluster.root, 'a');
  await flipBit(join(options.backup, 'store.json'), 35);
  await assert.rejects(
    cluster.start('a', options),
    /store\.json.*`raftwright wal repair` on a copy/,
  );
  const backup = join(cluster.root, 'copy');
  cpSync(options.backup, backup, { recursive: true });
  assert.equal(raftwright('wal', 'repair', backup, '--yes').status, 0);
  assert.equal(
    await (await cluster.start('a', { ...options, backup })).query('sum', longTimeout),
    5,
  );
});

test("a cluster that uses MachineEngine recovers from a copy of a surviving node's SSTables", async (t) => {
  const machines: Words[] = [];
  const engineOptionsIn = (directory: string) => ({
    settings: { snapshotEntries: 40 },
    machine() {
      const machine = new Words(join(directory, 'tables'));
      machines.push(machine);
      return machine;
    },
  });
  const cluster = new TcpCluster(t, engineOptionsIn, ['a']);
  const stop = async (): Promise<void> => {
    await cluster.nodeOf('a').stop();
    for (const { files } of machines.splice(0)) await files.close();
  };
  await cluster.bootstrap(['first', 'in a table']);
  while (cluster.nodeOf('a').status().snapshotIndex === 0) {
    await cluster.nodeOf('a').command(['filler', 'x'.repeat(200)], longTimeout);
  }
  await cluster.nodeOf('a').command(['last', 'in the log'], longTimeout);
  await stop();
  const options = recoveryOptions(cluster.root, 'a');
  const { directory } = options.storage;
  const before = modificationTimes(options.backup);
  await assert.rejects(cluster.start('a', options), /must use a copy of the survivor's tables/);
  cpSync(join(options.backup, 'tables'), join(directory, 'tables'), { recursive: true });
  for (const _ of ['recovery', 'restart']) {
    const node = await cluster.start('a', { ...options, ...engineOptionsIn(directory) });
    assert.equal(await node.query('first', longTimeout), 'in a table');
    assert.equal(await node.query('last', longTimeout), 'in the log');
    await stop();
  }
  assert.deepEqual(modificationTimes(options.backup), before);
});

test('raftwright restore refers the user to startNode when given a library directory or backup', async (t) => {
  const cluster = new TcpCluster(t, sumOptions, ['a']);
  await cluster.bootstrap(5);
  await cluster.nodeOf('a').backup(join(cluster.root, 'backup'), longTimeout);
  await cluster.nodeOf('a').stop();
  const before = modificationTimes(join(cluster.root, 'a'));
  for (const source of ['a', 'backup']) {
    const result = raftwright(
      'restore',
      join(cluster.root, source),
      '--data-dir',
      join(cluster.root, 'new'),
    );
    assert.equal(result.status, 1);
    assert.match(result.stderr, /^raftwright restore: .*startNode.* the backup option: .*\n$/);
  }
  assert.deepEqual(modificationTimes(join(cluster.root, 'a')), before);
});

test('recovering from the directory of a diverged node requires compareStates: false', async (t) => {
  const cluster = new TcpCluster(t, sumOptions, ['a']);
  await cluster.bootstrap(5);
  const changed = {
    ...recoveryOptions(cluster.root, 'a'),
    backup: repositoryFile('test/library/compared-store'),
    machineVersion: 1,
    machine: () => Object.assign(new Sum(), { apply: () => 0 }),
  };
  await assert.rejects(cluster.start('a', changed), /its state differs .* compareStates: false/);
  const node = await cluster.start('a', { ...changed, compareStates: false });
  assert.equal(await node.query('sum', longTimeout), 0);
});
