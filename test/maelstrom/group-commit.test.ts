import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { LoggedCommand } from '../../src/maelstrom/lin-kv.ts';
import type { Body } from '../../src/maelstrom/message.ts';
import { MemoryStore } from '../../src/persistence/memory.ts';
import { PipedCluster } from './piped-cluster.ts';
import { VirtualCluster } from './virtual-cluster.ts';

const times = (count: number, body: (at: number) => Body): Body[] =>
  Array.from({ length: count }, (_, at) => body(at));

const outcomesOf = (replies: readonly Body[]): unknown[] =>
  replies.map(({ type, code, value }) => code ?? value ?? type);

for (const role of ['leader', 'follower'] as const) {
  test(`commands that reach a ${role} together share one log entry, and keep their order and results`, async () => {
    const cluster = await PipedCluster.start();
    const node = cluster.nodeWithRole(role);
    const { commitIndex } = cluster;
    const replies = await cluster.ask(node, [
      { type: 'cas', key: 1, from: 0, to: 1 },
      { type: 'write', key: 1, value: 1 },
      { type: 'write', key: 2 },
      { type: 'cas', key: 1, from: 1, to: 2 },
      { type: 'cas', key: 1, from: 1, to: 3 },
    ]);
    assert.deepEqual(outcomesOf(replies), [20, 'write_ok', 12, 'cas_ok', 22]);
    assert.equal(cluster.commitIndex, commitIndex + 1);
    const reads = await cluster.ask(
      node,
      times(3, (key) => ({ type: 'read', key })),
    );
    assert.deepEqual(outcomesOf(reads), [20, 2, 20]);
  });
}

test('a batch of commands has at most 64 KiB', async () => {
  const cluster = await PipedCluster.start();
  const { commitIndex } = cluster;
  const writes = times(6, (key) => ({ type: 'write', key, value: 'x'.repeat(30_000) }));
  const replies = await cluster.ask(cluster.nodeWithRole('follower'), writes);
  assert.deepEqual(outcomesOf(replies), Array(6).fill('write_ok'));
  assert.equal(cluster.commitIndex, commitIndex + 3);
});

test('a follower answers a batch whose results would not fit into a line from the leader', async () => {
  const cluster = await PipedCluster.start();
  const follower = cluster.nodeWithRole('follower');
  await cluster.ask(follower, [{ type: 'write', key: 1, value: 'x'.repeat(500_000) }]);
  const replies = await cluster.ask(
    follower,
    times(40, () => ({ type: 'cas', key: 1, from: 0, to: 1 })),
  );
  assert.deepEqual(outcomesOf(replies), Array(40).fill(22));
  assert.ok(cluster.longestPeerLine < 600_000, `a line had ${cluster.longestPeerLine} characters`);
});

test('the limit of 10,000 open requests counts each request of a batch, and ends with the overload', async () => {
  const cluster = await PipedCluster.start();
  const node = cluster.nodeWithRole('follower');
  const write = (): Body => ({ type: 'write', key: 1, value: 1 });
  const replies = await cluster.ask(node, times(10_002, write));
  assert.deepEqual(outcomesOf(replies.slice(9_999)), ['write_ok', 11, 11]);
  assert.deepEqual(outcomesOf(await cluster.ask(node, [write()])), ['write_ok']);
});

test('a command that looks like a batch is not mistaken for one', async () => {
  const cluster = await PipedCluster.start();
  const node = cluster.nodeWithRole('follower');
  const value = { $batch: [1, 2] };
  await cluster.ask(node, [{ type: 'write', key: value, value }]);
  assert.deepEqual(outcomesOf(await cluster.ask(node, [{ type: 'read', key: value }])), [value]);
});

test('a large batch is not forwarded again while a slow leader may still be receiving it', async () => {
  const kinds: string[] = [];
  const cluster = await VirtualCluster.start(3, undefined, 5, (_, clock) => {
    const store = new MemoryStore<LoggedCommand>();
    const write = store.write.bind(store);
    let doneMs = 0;
    store.write = (change, done) => {
      doneMs =
        Math.max(doneMs, clock.now()) +
        (change.entries.some(({ bytes }) => bytes > 1000) ? 800 : 0);
      clock.after(doneMs - clock.now(), () => write(change, done));
    };
    return { createStore: () => store, observer: { onSent: ({ kind }) => void kinds.push(kind) } };
  });
  kinds.length = 0;
  const body = { type: 'write', key: 1, value: 'x'.repeat(1_000_000) };
  assert.deepEqual(await cluster.askAndWait(cluster.followers[0] ?? '', body), {
    type: 'write_ok',
  });
  assert.equal(kinds.filter((kind) => kind === 'forwardRequest').length, 1);
});
