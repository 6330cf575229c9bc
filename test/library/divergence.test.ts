/** State machines whose states diverge: which nodes notice, and which halt. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../src/lab/model/time/virtual-clock.ts';
import { type Divergence, type LoggedCommand, startNode } from '../../src/library/index.ts';
import { MemoryStore } from '../../src/persistence/index.ts';
import {
  advanceUntilSettled,
  Sum,
  type SumCluster,
  type SumNode,
  type SumOptions,
  startSumCluster,
} from './cluster.ts';

/** A faulty state machine whose state does not depend only on its commands. */
class DivergingSum extends Sum {
  readonly #error: () => number;

  constructor(error: () => number) {
    super();
    this.#error = error;
  }

  override apply(amount: number): number {
    super.apply(amount);
    this.total += this.#error();
    return amount;
  }
}

interface ObservedCluster {
  readonly cluster: SumCluster;
  /** The divergences reported to each node. */
  readonly reported: { readonly [id: string]: Divergence[] };
}

/** Starts three nodes. `errors` gives the amount by which a node miscounts each command. */
async function startDiverging(
  errors: { readonly [id: string]: () => number },
  changes: Partial<SumOptions> = {},
): Promise<ObservedCluster> {
  const reported: { readonly [id: string]: Divergence[] } = { a: [], b: [], c: [] };
  const cluster = await startSumCluster(changes, (id) => ({
    machine: () => new DivergingSum(errors[id] ?? (() => 0)),
    observer: { onDiverged: (divergence) => reported[id]?.push(divergence) },
  }));
  for (let amount = 1; amount <= 3; amount++) {
    await advanceUntilSettled(cluster.clock, cluster.nodes[0]?.command(amount) ?? Promise.reject());
  }
  await cluster.clock.advance(15_000);
  return { cluster, reported };
}

const stackOf = (node: SumNode | undefined): string | null => node?.status().haltReason ?? null;

test('nodes with equal states report no divergence, and the log of an idle cluster does not grow', async () => {
  const { cluster, reported } = await startDiverging({}, { machineVersion: 1 });
  assert.deepEqual(reported, { a: [], b: [], c: [] });
  const [a] = cluster.nodes;
  const { lastIndex } = a?.status() ?? {};
  await cluster.clock.advance(60_000);
  assert.equal(a?.status().lastIndex, lastIndex);
});

test('a node whose state differs from a majority stops, and says what differs', async () => {
  const { cluster, reported } = await startDiverging({ b: () => 1 }, { machineVersion: 1 });
  const [a, b, c] = cluster.nodes;
  assert.match(
    stackOf(b) ?? '',
    /^the machines have diverged at index \d+ of the log: the snapshot values of b differ .*checks\.md/,
  );
  assert.deepEqual([stackOf(a), stackOf(c)], [null, null]);
  assert.equal(await advanceUntilSettled(cluster.clock, a?.query('sum') ?? Promise.reject()), 6);
  for (const id of ['a', 'c']) {
    const [divergence, ...more] = reported[id] ?? [];
    assert.deepEqual([divergence?.nodes, more.length], [['b'], 0]);
    assert.notEqual(divergence?.hashes['b'], divergence?.majority);
    assert.equal(divergence?.hashes['a'], divergence?.majority);
  }
});

test('without machineVersion, a node whose state differs but whose results do not is reported to all observers, and keeps running', async () => {
  const { cluster, reported } = await startDiverging({ b: () => 1 });
  for (const node of cluster.nodes) {
    assert.equal(stackOf(node), null);
    assert.deepEqual(
      reported[node.id]?.map(({ nodes }) => nodes),
      [['b']],
    );
  }
});

test('if no majority has the same state, all nodes report the divergence and none stops', async () => {
  let nextError = 1;
  const error = (): number => nextError++;
  const { cluster, reported } = await startDiverging(
    { a: error, b: error, c: error },
    { machineVersion: 1 },
  );
  for (const node of cluster.nodes) {
    assert.equal(stackOf(node), null);
    const [divergence] = reported[node.id] ?? [];
    assert.deepEqual([...(divergence?.nodes ?? [])].sort(), ['a', 'b', 'c']);
    assert.equal(divergence?.majority, null);
    assert.match(divergence?.message ?? '', /no majority agrees/);
  }
});

test('states are not compared with compareStates: false', async () => {
  const { cluster, reported } = await startDiverging({ b: () => 1 }, { compareStates: false });
  assert.deepEqual(reported, { a: [], b: [], c: [] });
  assert.equal(stackOf(cluster.nodes[1]), null);
});

/** Starts one node, lets it record a state hash, and restarts it with a machine that behaves differently. */
async function restartWithChangedMachine(version: Partial<SumOptions>): Promise<{
  readonly node: SumNode;
  readonly reported: readonly Divergence[];
}> {
  const clock = new VirtualClock();
  const reported: Divergence[] = [];
  const start = (error: number): Promise<SumNode> =>
    startNode({
      id: 'a',
      nodes: ['a'],
      storage,
      clock,
      ...version,
      machine: () => new DivergingSum(() => error),
      observer: { onDiverged: (divergence) => reported.push(divergence) },
    });
  const storage = { store: new MemoryStore<LoggedCommand>() };
  const before = await start(0);
  await advanceUntilSettled(clock, before.command(5));
  await clock.advance(10_000);
  await before.stop();
  assert.deepEqual(reported, []);
  const node = await start(1);
  await clock.advance(10_000);
  return { node, reported };
}

for (const [name, version] of Object.entries({ with: { machineVersion: 1 }, without: {} })) {
  test(`${name} machineVersion, a node stops if its replay gives another state than all voters had`, async () => {
    const { node, reported } = await restartWithChangedMachine(version);
    assert.match(stackOf(node) ?? '', /of a differ .*needs a higher machineVersion/);
    assert.deepEqual(
      reported.map(({ nodes, isConclusive }) => [nodes, isConclusive]),
      [[['a'], true]],
    );
  });
}

// Nodes of different releases compare these hashes. The snapshot of the sessions is part of them.
test('the hash of a state and the digest of its results are the same in every release', async (t) => {
  const clock = new VirtualClock();
  const write = t.mock.method(MemoryStore.prototype, 'write');
  const machine = (): Sum => new Sum();
  const node = await startNode({
    id: 'a',
    nodes: ['a'],
    machine,
    storage: 'memory',
    clock,
    seed: 1,
  });
  await advanceUntilSettled(clock, node.command(5));
  await clock.advance(10_000);
  await node.stop();
  const written = JSON.stringify(write.mock.calls.map((call) => call.arguments));
  assert.match(written, /"hash\\*":\\*"c8cc41ee4baf416e/);
  assert.match(written, /"digest\\*":\[\[2,2,-1247039517\],\[0,1,-1247039517\]\]/);
});
