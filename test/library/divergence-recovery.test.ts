/** Follows "A diverged node" in docs/library/checks.md from each kind of stop to one state on all nodes. */

import assert from 'node:assert/strict';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { startNode } from '../../src/library/index.ts';
import { hangMs } from '../support/process.ts';
import { temporaryDirectory } from '../system/package/packed.ts';
import { advanceUntilSettled, Sum } from './cluster.ts';
import { DurableCluster, type Options } from './durable-cluster.ts';

let time = 0;

/** Stores a time with each order. A negative command removes that order, and returns it. */
const orders = (timeOf: (id: number) => number) => () => {
  let all = new Map<number, number>();
  return {
    apply(command: unknown) {
      const id = command as number;
      if (id > 0) return all.set(id, timeOf(id)).size;
      const createdAt = all.get(-id) ?? null;
      all.delete(-id);
      return createdAt;
    },
    query: () => [...all],
    snapshot: () => [...all],
    restore(pairs: unknown) {
      all = new Map(pairs as [number, number][]);
    },
  };
};

const buggy = orders(() => ++time);
const fixed = orders((id) => id);

/** Orders 1 to 30 get local times, and a result shows that of order 1. */
async function diverged(options: Partial<Options>): Promise<DurableCluster> {
  const cluster = new DurableCluster({ machine: buggy, ...options });
  await cluster.start('abc');
  for (let id = 1; id <= 30; id++) await cluster.command('a', id);
  await cluster.command('a', -1);
  await cluster.clock.advance(7000);
  return cluster;
}

const runningIn = (cluster: DurableCluster): string[] =>
  [...'abc'].filter((id) => cluster.node(id).status().haltReason === null);

async function backupOf(cluster: DurableCluster, id: string): Promise<string> {
  const path = join(temporaryDirectory(), 'backup');
  const node = cluster.node(id);
  await node.backup(path, node.status().haltReason === null ? { stale: true } : {});
  return path;
}

/** Starts a new cluster, shows some old records, restarts it, and returns the state that all its nodes have. */
async function stateAfter(backup: string, machine: Options['machine']): Promise<unknown> {
  const cluster = new DurableCluster({ machine, backup, cluster: 'repaired' });
  await cluster.start('abc');
  await cluster.ready('abc');
  for (const command of [-2, -3]) await cluster.command('a', command);
  await cluster.clock.advance(7000);
  await cluster.start('abc');
  const [state, ...others] = await Promise.all([...'abc'].map((id) => cluster.query(id)));
  assert.deepEqual(others, [state, state]);
  return state;
}

const storages: { readonly [name: string]: Partial<Options> } = {
  memory: { storage: 'memory' },
  'a log': {},
  'a log with snapshots': { settings: { snapshotEntries: 10 } },
};

for (const [name, options] of Object.entries(storages)) {
  test(`with ${name}, the node that keeps running gives its state to a new cluster`, async () => {
    const cluster = await diverged(options);
    const [survivor = '', ...others] = runningIn(cluster);
    assert.deepEqual(others, []);
    const state = cluster.node(survivor).queryStale(null) as unknown[];
    assert.deepEqual(await stateAfter(await backupOf(cluster, survivor), fixed), state.slice(2));
  });

  test(`with ${name}, a node that the checks have stopped writes a backup`, async () => {
    const cluster = await diverged(options);
    const stopped = runningIn(cluster).includes('a') ? 'b' : 'a';
    const state = await stateAfter(await backupOf(cluster, stopped), fixed);
    assert.equal((state as unknown[]).length, 27);
  });
}

test('a node that stops at a restart applies its whole log first, so that its backup is complete', async () => {
  const cluster = new DurableCluster({ machine: fixed });
  await cluster.start('abc');
  for (const command of [1, -1]) await cluster.command('a', command);
  await cluster.clock.advance(2000);
  for (let id = 2; id <= 30; id++) await cluster.command('a', id);
  await cluster.clock.advance(2000);
  const reported: unknown[] = [];
  const observer = { onCommand: (command: unknown) => reported.push(command) };
  await cluster.start('abc', { machine: buggy, observer });
  await cluster.clock.advance(10_000);
  const indexOf = (id: string): number => cluster.node(id).status().appliedIndex;
  const [source = ''] = [...'abc'].sort((a, b) => indexOf(b) - indexOf(a));
  assert.match(`${cluster.node(source).status().haltReason}`, /state is wrong/);
  assert.equal(((await stateAfter(await backupOf(cluster, source), fixed)) as []).length, 27);
  assert.deepEqual(new Set(reported), new Set([1, -1]), 'later results reach no observer');
});

test('if restarted nodes cannot reproduce their results, the one that still runs gives its state', async () => {
  let day = 1;
  const cluster = new DurableCluster({ machine: orders(() => day) });
  await cluster.start('abc');
  for (const command of [1, 2, 3, 4, -1]) await cluster.command('a', command);
  await cluster.clock.advance(2000);
  day = 2;
  await cluster.start('ab');
  await cluster.clock.advance(10_000);
  assert.match(`${cluster.node('a').status().haltReason}`, /state is wrong/);
  assert.deepEqual(await stateAfter(await backupOf(cluster, 'c'), fixed), [[4, 1]]);
});

test('a node that has not replayed its log writes no stale backup', async () => {
  const cluster = await diverged({});
  for (const id of 'bc') await cluster.node(id).stop();
  await cluster.start('a');
  await assert.rejects(backupOf(cluster, 'a'), /has not replayed its log/);
});

test('a node that has run another program than the others, and has wrong snapshots, is replaced', async () => {
  const cluster = new DurableCluster({ machine: fixed, settings: { snapshotEntries: 5 } });
  await cluster.start('ab');
  await cluster.start('c', { machine: buggy });
  for (let id = 1; id <= 10; id++) await cluster.command('a', id);
  await cluster.command('a', -1);
  await cluster.clock.advance(2000);
  await cluster.start('c');
  await assert.rejects(cluster.query('c'), /state is wrong/);
  await cluster.start('d', { isJoining: true });
  await advanceUntilSettled(cluster.clock, cluster.node('a').changeMembership([...'abd']));
  assert.deepEqual(await cluster.query('d'), await cluster.query('a'));
});

test('a stale backup does not replace an existing file', async () => {
  const cluster = await diverged({});
  const path = join(temporaryDirectory(), 'nightly');
  writeFileSync(path, 'good');
  await assert.rejects(cluster.node('a').backup(path, { stale: true }), /replaces no file/);
  assert.equal(readFileSync(path, 'utf8'), 'good');
});

test('with memory, a node that has stopped because apply threw writes a backup', async () => {
  const machine = () => new Sum();
  const cluster = new DurableCluster({ machine, storage: 'memory', nodes: ['a'] });
  await cluster.start('a');
  await cluster.command('a', 100);
  await assert.rejects(cluster.command('a', 666), { reason: 'stopped' });
  assert.equal(await stateAfter(await backupOf(cluster, 'a'), machine), 95);
});

test('leave waits for a stale backup', async () => {
  const options = { id: 'a', nodes: ['a'], machine: () => new Sum(), timeoutMs: hangMs };
  const node = await startNode({ ...options, storage: 'memory' });
  await node.command(1);
  const path = join(temporaryDirectory(), 'backup');
  const writing = node.backup(path, { stale: true });
  await node.leave();
  assert.ok(existsSync(path));
  await writing;
});
