/** Follows docs/library/recovery.md, and the advice in the messages that lead there. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, readdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { repositoryFile } from '../support/process.ts';
import { until } from '../transport/tcp-helpers.ts';
import { Sum } from './cluster.ts';
import { flipBit, longTimeout, Site } from './damaged-site.ts';
import { Words } from './words.ts';

const sums = () => ({ machine: () => new Sum(), rejoinAs: 'voter' as const });

const raftwright = (...args: string[]) =>
  spawnSync(process.execPath, [repositoryFile('bin/raftwright'), ...args], { encoding: 'utf8' });

/** The modification times in a directory, which reveal any write, even one that leaves the contents unchanged. */
const modificationTimes = (directory: string): string[] =>
  ['.', ...readdirSync(directory, { recursive: true, encoding: 'utf8' })].map(
    (name) => `${name} ${statSync(join(directory, name), { bigint: true }).mtimeNs}`,
  );

/** The options with which a node recovers from the directory of `a`. */
const recovering = (root: string, id: string) => ({
  cluster: 'recovered',
  backup: join(root, 'a'),
  storage: { directory: join(root, `new-${id}`) },
});

for (const order of ['abc', 'cba']) {
  test(`a cluster recovers from one surviving directory when its nodes start in the order ${order}`, async (t) => {
    const site = new Site(t, sums);
    await site.found(5);
    await site.nodeOf('a').query('sum', longTimeout);
    for (const id of 'bc') await site.nodeOf(id).stop();
    rmSync(join(site.root, 'b'), { recursive: true });
    const wiped = await site.start('b');
    await until('b names the page', () => /is empty.*recovery\.md/.test(wiped.explain()));
    assert.doesNotMatch(wiped.explain(), /option rejoinAs/);
    for (const id of 'ab') await site.nodeOf(id).stop();
    const before = modificationTimes(join(site.root, 'a'));

    const [first = '', second = '', last = ''] = order;
    const old = last === 'c' ? await site.start('c') : null;
    for (const id of [first, second]) await site.start(id, recovering(site.root, id));
    assert.equal(await site.nodeOf(first).command(1000, longTimeout), 1015);
    if (old !== null) await assert.rejects(old.query('sum'), { reason: 'noLeader' });
    const late = await site.start(last, recovering(site.root, last));
    assert.equal(await late.query('sum', longTimeout), 1015);
    assert.match(
      late.explain(),
      /ends at index (\d+) .* up to index \1 are included.* may be missing/,
    );
    const { backup: _, ...afterwards } = recovering(site.root, first);
    assert.equal(await (await site.start(first, afterwards)).query('sum', longTimeout), 1015);
    assert.deepEqual(modificationTimes(join(site.root, 'a')), before);
  });
}

test('each misconfigured quorum loss recovery is rejected with advice that fixes it', async (t) => {
  const site = new Site(t, sums);
  await site.found(5, { machineVersion: 2 });
  await site.nodeOf('a').query('sum', longTimeout);
  const right = { ...recovering(site.root, 'b'), nodes: ['b'], machineVersion: 2 };
  const rejects = (changes: object, message: RegExp): Promise<void> =>
    assert.rejects(site.start('b', { ...right, ...changes }), message);
  await rejects({ cluster: undefined, nodes: [...'abc'] }, /set the option cluster to a new name/);
  await rejects({}, /in use by process \d+\. Stop that node first/);
  await site.nodeOf('a').stop();
  await rejects({ storage: { directory: right.backup } }, /must be a new directory/);
  await rejects({ backup: site.root }, /store\.json not found/);
  await rejects({ machineVersion: 1 }, /machine version 2.*upgrade it/);
  const empty = join(site.root, 'empty');
  await (await site.start('c', { storage: { directory: empty } })).stop();
  await rejects({ backup: empty }, /its log is empty/);
  const node = await site.start('b', right);
  assert.equal(node.commandVersion, 2);
  assert.equal(await node.query('sum', longTimeout), 15);
});

test('recovery rejects a corrupt surviving directory, and accepts a repaired copy', async (t) => {
  const site = new Site(t, sums, ['a']);
  await site.found(5);
  await site.nodeOf('a').stop();
  const options = recovering(site.root, 'a');
  await flipBit(join(options.backup, 'store.json'), 35);
  await assert.rejects(site.start('a', options), /store\.json.*`raftwright wal repair` on a copy/);
  const backup = join(site.root, 'copy');
  cpSync(options.backup, backup, { recursive: true });
  assert.equal(raftwright('wal', 'repair', backup, '--yes').status, 0);
  assert.equal(await (await site.start('a', { ...options, backup })).query('sum', longTimeout), 5);
});

test("a cluster that uses MachineEngine recovers from a copy of a surviving node's SSTables", async (t) => {
  const machines: Words[] = [];
  const wordsIn = (directory: string) => ({
    settings: { snapshotEntries: 40 },
    machine() {
      const machine = new Words(join(directory, 'tables'));
      machines.push(machine);
      return machine;
    },
  });
  const site = new Site(t, wordsIn, ['a']);
  const stop = async (): Promise<void> => {
    await site.nodeOf('a').stop();
    for (const { files } of machines.splice(0)) await files.close();
  };
  await site.found(['first', 'in a table']);
  while (site.nodeOf('a').status().snapshotIndex === 0) {
    await site.nodeOf('a').command(['filler', 'x'.repeat(200)], longTimeout);
  }
  await site.nodeOf('a').command(['last', 'in the log'], longTimeout);
  await stop();
  const options = recovering(site.root, 'a');
  const { directory } = options.storage;
  const before = modificationTimes(options.backup);
  await assert.rejects(site.start('a', options), /must use a copy of the survivor's tables/);
  cpSync(join(options.backup, 'tables'), join(directory, 'tables'), { recursive: true });
  for (const _ of ['recovery', 'restart']) {
    const node = await site.start('a', { ...options, ...wordsIn(directory) });
    assert.equal(await node.query('first', longTimeout), 'in a table');
    assert.equal(await node.query('last', longTimeout), 'in the log');
    await stop();
  }
  assert.deepEqual(modificationTimes(options.backup), before);
});

test('raftwright restore refers the user to startNode when given a library directory or backup', async (t) => {
  const site = new Site(t, sums, ['a']);
  await site.found(5);
  await site.nodeOf('a').backup(join(site.root, 'backup'), longTimeout);
  await site.nodeOf('a').stop();
  const before = modificationTimes(join(site.root, 'a'));
  for (const source of ['a', 'backup']) {
    const result = raftwright(
      'restore',
      join(site.root, source),
      '--data-dir',
      join(site.root, 'new'),
    );
    assert.equal(result.status, 1);
    assert.match(result.stderr, /^raftwright restore: .*startNode.* the backup option: .*\n$/);
  }
  assert.deepEqual(modificationTimes(join(site.root, 'a')), before);
});

test('recovering from the directory of a diverged node requires compareStates: false', async (t) => {
  const site = new Site(t, sums, ['a']);
  await site.found(5);
  const changed = {
    ...recovering(site.root, 'a'),
    backup: repositoryFile('test/library/compared-store'),
    machineVersion: 1,
    machine: () => Object.assign(new Sum(), { apply: () => 0 }),
  };
  await assert.rejects(site.start('a', changed), /its state differs .* compareStates: false/);
  const node = await site.start('a', { ...changed, compareStates: false });
  assert.equal(await node.query('sum', longTimeout), 0);
});
