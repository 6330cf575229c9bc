/** Checks of a machine's state never stop a correct cluster, and never let a diverged node serve. */

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { cpSync } from 'node:fs';
import { test } from 'node:test';
import { deserialize, serialize } from 'node:v8';
import { summaryOf } from '../../src/library/divergence/fingerprint.ts';
import { bytesFormat, startNode } from '../../src/library/index.ts';
import { hangMs, repositoryFile } from '../support/process.ts';
import { temporaryDirectory } from '../system/package/packed.ts';
import { advanceUntilSettled, Sum } from './cluster.ts';
import { DurableCluster, type Options } from './durable-cluster.ts';

const fingerprintOf = (snapshot: unknown) => summaryOf(snapshot)?.fingerprint ?? null;

/** Stores the note of each seat. A command without a note leaves an undefined field. */
class Bookings {
  seats = new Map<string, { note: string | undefined }>();

  apply({ seat, note, repeat = 1 }: { seat: string; note?: string; repeat?: number }): number {
    return this.seats.set(seat, { note: note?.repeat(repeat) }).size;
  }

  query(): number {
    return this.seats.size;
  }

  snapshot(): unknown {
    return Object.fromEntries(this.seats);
  }

  restore(snapshot: object): void {
    this.seats = new Map(Object.entries(snapshot).reverse());
  }
}

/** Its snapshot has a derived value, which a restore changes. */
class Indexed extends Bookings {
  override snapshot(): unknown {
    return { seats: super.snapshot(), position: [...this.seats.keys()].indexOf('s0') };
  }
  override restore({ seats }: { seats: object }): void {
    super.restore(seats);
  }
}

class Doubling extends Sum {
  override apply(amount: number): number {
    return super.apply(2 * amount);
  }
}

const machine = (): Bookings => new Bookings();
const settings = { snapshotEntries: 10, trailingEntries: 2 };

async function book(cluster: DurableCluster, count: number): Promise<void> {
  for (let seat = 0; seat < count; seat++) {
    await cluster.command('a', { seat: `s${seat}`, note: 'window' });
  }
}

test('state fingerprints depend on the values in a state, but not on their order or nesting', () => {
  const tree = { key: 1, left: null, right: { key: 2, left: null, right: null } };
  const rotated = { right: null, left: { key: 1, left: null, right: null }, key: 2 };
  assert.deepEqual(fingerprintOf(tree), fingerprintOf(rotated));
  assert.deepEqual(fingerprintOf(new Set(['a,b', 2])), fingerprintOf([2, 'b,a']));
  assert.deepEqual(fingerprintOf(Buffer.from('[1,2]')), fingerprintOf('[2, 1]'));
  const values = [12, 21, [12, 12], ['a'], true, new Date(5), { a: 1, b: 2 }, { a: 2, b: 1 }];
  assert.equal(new Set(values.map((value) => `${fingerprintOf(value)}`)).size, values.length);
});

test('binary and circular snapshots have no fingerprint', () => {
  const circular: unknown[] = [];
  circular.push(circular);
  assert.equal(fingerprintOf(circular), null);
  assert.equal(fingerprintOf(serialize({ a: 1 })), null);
});

// Logs contain fingerprints, so nodes of different releases compare them.
test('the fingerprint of a value is the same in every release', () => {
  assert.deepEqual(
    fingerprintOf({ seats: [[1.5, 'anna']], isOpen: true }),
    [1868348425, -1491942893],
  );
});

const formats: { readonly [name: string]: NonNullable<Options['formats']> } = {
  JSON: {},
  'v8.serialize': { snapshot: { encode: serialize, decode: deserialize } },
  'a format with a random nonce': {
    snapshot: {
      encode: (value) => Buffer.concat([randomBytes(8), serialize(value)]),
      decode: (bytes) => deserialize(bytes.subarray(8)),
    },
  },
};

for (const [name, format] of Object.entries(formats)) {
  test(`equal states with different bytes only cause a warning: ${name}`, async () => {
    const cluster = new DurableCluster({ machine, settings, machineVersion: 1, formats: format });
    await cluster.start('abc');
    for (const ids of ['c', 'abc']) {
      await book(cluster, 15);
      await cluster.start(ids);
      await cluster.clock.advance(7000);
      for (const id of 'abc') assert.equal(await cluster.query(id), 15);
    }
    assert.deepEqual(new Set(cluster.warningsOf('c')), new Set(['RAFTWRIGHT_STATES_DIFFER']));
  });
}

test('a node with an unencodable state warns once with the property path, and keeps serving', async () => {
  const cluster = new DurableCluster({ machine, settings });
  await cluster.start('abc');
  await cluster.command('a', { seat: 'x\u001b' });
  await book(cluster, 60);
  await cluster.clock.advance(7000);
  const expected = ['RAFTWRIGHT_SNAPSHOT_FAILED', 'RAFTWRIGHT_COMPARISON_SKIPPED'];
  assert.deepEqual(cluster.warningsOf('b'), expected);
  assert.match(
    cluster.node('b').explain(),
    /\.x\\u001b\.note is undefined.* 400000 entries or 256 MiB/,
  );
  await cluster.start('abc');
  await cluster.ready('abc');
  assert.equal(await cluster.query('b'), 61);

  await cluster.command('a', { seat: 'x\u001b', note: 'aisle' });
  await book(cluster, 15);
  await cluster.clock.advance(7000);
  assert.ok(cluster.node('b').status().snapshotIndex > 60);
  assert.doesNotMatch(cluster.node('b').explain(), /undefined/);
});

test('a node whose snapshots keep failing stops at the log size limit, and can restart once its state machine is fixed', async () => {
  const minSnapshotInterval = { snapshotEntries: 10, snapshotBytes: 0 };
  const cluster = new DurableCluster({ machine, settings, nodes: ['a'] }, { minSnapshotInterval });
  await cluster.start('a');
  await cluster.command('a', { seat: 'x' });
  await assert.rejects(book(cluster, 60), { reason: 'stopped' });
  assert.match(`${await cluster.node('a').stopped}`, /\.x\.note is undefined.*limit of 40 entries/);
  class Fixed extends Bookings {
    override snapshot(): unknown {
      return JSON.parse(JSON.stringify(super.snapshot()));
    }
  }
  await cluster.start('a', { machine: () => new Fixed() });
  await book(cluster, 60);
  assert.equal(await cluster.query('a'), 61);
});

test('state comparisons resume when a state shrinks below the size limit', async () => {
  const cluster = new DurableCluster({ machine });
  await cluster.start('abc');
  await cluster.command('a', { seat: 'x', note: 'n', repeat: 5 * 2 ** 20 });
  await cluster.clock.advance(7000);
  assert.match(cluster.node('b').explain(), /skipped the state comparison .* larger than 4 MiB/);
  await cluster.command('a', { seat: 'x', note: 'n' });
  await cluster.clock.advance(10_000);
  assert.doesNotMatch(cluster.node('b').explain(), /skipped the state comparison/);
});

test('without machineVersion, a timestamp in the state only causes a warning', async () => {
  const stamped = (now: number) => () => {
    const sum = new Sum();
    return {
      apply: (amount: number) => sum.apply(amount),
      query: () => sum.total,
      snapshot: () => ({ total: sum.total, updatedAt: sum.total === 0 ? 0 : now }),
      restore: ({ total }: { total: number }) => sum.restore(total),
    };
  };
  const cluster = new DurableCluster({ machine: stamped(1) });
  await cluster.start('ab');
  for (const total of [1, 2]) {
    await cluster.start('c', { machine: stamped(3) });
    await cluster.command('a');
    await cluster.clock.advance(12_000);
    assert.equal(await cluster.query('c'), total);
  }
  assert.deepEqual(new Set(cluster.warningsOf('c')), new Set(['RAFTWRIGHT_STATES_DIFFER']));
});

test('with binary snapshots, a diverged node is detected by comparing command results', async () => {
  const binary = (sum: Sum) => ({
    apply: (amount: number) => sum.apply(amount),
    query: () => sum.total,
    snapshot: () => serialize(sum.total),
    restore: (bytes: Uint8Array) => sum.restore(deserialize(bytes)),
  });
  const options = { machineVersion: 1, formats: { snapshot: bytesFormat } };
  const cluster = new DurableCluster({ ...options, machine: () => binary(new Sum()) });
  await cluster.start('ab');
  await cluster.start('c', { machine: () => binary(new Doubling()) });
  await cluster.command('a');
  assert.match(
    `${await advanceUntilSettled(cluster.clock, cluster.node('c').stopped)}`,
    /state is wrong/,
  );
});

test('a node with compareStates: false keeps serving although its state differs from the majority', async () => {
  const cluster = new DurableCluster({ machine: () => new Sum(), settings: { priority: 1 } });
  await cluster.start('ab');
  await cluster.start('c', { machine: () => new Doubling(), compareStates: false, settings: {} });
  await cluster.command('a', 5);
  await cluster.clock.advance(8000);
  assert.equal(await cluster.query('c'), 10);
  assert.deepEqual(cluster.warningsOf('c'), []);
});

test('a node verifies its state against the initial state and fingerprints in a log written by 0.6.0', async (t) => {
  const warn = t.mock.method(process, 'emitWarning', () => {});
  const open = async (create: () => Sum) => {
    const directory = temporaryDirectory();
    cpSync(repositoryFile('test/library/compared-store'), directory, { recursive: true });
    const options = { id: 'a', nodes: ['a'], machineVersion: 1, timeoutMs: hangMs };
    const node = await startNode({ ...options, machine: create, storage: { directory } });
    return node.query('sum').finally(() => node.stop());
  };
  assert.equal(await open(() => new Sum()), 5);
  assert.equal(warn.mock.callCount(), 0);
  assert.equal(await open(() => Object.assign(new Sum(), { total: 5 })), 5);
  await assert.rejects(
    open(() => new Doubling()),
    /state is wrong/,
  );
});

test('divergence in a state above 1 MiB is detected even if no further commands are sent', async () => {
  const cluster = new DurableCluster({ machine, machineVersion: 1 });
  const instances: Bookings[] = [];
  await cluster.start('ab');
  await cluster.start('c', { machine: () => instances[instances.push(machine()) - 1] as Bookings });
  await cluster.command('a', { seat: 'x', note: 'n', repeat: 2 ** 20 });
  await cluster.query('c');
  instances[0]?.seats.set('x', { note: 'n '.repeat(2 ** 19) });
  await cluster.clock.advance(15_000);
  assert.deepEqual(cluster.warningsOf('c'), ['RAFTWRIGHT_STATES_DIFFER', 'RAFTWRIGHT_STATE_WRONG']);
  const { lastIndex } = cluster.node('a').status();
  await cluster.clock.advance(15_000);
  assert.equal(cluster.node('a').status().lastIndex, lastIndex);
});

test('if snapshots differ only because a restore reordered the state, nodes warn but keep serving', async () => {
  const cluster = new DurableCluster({ machine: () => new Indexed(), settings, machineVersion: 1 });
  await cluster.start('abc');
  for (const ids of ['bc', '', 'c', 'abc']) {
    await book(cluster, 15);
    await cluster.start(ids);
    await cluster.clock.advance(12_000);
    for (const id of 'abc') assert.equal(await cluster.query(id), 15);
  }
  assert.deepEqual(new Set(cluster.warningsOf('c')), new Set(['RAFTWRIGHT_STATES_DIFFER']));
});

test('a diverged node does not serve wrong results after restarting from its own snapshot, whatever the snapshot index', async () => {
  for (let commands = 10; commands < 20; commands++) {
    const cluster = new DurableCluster({ machine: () => new Sum(), settings });
    await cluster.start('ab');
    await cluster.ready('ab');
    await cluster.start('c', { machine: () => new Doubling() });
    await cluster.ready('c');
    for (let sent = 0; sent < commands; sent++) await cluster.command('a');
    await cluster.clock.advance(7000);
    await cluster.start('c');
    const answer = await cluster.query('c').catch((error: Error) => error.message);
    if (answer !== commands) assert.match(`${answer}`, /state is wrong/, `${commands} commands`);
  }
});

test('with machineVersion, a wrong state that no result shows stops a node again after a restart from any snapshot', async () => {
  const silent = (Machine: typeof Sum) => () => {
    const sum = new Machine();
    return {
      apply: (amount: number) => void sum.apply(amount),
      query: () => sum.total,
      snapshot: () => ({ total: sum.total }),
      restore: ({ total }: { total: number }) => sum.restore(total),
    };
  };
  for (const snapshotEntries of [1, 2, 3, 4, 5]) {
    const cluster = new DurableCluster({ machine: silent(Sum), machineVersion: 1 });
    await cluster.start('ab');
    await cluster.start('c', { machine: silent(Doubling), settings: { snapshotEntries } });
    await cluster.ready('abc');
    await cluster.command('a');
    await cluster.clock.advance(7000);
    await assert.rejects(cluster.query('c'), /state is wrong/);
    await cluster.start('c');
    const answer = await cluster.query('c').catch((error: Error) => error.message);
    if (answer !== 1) assert.match(`${answer}`, /state is wrong/, `${snapshotEntries} entries`);
  }
});

test('a directory of 0.8.0 opens with its shared objects, and its result digests are checked', async (t) => {
  t.mock.method(process, 'emitWarning', () => {});
  const open = async (fee: number) => {
    const directory = temporaryDirectory();
    cpSync(repositoryFile('test/library/digest-store'), directory, { recursive: true });
    const account = { balance: 0 };
    let state = { byId: account, byName: account };
    const machine = () => ({
      apply(amount: number) {
        state.byId.balance += amount - fee;
        return state.byId;
      },
      query: () => ({ balance: state.byName.balance }),
      snapshot: () => state,
      restore(snapshot: typeof state) {
        state = snapshot;
      },
    });
    const options = { id: 'a', nodes: ['a'], machine, timeoutMs: hangMs };
    const node = await startNode({ ...options, storage: { directory } });
    return node.query().finally(() => node.stop());
  };
  assert.deepEqual(await open(1), { balance: 990 });
  await assert.rejects(open(5), /state is wrong/);
});

test('with machineVersion, a restore that changes derived values stops no node, even after a comparison that agreed', async () => {
  const cluster = new DurableCluster({ machine: () => new Indexed(), machineVersion: 1 });
  await cluster.start('ab');
  await cluster.start('c', { settings: { snapshotEntries: 1 } });
  await book(cluster, 3);
  await cluster.clock.advance(7000);
  await cluster.start('c');
  await cluster.clock.advance(12_000);
  assert.equal(await cluster.query('c'), 3);
});

test('a node whose snapshots fail stops with that reason before its log fills the heap', async () => {
  const heap = () => ({ usedBytes: 200 * 2 ** 20, maxBytes: 256 * 2 ** 20 });
  const cluster = new DurableCluster({ machine, settings, nodes: ['a'] }, { heap });
  await cluster.start('a');
  await cluster.command('a', { seat: 'x' });
  await assert.rejects(book(cluster, 60), /note is undefined.* no room for a longer log/);
});
