/** A node reports corrupt files, and repairs itself if `rejoinAs` is set. */

import assert from 'node:assert/strict';
import { existsSync, readdirSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { LocalNetwork, OperationError, TcpNetwork } from '../../src/library/index.ts';
import { StoreRefusal } from '../../src/persistence/index.ts';
import { sleep, until } from '../transport/tcp-helpers.ts';
import { Sum, type SumOptions } from './cluster.ts';
import { firstOf, flipBit, longTimeout, Site } from './damaged-site.ts';

const rejoining = { rejoinAs: 'voter' } as const;

async function sums(t: TestContext, more: Partial<SumOptions> = {}, nodes = ['a', 'b', 'c']) {
  const site = new Site(t, () => ({ machine: () => new Sum() }), nodes);
  await site.found(1, more);
  return site;
}

const refusalWith = (message: RegExp) => (error: unknown) => {
  assert.ok(error instanceof StoreRefusal && error.problem === 'damaged', String(error));
  assert.match(error.message, message);
  return true;
};

test('a running leader repairs itself from corruption, and its RaftNode keeps its API guarantees', async (t) => {
  const site = await sums(t, { ...rejoining, machineVersion: 2 });
  const indices: number[] = [];
  const roles: string[] = [];
  let answers = 0;
  const a = await site.start('a', {
    ...rejoining,
    machineVersion: 2,
    observer: {
      onCommand: (_amount, _sum, index) => indices.push(index),
      onRoleChange: ({ role }) => roles.push(role),
      onAnswered: () => answers++,
      onHalted: assert.fail,
    },
  });
  await until('a knows the machine version', () => a.commandVersion === 2);
  while (a.leader !== 'a') await a.transferLeadership('a').catch(() => sleep(100));
  await site.damageLog('a');
  let [done, unknown, shown, refusedReads] = [3, 0, 0, 0];
  const isHealed = (): boolean => site.stepsOf('a').includes('healed');
  const write = async (): Promise<void> => {
    while (!isHealed()) {
      const outcome = await a.submit({ kind: 'command', command: 1 }, longTimeout);
      assert.ok(outcome.kind === 'done' || outcome.reason === 'timedOut', JSON.stringify(outcome));
      if (outcome.kind === 'done') done++;
      else unknown++;
    }
  };
  const writing = Promise.all([write(), write(), write()]);
  await until('a has healed', () => {
    assert.deepEqual(
      [a.commandVersion, a.status().haltReason, site.probe('a', 'livez')],
      [2, null, ''],
    );
    if (a.status().damage !== null) assert.match(site.probe('a', 'readyz'), /damaged/);
    try {
      assert.ok(a.queryStale('sum') >= shown);
      shown = a.queryStale('sum');
    } catch (error) {
      assert.ok(error instanceof OperationError && error.reason === 'noLeader', String(error));
      refusedReads++;
    }
    return isHealed();
  });
  await writing;
  assert.equal(answers, done - 3 + unknown);
  const sum = await a.query('sum', longTimeout);
  assert.ok(sum >= done && sum <= done + unknown && refusedReads > 0, `${sum} ${done} ${unknown}`);
  assert.deepEqual(
    indices,
    [...new Set(indices)].sort((x, y) => x - y),
  );
  assert.ok(roles.lastIndexOf('follower') > roles.indexOf('leader'));
  assert.deepEqual(site.stepsOf('a'), ['found', 'setAside', 'healed']);
  const [folder = ''] = site.foldersOf('a');
  assert.match(
    site.eventsOf('a')[0]?.message ?? '',
    /0000000001\.wal.* is damaged: .*repairs itself/,
  );
  assert.equal(site.eventsOf('a').at(-1)?.where, folder);
  assert.ok(readdirSync(folder).includes('0000000001.wal'));
  await until('a is ready', () => site.probe('a', 'readyz') === '');
  await site.nodeOf('b').stop();
  assert.equal(await a.command(1, longTimeout), sum + 1, 'the repaired node votes again');
  await a.stop();
  assert.equal(await a.stopped, null);
});

test('startNode names any corrupt file and suggests rejoinAs, and heals the node once that is set', async (t) => {
  const site = await sums(t, { settings: { snapshotEntries: 2 } });
  const directory = join(site.root, 'c');
  await writeFile(join(directory, 'notes.txt'), 'of the program');
  const cluster = site.clusterOf('a');
  for (const [at, suffix] of ['.snapshot', 'store.json', 'cluster.json'].entries()) {
    await until(`c has a ${suffix} file`, () =>
      readdirSync(directory).some((name) => name.endsWith(suffix)),
    );
    await site.nodeOf('c').stop();
    await flipBit(firstOf(directory, suffix), 30);
    await assert.rejects(site.start('c'), refusalWith(RegExp(`${suffix}.*the option rejoinAs`)));
    const c = await site.start('c', rejoining);
    assert.equal(await c.command(1, longTimeout), 4 + at);
    await site.untilReported('c', /intact again/);
    assert.deepEqual([site.clusterOf('c'), site.foldersOf('c').length], [cluster, at + 1]);
  }
  const sizes = (): string =>
    site
      .foldersOf('c')
      .map((folder) => readdirSync(folder).length > 1)
      .join();
  await until('only the newest quarantined files are kept', () => sizes() === 'false,false,true');
  assert.ok(existsSync(join(directory, 'notes.txt')));

  await site.damageLog('c');
  await site.untilReported('c', /Replace the disk.* healed 3 times.*delete .*damaged$/);
  assert.equal(await site.nodeOf('c').command(1, longTimeout), 7);
  await assert.rejects(site.start('c', rejoining), refusalWith(/healed 3 times/));
  await rm(join(directory, 'damaged'), { recursive: true });
  assert.equal(await (await site.start('c', rejoining)).query('sum', longTimeout), 7);
});

test('a corrupt node without rejoinAs fails readiness and permanently gives up leadership, but still votes', async (t) => {
  const site = await sums(t);
  const roles: string[] = [];
  const a = await site.start('a', {
    settings: { priority: 1 },
    observer: { onRoleChange: ({ role }) => roles.push(role) },
  });
  await until('a leads', () => a.leader === 'a');
  await site.damageLog('a');
  await site.untilReported('a', /0000000001\.wal.* is damaged: .*the option rejoinAs/);
  for (const text of [site.probe('a', 'readyz'), a.explain(), a.status().damage?.message ?? '']) {
    assert.match(text, /0000000001\.wal/);
  }
  await until('another node leads', () => a.leader === 'b' || a.leader === 'c');
  roles.length = 0;
  await sleep(4000);
  assert.ok(roles.filter((role) => role === 'leader').length <= 1, roles.join());
  await site.nodeOf('b').stop();
  assert.equal(await a.command(1, longTimeout), 4);
  assert.deepEqual([site.stepsOf('a'), site.foldersOf('a')], [['found'], []]);
});

test('if two of three nodes are corrupt, they keep their files, form no new cluster, and can stop', async (t) => {
  const site = await sums(t, rejoining);
  const cluster = site.clusterOf('a');
  for (const id of ['b', 'c']) {
    await site.nodeOf(id).stop();
    await site.damageLog(id);
  }
  const [b, c] = [await site.start('b', rejoining), await site.start('c', rejoining)];
  await site.untilReported(
    'b',
    /is waiting for an intact majority to approve.*a is intact, c is damaged too/,
  );
  assert.match(b.explain(), /c is damaged too/);
  assert.deepEqual([site.probe('b', 'livez'), b.leader], ['', null]);
  assert.throws(() => b.queryStale('sum'), /is waiting for an intact majority to approve/);
  const refusal = { reason: 'noLeader', mayHaveHappened: false };
  await assert.rejects(b.command(1, { timeoutMs: 100 }), { ...refusal, message: /is damaged/ });
  await assert.rejects(b.transferLeadership(), refusal);
  const open = [b.command(1, longTimeout), b.backup(join(site.root, 'backup'), longTimeout)].map(
    (it) => assert.rejects(it, { reason: 'stopped', mayHaveHappened: false }),
  );
  await b.leave();
  await Promise.all(open);
  assert.equal(await b.stopped, null);
  assert.throws(() => b.queryStale('sum'), { reason: 'stopped' });
  for (const id of ['a', 'b', 'c'])
    assert.deepEqual([site.foldersOf(id), site.clusterOf(id)], [[], cluster]);

  // The disk failure turns out to be transient.
  await site.damageLog('c');
  assert.equal(await c.query('sum', longTimeout), 3);
  await site.untilReported('c', /intact again.*can be read again/);
  assert.deepEqual(site.foldersOf('c'), []);
});

test("a corrupt node's repair is not approved if a peer turns out to have previously undetected corruption", async (t) => {
  const site = await sums(t, rejoining);
  await site.nodeOf('c').stop();
  await site.damageLog('c');
  await site.damageLog('b');
  await site.start('c', rejoining);
  await site.untilReported('c', /b is damaged too/);
  await site.untilReported('b', /c is damaged too/);
  assert.equal(await site.nodeOf('a').command(1, longTimeout), 4);
  assert.deepEqual([site.foldersOf('b'), site.foldersOf('c')], [[], []]);
});

test('a corrupt single node keeps its files, and can write a backup from memory', async (t) => {
  const site = await sums(t, rejoining, ['a']);
  await site.damageLog('a');
  await site.untilReported('a', /0000000001\.wal.*No other voter has a copy/);
  const backup = join(site.root, 'backup');
  await site.nodeOf('a').backup(backup, longTimeout);
  await assert.rejects(site.start('a', rejoining), refusalWith(/0000000001\.wal.*No other voter/));
  assert.deepEqual(site.foldersOf('a'), []);
  const a = await site.start('a', { backup, storage: { directory: join(site.root, 'new') } });
  assert.equal(await a.query('sum', longTimeout), 1);
});

test('startNode rejects a corrupt directory immediately if its repair can never be approved', async (t) => {
  const pair = await sums(t, rejoining, ['a', 'b']);
  await pair.nodeOf('a').stop();
  await pair.damageLog('a');
  await assert.rejects(pair.start('a', rejoining), refusalWith(/three or more voters/));

  const local = { ...rejoining, network: new LocalNetwork({ delayMs: 0 }) };
  const site = await sums(t, local);
  await site.nodeOf('a').stop();
  await site.damageLog('a');
  await assert.rejects(site.start('a', local), refusalWith(/requires TcpNetwork/));
});

test('a node of a two-node cluster starts after its corrupt cluster.json is deleted, as advised', async (t) => {
  const site = await sums(t, rejoining, ['a', 'b']);
  const file = join(site.root, 'a', 'cluster.json');
  await site.nodeOf('a').stop();
  await flipBit(file, 30);
  await assert.rejects(site.start('a', rejoining), refusalWith(/Delete cluster\.json/));
  await rm(file);
  assert.equal(await (await site.start('a', rejoining)).command(1, longTimeout), 3);
});

test('a node does not quarantine a corrupt directory that belongs to another node', async (t) => {
  const site = await sums(t);
  const directory = join(site.root, 'b');
  await site.nodeOf('b').stop();
  await flipBit(join(directory, 'store.json'), 30);
  await assert.rejects(
    site.start('c', { ...rejoining, storage: { directory } }),
    refusalWith(/Cannot verify that the files belong/),
  );
  assert.deepEqual(site.foldersOf('b'), []);
});

test('self-healing resumes after a restart, keeps added peer addresses, and ignores the backup option', async (t) => {
  const old = await sums(t, {}, ['a']);
  const backup = join(old.root, 'backup');
  await old.nodeOf('a').backup(backup, longTimeout);
  const site = await sums(t, { ...rejoining, backup });
  const { c: own = '', ...others } = site.addresses;
  const network = new TcpNetwork({ addresses: { c: own } });
  await site.start('c', { ...rejoining, backup, network });
  for (const [id, address] of Object.entries(others)) network.addNode(id, address);
  await writeFile(backup, 'no backup');
  await site.damageLog('c');
  await site.untilReported('c', /has moved its damaged files/);
  const c = await site.start('c', { ...rejoining, backup, network });
  assert.throws(() => c.queryStale('sum'), /is fetching a new copy/);
  await site.untilReported('c', /intact again/);
  assert.equal(c.queryStale('sum'), 4);
});

test('a corrupt metadata file is rewritten from memory, and the node stays ready', async (t) => {
  const site = await sums(t, {}, ['a']);
  // Wait until the node is idle. While the log grows, regular saves would overwrite the corrupt cluster.json.
  await sleep(1000);
  for (const name of ['store.json', 'cluster.json']) await flipBit(join(site.root, 'a', name), 30);
  await site.untilReported('a', /store\.json.* is damaged.*rewritten it/);
  await site.nodeOf('a').command(1, longTimeout);
  assert.deepEqual([site.probe('a', 'readyz'), site.nodeOf('a').status().damage], ['', null]);
  assert.equal(await (await site.start('a')).query('sum', longTimeout), 2);
});

test('all nodes can be wiped and rejoined in turn, each as soon as the previous one is ready', async (t) => {
  const site = await sums(t, rejoining);
  for (const id of ['a', 'b', 'c', 'a']) {
    await site.nodeOf(id).stop();
    await rm(join(site.root, id), { recursive: true });
    const node = await site.start(id, rejoining);
    assert.notEqual(site.probe(id, 'readyz'), '');
    await node.ready;
    const { voters, outgoing } = node.status().committedMembership;
    assert.deepEqual([voters.length, outgoing, site.probe(id, 'readyz')], [3, [], '']);
  }
  assert.equal(await site.nodeOf('b').query('sum', longTimeout), 3);
  for (const id of ['a', 'b']) await site.nodeOf(id).stop();
  const c = await site.start('c');
  await Promise.all([assert.rejects(c.ready, { reason: 'stopped' }), c.stop()]);
});

test('a node with a corrupt log does not count a learner towards the three voters needed to heal', async (t) => {
  const site = await sums(t, rejoining);
  await site.nodeOf('a').changeMembership(['a', 'b'], ['c']);
  await site.nodeOf('a').stop();
  await site.damageLog('a');
  const a = await site.start('a', rejoining);
  await until('a has learned the voters', () =>
    /only in a cluster of three or more voters/.test(a.explain()),
  );
  assert.deepEqual(site.foldersOf('a'), []);
});
