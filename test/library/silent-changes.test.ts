/** A wrong state that no result contradicts is told from that of a later program. */

import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { test } from 'node:test';
import { startNode } from '../../src/library/index.ts';
import { hangMs, repositoryFile } from '../support/process.ts';
import { temporaryDirectory } from '../system/package/packed.ts';
import { DurableCluster, type Options } from './durable-cluster.ts';

/** A machine whose snapshot is its state. `migrate` converts a restored one. */
const machineOf =
  <State>(
    initial: State,
    apply: (state: State, command: number) => unknown,
    migrate = (state: State): State => state,
  ): Options['machine'] =>
  () => {
    let state = structuredClone(initial);
    return {
      apply: (command) => apply(state, command as number),
      query: () => state,
      snapshot: () => state,
      restore(snapshot) {
        state = migrate(snapshot as State);
      },
    };
  };

const account = (fee: number, added = {}) =>
  machineOf(
    { balance: 1000, ...added },
    (state) => void Object.assign(state, { balance: state.balance - fee }),
    (state) => ({ ...added, ...state }),
  );

const orders = (limit: number) =>
  machineOf<{ id: number }[]>([], (rows, id) => void (id < limit && rows.push({ id })));

/** Runs 12 commands, and waits for a checkpoint of the states. */
async function running(machine: Options['machine'], options: Partial<Options> = {}) {
  const cluster = new DurableCluster({ machine, ...options });
  await cluster.start('abc');
  for (let command = 0; command < 12; command++) await cluster.command('a', command);
  await cluster.clock.advance(7000);
  return cluster;
}

const changes: { readonly [name: string]: readonly [Options['machine'], Options['machine']] } = {
  'a fee': [account(10), account(50)],
  'a fee, and adds a property': [account(10), account(50, { currency: 'EUR' })],
  'a limit on records': [orders(11), orders(12)],
};

for (const [change, [before, after]] of Object.entries(changes)) {
  test(`a node stops if a deployment changes ${change}, and the old program repairs it`, async () => {
    const cluster = await running(before);
    const expected = await cluster.query('a');
    await cluster.start('a', { machine: after });
    await assert.rejects(cluster.query('a'), /snapshot values of a differ/);
    await cluster.start('a');
    assert.deepEqual(await cluster.query('a'), expected);
  });
}

for (const [name, before] of Object.entries({ first: {}, higher: { machineVersion: 1 } })) {
  test(`a changed fee is detected although the deployment has a ${name} machineVersion`, async () => {
    const cluster = await running(account(10), before);
    await cluster.start('a', { machine: account(50), machineVersion: 2 });
    await assert.rejects(cluster.query('a'), /snapshot values of a differ/);
  });
}

test('a changed fee is detected in the part of the log that follows a snapshot', async () => {
  const cluster = new DurableCluster({ machine: account(10), nodes: ['a'] });
  await cluster.start('a', { settings: { snapshotEntries: 20 } });
  while (cluster.node('a').status().snapshotIndex === 0) await cluster.command('a');
  await cluster.command('a');
  await cluster.clock.advance(7000);
  await cluster.start('a', { machine: account(50) });
  await assert.rejects(cluster.query('a'), /state is wrong/);
});

test('a changed fee is detected although a voter has missed the latest checkpoints', async () => {
  const cluster = await running(account(10));
  await cluster.node('c').stop();
  await cluster.command('a');
  await cluster.clock.advance(7000);
  await cluster.start('a', { machine: account(50) });
  await assert.rejects(cluster.query('a'), /state is wrong/);
});

test('a new node stops if its replay gives another state than all voters had', async () => {
  const cluster = await running(account(10));
  await cluster.start('d', { isJoining: true, machine: account(50) });
  cluster
    .node('a')
    .changeMembership([...'abc'], ['d'])
    .catch(() => {});
  await assert.rejects(cluster.query('d'), /state is wrong/);
});

type Seats = number[] | { [seat: number]: true };

for (const initial of [[], {}] as Seats[]) {
  const bookings = (isLate: boolean) =>
    machineOf(initial, (seats, seat) => {
      if (isLate) return { seat, error: 'expired' };
      if (Array.isArray(seats)) seats.push(seat);
      else seats[seat] = true;
      return { seat };
    });
  for (const leader of 'ac') {
    test(`a node stops if it adds an error to a result, and omits the seat from ${JSON.stringify(initial)}, under the leader ${leader}`, async () => {
      const cluster = new DurableCluster({ machine: bookings(false) });
      for (const id of 'abc') {
        const settings = { priority: Number(id === leader) };
        await cluster.start(id, { machine: bookings(id === 'c'), settings });
      }
      await cluster.clock.advance(3000);
      await cluster.command('a', 7);
      await cluster.clock.advance(7000);
      await assert.rejects(cluster.query('c'), /state is wrong/);
      assert.match(JSON.stringify(await cluster.query('b')), /7/);
    });
  }
}

const counter = (added = {}) =>
  machineOf(
    { count: 0, ...added },
    (state) => ({ count: ++state.count, ...added }),
    (state) => ({ ...added, ...state }),
  );

type Wrapped = { readonly rows: number[] };

type Row = { readonly [name: string]: unknown };

const rowsOf = (create: (id: number) => unknown, migrate = (row: Row): unknown => row) =>
  machineOf<unknown[]>(
    [],
    (rows, id) => rows.push(create(id)),
    (rows) => rows.map((row) => migrate(row as Row)),
  );

const correctDeployments: typeof changes = {
  'fills in a default for each record when it restores': [
    rowsOf((id) => ({ id })),
    rowsOf(
      (id) => ({ id }),
      (row) => ({ note: '', ...row }),
    ),
  ],
  'renames a property of each record': [
    rowsOf((id) => ({ id, nr: id })),
    rowsOf(
      (id) => ({ id, number: id }),
      ({ id }) => ({ id, number: id }),
    ),
  ],
  'adds a property to the state and to the results': [counter(), counter({ unit: 'kg' })],
  'removes a property from the results and the initial state': [counter({ unit: 'kg' }), counter()],
  'moves the items of its snapshot into a property': [
    machineOf<number[]>([], (rows, row) => rows.push(row)),
    machineOf<Wrapped>(
      { rows: [] },
      ({ rows }, row) => rows.push(row),
      (state) => (Array.isArray(state) ? { rows: state } : state),
    ),
  ],
};

for (const [change, [before, after]] of Object.entries(correctDeployments)) {
  for (const [snapshotEntries, version] of [
    [7, 0],
    [1000, 0],
    [7, 1],
    [1000, 1],
  ] as const) {
    test(`no node stops if a deployment ${change}, with a snapshot every ${snapshotEntries} entries, from version ${version}`, async () => {
      const settings = { snapshotEntries };
      const cluster = await running(before, { settings, ...(version && { machineVersion: 1 }) });
      for (const id of 'abcabc') {
        await cluster.start(id, { machine: after, ...(version && { machineVersion: 2 }) });
        await cluster.command(id);
        await cluster.clock.advance(7000);
      }
      for (const id of 'abc') assert.equal(cluster.node(id).status().haltReason, null);
    });
  }
}

test('no node stops if a new machineVersion changes the type of a value in each record', async () => {
  const cluster = await running(
    rowsOf((id) => ({ id })),
    { machineVersion: 1 },
  );
  const machine = rowsOf(
    (id) => ({ id: `#${id}` }),
    ({ id }) => ({ id: typeof id === 'number' ? `#${id}` : id }),
  );
  await cluster.start('abc', { machine, machineVersion: 2 });
  assert.equal(await cluster.command('a'), 13);
});

test('a local time in the state stops no node once the voters have differed in it', async () => {
  const clocks = new Map([...'abc'].map((id, at) => [id, at + 1]));
  const stamped = (id: string) =>
    machineOf(
      { updatedAt: 0 },
      (state) => void Object.assign(state, { updatedAt: clocks.get(id) }),
    );
  const cluster = new DurableCluster({ machine: stamped('a') });
  for (const id of 'abc') await cluster.start(id, { machine: stamped(id) });
  for (const coincidence of [10, 20]) {
    await cluster.command('a');
    await cluster.clock.advance(7000);
    for (const id of 'abc') clocks.set(id, coincidence);
  }
  await cluster.start('a');
  assert.deepEqual(await cluster.query('a'), { updatedAt: 20 });
});

test('a directory of 0.9.0 opens, and the state digests in its log are checked after its snapshot', async (t) => {
  t.mock.method(process, 'emitWarning', () => {});
  const open = async (fee: number) => {
    const directory = temporaryDirectory();
    cpSync(repositoryFile('test/library/checkpoint-store'), directory, { recursive: true });
    const machine = account(fee, { currency: 'EUR' });
    const options = { id: 'a', nodes: ['a'], machine, timeoutMs: hangMs };
    const node = await startNode({ ...options, storage: { directory } });
    return node.query(null).finally(() => node.stop());
  };
  assert.deepEqual(await open(10), { balance: 980, currency: 'EUR' });
  await assert.rejects(open(50), /snapshot values of a differ/);
});
