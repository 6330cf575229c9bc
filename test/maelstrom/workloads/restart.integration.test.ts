/** Nodes that are killed and restarted, from their log and from snapshots. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Json } from '../../../src/machine/json.ts';
import type { StateMachine } from '../../../src/machine/machine.ts';
import type { Body } from '../../../src/maelstrom/message.ts';
import { MemoryStore } from '../../../src/persistence/memory.ts';
import { defaultSettings } from '../../../src/raft/index.ts';
import type { NodeExtras, VirtualCluster } from '../virtual-cluster.ts';
import { startWorkload, workloadNamed } from './workload-cluster.ts';

type AnyMachine = StateMachine<unknown, unknown, unknown, unknown>;

interface DurableCluster {
  readonly cluster: VirtualCluster;
  /** The serialized state of each node's machine. */
  readonly states: () => string[];
  readonly snapshotsLoaded: () => number;
  readonly snapshotsTaken: () => number;
}

/** A cluster whose nodes keep their stores across restarts. */
async function startDurable(name: string, snapshotEntries: number): Promise<DurableCluster> {
  const machines = new Map<string, AnyMachine>();
  const stores = new Map<string, MemoryStore<unknown>>();
  let [loaded, taken] = [0, 0];
  const extrasOf = (node: string): NodeExtras => ({
    createStore: () => {
      const store = stores.get(node) ?? new MemoryStore<unknown>();
      stores.set(node, store);
      return store as MemoryStore<never>;
    },
    settings: { ...defaultSettings, snapshotEntries, trailingEntries: 2 },
    observer: {
      onStart: (_replica, machine) => void machines.set(node, machine as AnyMachine),
      onSnapshotLoaded: () => loaded++,
      onSnapshotTaken: () => taken++,
    },
  });
  const cluster = await startWorkload(name, 3, extrasOf);
  const { snapshots } = workloadNamed(name).machine;
  return {
    cluster,
    states: () =>
      cluster.names.map((node) =>
        Buffer.from(snapshots.encode(machines.get(node)?.snapshot())).toString(),
      ),
    snapshotsLoaded: () => loaded,
    snapshotsTaken: () => taken,
  };
}

interface Scenario {
  readonly name: string;
  readonly write: (position: number) => Body;
  readonly read: Body;
  readonly expected: (count: number) => { readonly [field: string]: Json };
}

const upTo = (count: number): number[] => Array.from({ length: count }, (_, position) => position);

const scenarios: readonly Scenario[] = [
  {
    name: 'kafka',
    write: (position) =>
      position % 3 === 2
        ? { type: 'commit_offsets', offsets: { a: position } }
        : { type: 'send', key: 'a', msg: position },
    read: { type: 'poll', offsets: { a: 0 } },
    expected: (count) => ({
      type: 'poll_ok',
      msgs: {
        a: upTo(count)
          .filter((position) => position % 3 !== 2)
          .map((msg, offset) => [offset, msg]),
      },
    }),
  },
  {
    name: 'txn-list-append',
    write: (position) => ({
      type: 'txn',
      txn: [
        ['append', 1, position],
        ['append', 'x', 0],
      ],
    }),
    read: { type: 'txn', txn: [['r', 1, null]] },
    expected: (count) => ({ type: 'txn_ok', txn: [['r', 1, upTo(count)]] }),
  },
  {
    name: 'broadcast',
    write: (message) => ({ type: 'broadcast', message }),
    read: { type: 'read' },
    expected: (count) => ({ type: 'read_ok', messages: upTo(count) }),
  },
  {
    name: 'pn-counter',
    write: () => ({ type: 'add', delta: -1 }),
    read: { type: 'read' },
    expected: (count) => ({ type: 'read_ok', value: -count }),
  },
];

for (const { name, write, read, expected } of scenarios) {
  for (const [from, snapshotEntries] of [
    ['its log', 100_000],
    ['a snapshot', 5],
  ] as const) {
    test(`${name}: a killed cluster recovers from ${from}, with the same state on every node`, async () => {
      const { cluster, states, snapshotsLoaded, snapshotsTaken } = await startDurable(
        name,
        snapshotEntries,
      );
      let count = 0;
      for (let round = 0; round < 3; round++) {
        for (let i = 0; i < 15; i++) {
          const node = cluster.names[count % 3] ?? '';
          const pending = cluster.ask(node, write(count++));
          await cluster.clock.advance(50);
          assert.match(String((await pending).body?.type), /_ok$/);
        }
        for (const node of cluster.names) cluster.restart(node);
        await cluster.clock.advance(3000);
        for (const node of cluster.names) {
          assert.deepEqual(
            await cluster.askAndWait(node, read),
            expected(count),
            JSON.stringify(node),
          );
        }
        const [first, ...others] = states();
        for (const state of others) assert.equal(state, first);
      }
      assert.equal(snapshotsTaken() > 0, snapshotEntries === 5);
      assert.equal(snapshotsLoaded() > 0, snapshotEntries === 5);
    });

    if (from === 'its log') continue;
    test(`${name}: a lagging node catches up through a snapshot`, async () => {
      const { cluster, states } = await startDurable(name, snapshotEntries);
      const [isolated = '', other = ''] = cluster.followers;
      cluster.isolate(isolated);
      for (let position = 0; position < 40; position++) {
        const pending = cluster.ask(other, write(position));
        await cluster.clock.advance(50);
        assert.match(String((await pending).body?.type), /_ok$/);
      }
      cluster.heal();
      await cluster.clock.advance(3000);
      assert.deepEqual(await cluster.askAndWait(isolated, read), expected(40));
      const [first, ...others] = states();
      for (const state of others) assert.equal(state, first);
    });
  }
}
