/** `signal`, `await using`, and interfaces as JSON. */

import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { type Json, jsonFormat, startNode } from '../../src/library/index.ts';
import type { Reply } from '../../src/maelstrom/index.ts';
import { Registry, serveMetrics } from '../../src/observe/metrics/index.ts';
import { FileStore, nodeDisk } from '../../src/persistence/index.ts';
import { Engine } from '../../src/store/lsm/index.ts';
import { advanceUntilSettled, leaderOf, Sum, startSumCluster } from './cluster.ts';

async function startLeader() {
  const cluster = await startSumCluster();
  for (const node of cluster.nodes) await advanceUntilSettled(cluster.clock, node.command(0));
  return { clock: cluster.clock, node: leaderOf(cluster) };
}

test('a command that is aborted in flight has an unknown outcome, and may take effect', async () => {
  const { clock, node } = await startLeader();
  const controller = new AbortController();
  const command = node.command(1, { signal: controller.signal });
  const query = node.query('sum', { signal: controller.signal });
  controller.abort();
  await assert.rejects(command, { reason: 'aborted', mayHaveHappened: true });
  await assert.rejects(query, { reason: 'aborted', mayHaveHappened: false });
  await clock.advance(100);
  assert.equal(node.queryStale('sum'), 1);
});

test('a command whose signal is already aborted has no effect', async () => {
  const { clock, node } = await startLeader();
  const outcome = await node.submit(
    { kind: 'command', command: 1 },
    { signal: AbortSignal.abort() },
  );
  assert.deepEqual(outcome, { kind: 'refused', reason: 'aborted' });
  await clock.advance(100);
  assert.equal(node.queryStale('sum'), 0);
});

test('an operation that ends leaves no listener on its signal', async () => {
  const { clock, node } = await startLeader();
  const { signal } = new AbortController();
  assert.equal(await advanceUntilSettled(clock, node.command(2, { signal })), 2);
  assert.deepEqual(getEventListeners(signal, 'abort'), []);
  await assert.rejects(node.command(1, { signal: new AbortController() as never }), TypeError);
});

test('`await using` releases the directory of a node, a log store and an engine', async (t) => {
  const root = mkdtempSync(join(tmpdir(), 'raftwright-using-'));
  t.after(() => rmSync(root, { recursive: true }));
  for (let round = 1; round <= 2; round++) {
    const storage = { directory: join(root, 'node') };
    await using node = await startNode({
      id: 'a',
      nodes: ['a'],
      machine: () => new Sum(),
      storage,
    });
    assert.equal(await node.command(1, { timeoutMs: 60_000 }), round);
    const commands = { encode: () => new Uint8Array(), decode: () => null };
    await using store = new FileStore({
      disk: nodeDisk(join(root, 'log')),
      node: 'a',
      format: commands,
    });
    await store.load();
    await using _engine = await Engine.open(nodeDisk(join(root, 'engine')));
  }
});

test('`await using` closes a metrics server', async () => {
  let url = '';
  {
    await using server = await serveMetrics({
      registry: new Registry(),
      basePort: 0,
      position: 0,
      log() {},
    });
    url = `http://127.0.0.1:${server?.port}/metrics`;
    assert.equal((await fetch(url)).status, 200);
  }
  await assert.rejects(fetch(url));
});

test('a value whose type is an interface passes the type check as JSON', () => {
  interface Job {
    readonly type: 'job';
    readonly task: string;
  }
  const job: Job = { type: 'job', task: 'a' };
  const reply: Reply = job;
  const value: Json = [job, reply];
  const format = jsonFormat((stored) => stored as Job[]);
  assert.deepEqual(format.decode(format.encode([job, job])), value);
});
