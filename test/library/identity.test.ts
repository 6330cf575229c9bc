/** Nodes with different initial members or different lease settings ignore each other. */

import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { VirtualClock } from '../../src/lab/model/time/virtual-clock.ts';
import { LocalNetwork, startNode } from '../../src/library/index.ts';
import { advanceUntilSettled, Sum, type SumNode, type SumOptions } from './cluster.ts';

interface Pair {
  readonly clock: VirtualClock;
  readonly nodes: readonly [SumNode, SumNode];
}

async function startPair(
  optionsA: Partial<SumOptions>,
  optionsB: Partial<SumOptions>,
): Promise<Pair> {
  const clock = new VirtualClock();
  const network = new LocalNetwork({ delayMs: 1 });
  const nodes = ['a', 'b'];
  const machine = () => new Sum();
  const base = { nodes, machine, storage: 'memory', network, clock } as const;
  return {
    clock,
    nodes: [
      await startNode({ ...base, id: 'a', seed: 1, ...optionsA }),
      await startNode({ ...base, id: 'b', seed: 2, ...optionsB }),
    ],
  };
}

async function assertIsolated({ clock, nodes: [a, b] }: Pair): Promise<void> {
  const results = Promise.allSettled([a, b].map((node) => node.command(1, { timeoutMs: 2000 })));
  for (const result of await advanceUntilSettled(clock, results)) {
    assert.ok(result.status === 'rejected' && result.reason.reason === 'noLeader');
  }
}

async function assertConnected({ clock, nodes: [a, b] }: Pair): Promise<void> {
  const results = Promise.all([a, b].map((node) => node.command(1, { timeoutMs: 2000 })));
  assert.deepEqual([...(await advanceUntilSettled(clock, results))].sort(), [1, 2]);
}

test('nodes form one cluster regardless of the order of the names in the nodes option', async () => {
  await assertConnected(await startPair({}, { nodes: ['b', 'a'] }));
  await assertConnected(await startPair({ cluster: 'x' }, { cluster: 'x' }));
  await assertIsolated(await startPair({ cluster: 'x' }, { cluster: 'y' }));
});

test('nodes with different initial members ignore each other, even with the same cluster name', async () => {
  const nodes = ['a', 'b', 'c'];
  await assertIsolated(await startPair({ cluster: 'x' }, { cluster: 'x', nodes }));
  // This list of names is too long to be included in the cluster name, so it is hashed.
  const [many, others] = [1, 2].map((last) => [
    'a',
    'b',
    ...Array.from({ length: 300 }, (_, count) => `member ${count}`),
    `${last}`,
  ]) as [string[], string[]];
  await assertIsolated(
    await startPair({ cluster: 'x', nodes: many }, { cluster: 'x', nodes: others }),
  );
});

test('nodes with different leaseReads settings ignore each other', async () => {
  await assertIsolated(await startPair({ leaseReads: true }, {}));
  await assertConnected(await startPair({ leaseReads: true }, { settings: { leaseReads: true } }));
});

test('a node refuses to restart with different initial members, even with the same cluster name', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'raftwright-test-'));
  t.after(() => rm(directory, { recursive: true }));
  const base = { id: 'a', machine: () => new Sum(), storage: { directory }, cluster: 'x' };
  const start = (nodes: readonly string[]) =>
    startNode({ ...base, nodes, network: new LocalNetwork(), clock: new VirtualClock() });
  const node = await start(['a', 'b', 'c']);
  await node.stop();
  await assert.rejects(start(['a', 'b', 'c', 'd', 'e']), /StoreRefusal|cluster/);
  const again = await start(['c', 'b', 'a']);
  await again.stop();
});
