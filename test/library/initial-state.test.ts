/** A log is replayed from the state in which it began, even if a new machine starts in another state. */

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

/** Sells tickets while any are left. */
const tickets =
  (left: number, padding = '') =>
  () => {
    let state = { left, sold: 0, padding };
    return {
      apply: () => state.left > 0 && state.left-- > 0 && ++state.sold,
      query: () => state.sold,
      snapshot: () => state,
      restore(snapshot: typeof state) {
        state = snapshot;
      },
    };
  };

const upgrades = [
  { name: 'a new version', before: { machineVersion: 1 }, after: { machineVersion: 2 } },
  { name: 'its first version', before: {}, after: { machineVersion: 1 } },
  { name: 'no version', before: {}, after: {} },
];
const sizes = { recorded: '', 'too large to be recorded': 'x'.repeat(64 * 1024) };

for (const { name, before, after } of upgrades) {
  for (const [size, padding] of Object.entries(sizes)) {
    test(`a program with ${name} does not replace an initial state that is ${size}`, async () => {
      const cluster = new DurableCluster({ machine: tickets(100, padding), ...before });
      const upgraded = { machine: tickets(1), ...after };
      await cluster.start('abc');
      for (let sold = 0; sold < 3; sold++) await cluster.command('a');
      await cluster.start('d', { isJoining: true, ...upgraded });
      await advanceUntilSettled(cluster.clock, cluster.node('a').changeMembership([...'abcd']));
      assert.equal(await cluster.query('d'), 3);
      for (const id of 'abc') {
        await cluster.start(id, upgraded);
        assert.equal(await cluster.query(id), 3);
      }
    });
  }
}

test('a node that joins a cluster with in-memory storage starts from the initial state of that cluster', async () => {
  const cluster = new DurableCluster({ machine: tickets(100), storage: 'memory' });
  await cluster.start('abc');
  for (let sold = 0; sold < 3; sold++) await cluster.command('a');
  await cluster.start('d', { isJoining: true, machine: tickets(1) });
  await advanceUntilSettled(cluster.clock, cluster.node('a').changeMembership([...'abcd']));
  assert.equal(await cluster.query('d'), 3);
});

test('a machine that keeps a large initial state in a file does not apply its log twice', async () => {
  const file = { text: JSON.stringify({ balance: 0, padding: 'x'.repeat(64 * 1024) }) };
  const cluster = new DurableCluster({ nodes: ['a'], machine: () => new Account(file) });
  for (const balance of [100, 200]) {
    await cluster.start('a');
    await cluster.command('a', 100);
    assert.equal(((await cluster.query('a')) as Account['state']).balance, balance);
  }
});

/** A later program, which has added a field. */
class CountingAccount extends Account {
  constructor() {
    super({ text: '{"balance":0,"deposits":0}' });
  }
}

test('a new version that fills in a new field when it restores the initial state causes no warning', async () => {
  class Migrating extends CountingAccount {
    override restore(state: Account['state']): void {
      super.restore({ deposits: 0, ...state });
    }
  }
  const cluster = new DurableCluster({ machine: () => new Account(), machineVersion: 1 });
  await cluster.start('abc');
  await cluster.command('a', 100);
  for (const id of 'abc') {
    await cluster.start(id, { machine: () => new Migrating(), machineVersion: 2 });
    await cluster.clock.advance(7000);
    assert.deepEqual(await cluster.query(id), { balance: 100, deposits: 1 });
    assert.deepEqual(cluster.warningsOf(id), []);
  }
});

const incompatible = {
  restore: class extends CountingAccount {
    override restore(state: Account['state']): void {
      assert.ok('deposits' in state);
      super.restore(state);
    }
  },
  apply: class extends CountingAccount {
    override apply(amount: number): void {
      assert.ok('deposits' in this.state);
      super.apply(amount);
    }
  },
};

for (const [method, Machine] of Object.entries(incompatible)) {
  test(`a program whose ${method} method fails on the recorded initial state stops, and keeps the log`, async () => {
    const cluster = new DurableCluster({ machine: () => new Account() });
    await cluster.start('abc');
    await cluster.command('a', 100);
    await cluster.start('a', { machine: () => new Machine() });
    await assert.rejects(
      cluster.query('a'),
      /cannot replay the log from the cluster's initial state/,
    );
    await assert.rejects(cluster.ready('a'));
    await cluster.start('a');
    assert.deepEqual(await cluster.query('a'), { balance: 100 });
  });
}

test('a replay from the wrong initial state is neither served nor made permanent by a snapshot', async () => {
  const unreadable = () => ({
    ...tickets(1)(),
    restore: ({ left }: { left: number }) => assert.equal(left, 1),
  });
  const cluster = new DurableCluster({ nodes: ['a'], machine: tickets(100) });
  await cluster.start('a');
  for (let sold = 0; sold < 3; sold++) await cluster.command('a');
  await cluster.clock.advance(7000);
  await cluster.start('a', { machine: unreadable, settings: { snapshotEntries: 1 } });
  await assert.rejects(
    cluster.query('a'),
    /cannot replay the log from the cluster's initial state/,
  );
  await cluster.start('a', { machine: tickets(1) });
  assert.equal(await cluster.query('a'), 3);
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

test('a leftover file that is too large to be recorded does not survive in an early snapshot', async () => {
  const text = JSON.stringify({ balance: 500, padding: 'x'.repeat(64 * 1024) });
  const cluster = new DurableCluster({ machine: () => new Account() });
  await cluster.start('ab', { settings: { priority: 1 } });
  await cluster.start('c', { machine: () => new Account({ text }) });
  await cluster.ready('abc');
  await cluster.command('a', 1);
  await cluster.query('c');
  await cluster.start('c');
  assert.deepEqual(await cluster.query('c'), { balance: 1 });
});

test('a node with machineVersion stops before it serves if restore leaves the rows of an earlier run', async () => {
  const rows = new Map<string, number>();
  const machine = () => ({
    apply: (name: string) => rows.set(name, (rows.get(name) ?? 0) + 1).size,
    query: (name: string) => rows.get(name),
    snapshot: () => [...rows],
    restore(snapshot: [string, number][]) {
      for (const [name, count] of snapshot) rows.set(name, count);
    },
  });
  const cluster = new DurableCluster({ nodes: ['a'], machine, machineVersion: 1 });
  await cluster.start('a');
  await cluster.command('a', 'anna');
  await cluster.clock.advance(7000);
  await cluster.start('a');
  await assert.rejects(cluster.query('a', 'anna'), /state is wrong/);
});

test('a node whose restore adds items to the initial state keeps serving', async () => {
  const seeded =
    (...defaults: string[]) =>
    () => {
      let names = new Set(defaults);
      return {
        apply: (name: string) => void names.add(name),
        query: () => [...names],
        snapshot: () => [...names],
        restore(snapshot: string[]) {
          names = new Set([...defaults, ...snapshot]);
        },
      };
    };
  const cluster = new DurableCluster({ nodes: ['a'], machine: seeded() });
  await cluster.start('a');
  await cluster.command('a', 'anna');
  await cluster.start('a', { machine: seeded('admin') });
  assert.deepEqual(await cluster.query('a'), ['admin', 'anna']);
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
