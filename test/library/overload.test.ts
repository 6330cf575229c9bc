/** Nodes whose machine takes a millisecond for each operation, on virtual time. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../src/lab/model/time/virtual-clock.ts';
import { LocalNetwork, startNode } from '../../src/library/index.ts';
import type { Clock, Outcome } from '../../src/replica/index.ts';
import { advanceUntilSettled, leaderOf, Sum, type SumNode, startSumCluster } from './cluster.ts';

/** A single node. Its machine blocks the event loop: time passes, but no timer fires. */
async function startSlowNode() {
  const virtual = new VirtualClock();
  const stats = { busyUntilMs: 0, longestBlockMs: 0, operations: 0 };
  const now = (): number => Math.max(virtual.now(), stats.busyUntilMs);
  const clock: Clock = {
    now,
    after: (ms, action) => virtual.after(now() - virtual.now() + ms, action),
    every: (ms, action) => virtual.every(ms, action),
    defer: (action) => virtual.defer(action),
  };
  const work = (): number => {
    stats.busyUntilMs = now() + 1;
    stats.longestBlockMs = Math.max(stats.longestBlockMs, now() - virtual.now());
    return ++stats.operations;
  };
  const node: SumNode = await startNode({
    id: 'a',
    nodes: ['a'],
    machine: () => Object.assign(new Sum(), { apply: work, query: work }),
    storage: 'memory',
    network: new LocalNetwork(),
    clock,
    seed: 1,
  });
  await advanceUntilSettled(virtual, node.ready);
  return { clock: virtual, node, stats };
}

const operations = [
  { kind: 'command', command: 1 },
  { kind: 'query', query: 'sum' },
] as const;

const nameOf = (outcome: Outcome<unknown>): string =>
  outcome.kind === 'done' ? 'done' : `${outcome.kind} ${outcome.reason}`;

const submitMany = (
  node: SumNode,
  count: number,
  operation: (typeof operations)[number] = operations[0],
) => Array.from({ length: count }, () => node.submit(operation, { timeoutMs: 1000 }).then(nameOf));

for (const operation of operations) {
  test(`a ${operation.kind} burst that fits its deadline succeeds without blocking the event loop`, async () => {
    const { clock, node, stats } = await startSlowNode();
    const outcomes = await advanceUntilSettled(
      clock,
      Promise.all(submitMany(node, 900, operation)),
    );
    assert.deepEqual(new Set(outcomes), new Set(['done']));
    assert.ok(stats.longestBlockMs <= 10, `${stats.longestBlockMs} ms`);
  });

  test(`at three times the capacity, each ${operation.kind} succeeds or is refused without reaching the machine`, async () => {
    const { clock, node, stats } = await startSlowNode();
    const pending: Promise<string>[] = [];
    const stop = clock.every(10, () => pending.push(...submitMany(node, 30, operation)));
    await clock.advance(4000);
    stop();
    const stoppedMs = clock.now();
    const outcomes = await advanceUntilSettled(clock, Promise.all(pending));
    assert.deepEqual(new Set(outcomes), new Set(['done', 'refused overloaded']));
    assert.equal(stats.operations, outcomes.filter((name) => name === 'done').length);
    assert.ok(stats.operations > 3600, `${stats.operations} operations`);
    assert.ok(clock.now() - stoppedMs <= 1000, `recovered after ${clock.now() - stoppedMs} ms`);
  });
}

test('queued commands fail with noLeader without a quorum, and with stopped when the node stops', async () => {
  const cluster = await startSumCluster();
  const { clock, nodes } = cluster;
  const [last, ...others] = nodes as [SumNode, ...SumNode[]];
  await advanceUntilSettled(clock, Promise.all(others.map((node) => node.stop())));
  await clock.advance(10_000);
  const expired = await advanceUntilSettled(clock, Promise.all(submitMany(last, 500)));
  assert.deepEqual(new Set(expired), new Set(['refused noLeader']));
  const pending = submitMany(last, 500);
  await advanceUntilSettled(clock, last.stop());
  assert.deepEqual(new Set(await Promise.all(pending)), new Set(['refused stopped']));
});

test('a large command does not overtake the small ones that are queued before it', async () => {
  const cluster = await startSumCluster({
    machine: () => Object.assign(new Sum(), { apply: () => 0 }),
  });
  await cluster.clock.advance(3000);
  const lengths = [...Array(1000).fill(1), 20_000, 200_000];
  const pending = lengths.map((length) =>
    leaderOf(cluster).submit({ kind: 'command', command: 'x'.repeat(length) as never }),
  );
  const outcomes = await advanceUntilSettled(cluster.clock, Promise.all(pending));
  const indexes = outcomes.map((it) => (it.kind === 'done' ? it.index : assert.fail(it.reason)));
  assert.deepEqual(
    indexes,
    indexes.toSorted((a, b) => a - b),
  );
});

test('an idle cluster with high network latency sheds no requests of a burst that it can serve in time', async () => {
  const cluster = await startSumCluster({ network: new LocalNetwork({ delayMs: 75 }) });
  await cluster.clock.advance(10_000);
  const follower = cluster.nodes.find((node) => node !== leaderOf(cluster)) as SumNode;
  const outcomes = await advanceUntilSettled(
    cluster.clock,
    Promise.all(submitMany(follower, 3000)),
  );
  assert.deepEqual(new Set(outcomes), new Set(['done']));
});
