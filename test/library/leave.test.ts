/** The graceful shutdown of a node. */

import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { startNode } from '../../src/library/index.ts';
import { advanceUntilSettled, leaderOf, Sum, type SumNode, startSumCluster } from './cluster.ts';

async function startReadyCluster() {
  const cluster = await startSumCluster();
  for (const node of cluster.nodes) await advanceUntilSettled(cluster.clock, node.command(0));
  const leader = leaderOf(cluster);
  const [follower, other] = cluster.nodes.filter((node) => node !== leader);
  assert.ok(follower !== undefined && other !== undefined);
  return { ...cluster, leader, follower, other };
}

const addOne = (node: SumNode, timeoutMs = 5000) =>
  node.submit({ kind: 'command', command: 1 }, { timeoutMs });

const refusal = { kind: 'refused', reason: 'stopped' };

for (const role of ['leader', 'follower'] as const) {
  test(`a ${role} that leaves finishes its pending commands and queries`, async () => {
    const { clock, other, [role]: node } = await startReadyCluster();
    const commands = Array.from({ length: 500 }, () => addOne(node));
    const query = node.submit({ kind: 'query', query: 'sum' });
    await advanceUntilSettled(clock, node.leave());
    for (const { kind } of await Promise.all([...commands, query])) assert.equal(kind, 'done');
    assert.equal(await advanceUntilSettled(clock, other.query('sum')), 500);
  });

  test(`a ${role} that leaves refuses new operations, and stops although all nodes keep submitting`, async () => {
    const { clock, nodes, other, [role]: node } = await startReadyCluster();
    const outcomes: ReturnType<typeof addOne>[] = [];
    const cancel = clock.every(1, () => outcomes.push(...nodes.map((it) => addOne(it))));
    await clock.advance(50);
    const startMs = clock.now();
    const leaving = node.leave();
    assert.deepEqual(await addOne(node), refusal);
    const error = { reason: 'stopped', mayHaveHappened: false };
    await assert.rejects(node.transferLeadership(), error);
    await assert.rejects(node.backup('never written'), error);
    await advanceUntilSettled(clock, leaving);
    assert.ok(clock.now() - startMs < 100);
    cancel();
    const all = await advanceUntilSettled(clock, Promise.all(outcomes));
    const failed = all.filter(({ kind }) => kind !== 'done');
    for (const outcome of failed) assert.deepEqual(outcome, refusal);
    assert.equal(await advanceUntilSettled(clock, other.query('sum')), all.length - failed.length);
  });
}

test('a leader that leaves stops only after its successor is elected', async () => {
  const { clock, leader, follower, other } = await startReadyCluster();
  const roles = leader.leave().then(() => [follower, other].map((node) => node.status().role));
  assert.deepEqual((await advanceUntilSettled(clock, roles)).sort(), ['follower', 'leader']);
});

test('a leader that leaves stops even if its successor never wins the election', async () => {
  const { clock, leader, follower, other } = await startReadyCluster();
  const leaving = leader.leave();
  while (leader.status().leader !== null) await clock.advance(0.1);
  await Promise.all([follower.stop(), other.stop()]);
  await advanceUntilSettled(clock, leaving);
});

test('a leader that leaves commits and applies the commands that were forwarded to it', async () => {
  const { clock, leader, follower, other } = await startReadyCluster();
  await other.stop();
  const { lastIndex } = leader.status();
  void addOne(follower);
  while (leader.status().lastIndex === lastIndex) await clock.advance(0.5);
  // Make the transfer of `leave` fail at once, because another one is in progress.
  leader.transferLeadership(other.id).catch(() => {});
  await advanceUntilSettled(clock, leader.leave());
  assert.equal(leader.queryStale('sum'), 1);
});

test('without a quorum, leave() ends when the pending operations have timed out', async () => {
  const { clock, network, follower } = await startReadyCluster();
  network.isolate(follower.id);
  const command = addOne(follower, 2000);
  const startMs = clock.now();
  await advanceUntilSettled(clock, Promise.all([follower.leave(), follower.leave()]));
  assert.ok(clock.now() - startMs >= 2000 && clock.now() - startMs < 2100);
  assert.notDeepEqual(await command, refusal);
});

test('a partitioned leader that leaves waits at most 5 s for forwarded commands', async () => {
  const { clock, network, leader, follower } = await startReadyCluster();
  const { lastIndex } = leader.status();
  const command = addOne(follower, 60_000);
  while (leader.status().lastIndex === lastIndex) await clock.advance(0.5);
  network.isolate(leader.id);
  const startMs = clock.now();
  await advanceUntilSettled(clock, leader.leave());
  assert.ok(clock.now() - startMs < 6000);
  assert.equal((await command).kind, 'done');
});

test('stop() ends the wait of leave()', async () => {
  const { network, follower } = await startReadyCluster();
  network.isolate(follower.id);
  const command = addOne(follower, 60_000);
  await Promise.all([follower.leave(), follower.stop()]);
  const outcome = await command;
  assert.ok(outcome.kind !== 'done' && outcome.reason === 'stopped');
  await follower.leave();
});

test('a node that leaves finishes a pending backup', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-test-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const machine = () => new Sum();
  const node = await startNode({ id: 'a', nodes: ['a'], machine, storage: 'memory' });
  await Promise.all([node.backup(join(directory, 'backup'), { timeoutMs: 600_000 }), node.leave()]);
  assert.ok(existsSync(join(directory, 'backup')));
});
