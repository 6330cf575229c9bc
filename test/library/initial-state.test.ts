/** Machines whose state outlives their process, as in a file or a database. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startNode } from '../../src/library/index.ts';
import { temporaryDirectory } from '../system/package/packed.ts';
import { advanceUntilSettled } from './cluster.ts';
import { DurableCluster } from './durable-cluster.ts';

/** Loads its state from `file`, and saves it after each command. */
class Account {
  state: { balance: number; deposits?: number };
  readonly file: { text: string };

  constructor(file = { text: '{"balance":0}' }) {
    this.file = file;
    this.state = JSON.parse(file.text);
  }

  apply(amount: number): void {
    this.state.balance += amount;
    if (this.state.deposits !== undefined) this.state.deposits++;
    this.file.text = JSON.stringify(this.state);
  }

  query(): unknown {
    return this.state;
  }

  snapshot(): unknown {
    return this.state;
  }

  restore(state: Account['state']): void {
    this.state = state;
  }
}

/** Also saves a restored state. */
class WriteThrough extends Account {
  override restore(state: Account['state']): void {
    super.restore(state);
    this.file.text = JSON.stringify(state);
  }
}

const restarts = [
  { name: 'without a version', Machine: Account, before: {}, after: {} },
  { name: 'with a version', Machine: Account, before: { machineVersion: 1 }, after: {} },
  { name: 'during an upgrade', Machine: WriteThrough, before: {}, after: { machineVersion: 1 } },
];

for (const { name, Machine, before, after } of restarts) {
  test(`a state machine with data from an earlier run is reset before log replay: ${name}`, async () => {
    const { file } = new Account();
    const cluster = new DurableCluster({
      nodes: ['a'],
      machine: () => new Machine(file),
      ...before,
    });
    await cluster.start('a');
    await cluster.command('a', 100);
    assert.deepEqual(cluster.warningsOf('a'), []);
    await cluster.start('a', after);
    assert.deepEqual(await cluster.query('a'), { balance: 100 });
    assert.deepEqual(cluster.warningsOf('a'), ['RAFTWRIGHT_MACHINE_RESET']);
  });
}

test('a joining node discards any state that its state machine loaded from a leftover file', async () => {
  const cluster = new DurableCluster({ machine: () => new Account() });
  await cluster.start('abc');
  await cluster.command('a', 100);
  const file = { text: '{"balance":100}' };
  await cluster.start('d', { isJoining: true, machine: () => new Account(file) });
  await advanceUntilSettled(cluster.clock, cluster.node('a').changeMembership([...'abcd']));
  assert.deepEqual(await cluster.query('d'), { balance: 100 });
});

test('adding a field to an unversioned state machine causes no reset and no outage', async () => {
  const cluster = new DurableCluster({ machine: () => new Account() });
  await cluster.start('abc');
  await cluster.command('a', 100);
  for (const id of 'abc') {
    await cluster.start(id, { machine: () => new Account({ text: '{"balance":0,"deposits":0}' }) });
    await cluster.clock.advance(7000);
    assert.deepEqual(await cluster.query(id), { balance: 100, deposits: 1 });
  }
});

for (const stale of 'abc') {
  test(`a leftover file at node ${stale} does not become the state of a new cluster`, async () => {
    const cluster = new DurableCluster({ machine: () => new Account() });
    await cluster.start(stale, { machine: () => new Account({ text: '{"balance":500}' }) });
    await cluster.start('abc'.replace(stale, ''));
    await cluster.command(stale, 1);
    for (const id of 'abc') assert.deepEqual(await cluster.query(id), { balance: 1 });
  });
}

test("a node stops if its state machine's restore method does not remove data left by an earlier run", async () => {
  const rows = new Set<unknown>();
  const machine = () => ({
    apply: (row: unknown) => rows.add(row).size,
    query: () => rows.size,
    snapshot: () => ({ rows: [...rows] }),
    restore(snapshot: { rows: unknown[] }) {
      for (const row of snapshot.rows) rows.add(row);
    },
  });
  const cluster = new DurableCluster({ nodes: ['a'], machine });
  await cluster.start('a');
  await cluster.command('a', 100);
  await cluster.start('a');
  await assert.rejects(cluster.query('a'), /restore does not reset it/);
});

test('startNode rejects a locked directory before it creates a state machine, which might clear files in use', async (t) => {
  const options = { id: 'a', nodes: ['a'], storage: { directory: temporaryDirectory() } };
  const running = await startNode({ ...options, machine: () => new Account() });
  const machine = t.mock.fn(() => new Account());
  await assert
    .rejects(startNode({ ...options, machine }), { problem: 'inUse' })
    .finally(() => running.stop());
  assert.equal(machine.mock.callCount(), 0);
});
