/** A node stops if `restore` leaves data of an earlier state behind, but not if it adds defaults. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DurableCluster } from './durable-cluster.ts';

type Rows = { [name: string]: number };

/** Counts names, and deletes `name` on the command `-name`. Its `restore` only upserts. */
class Upserting {
  readonly rows: Rows;

  constructor(rows: Rows = {}) {
    this.rows = rows;
  }

  apply(name: string): void {
    if (name.startsWith('-')) delete this.rows[name.slice(1)];
    else this.rows[name] = (this.rows[name] ?? 0) + 1;
  }

  query(): Rows {
    return this.rows;
  }

  snapshot(): Rows {
    return this.rows;
  }

  restore(rows: Rows): void {
    Object.assign(this.rows, rows);
  }
}

const leftovers = /restore keeps data of the machine's earlier state/;

for (const [origin, snapshotEntries] of Object.entries({ 'initial state': 1000, snapshot: 10 })) {
  test(`a node stops before it is ready if restoring its ${origin} leaves the rows of an earlier run`, async () => {
    const file: Rows = {};
    const cluster = new DurableCluster({ nodes: ['a'], machine: () => new Upserting(file) });
    await cluster.start('a', { settings: { snapshotEntries } });
    for (let count = 0; count < 10; count++) await cluster.command('a', 'anna');
    await cluster.command('a', 'ben');
    await cluster.start('a');
    await assert.rejects(cluster.ready('a'), leftovers);
    await cluster.start('a', { machine: () => new Upserting() });
    assert.deepEqual(await cluster.query('a'), { anna: 10, ben: 1 });
  });
}

/** Lets c miss these commands, so that it receives a snapshot. */
async function withLaggingNode(
  commands: readonly string[],
  Machine = Upserting,
): Promise<DurableCluster> {
  const settings = { snapshotEntries: 5, trailingEntries: 0 };
  const cluster = new DurableCluster({ machine: () => new Machine(), settings });
  await cluster.start('abc');
  await cluster.command('a', 'anna');
  await cluster.query('c');
  cluster.network.isolate('c');
  for (const command of commands) await cluster.command('a', command);
  cluster.network.heal();
  return cluster;
}

test('a node stops if a deleted key survives the restore of a received snapshot', async () => {
  const cluster = await withLaggingNode(['-anna', ...Array(20).fill('ben')]);
  await assert.rejects(cluster.query('c'), leftovers);
});

test('a node stops if a deleted key survives a restore, although its snapshot has only UUIDs', async () => {
  const uuidOf = (name: string): string => `00000000-0000-4000-8000-${name.padStart(12, '0')}`;
  class Tokens extends Upserting {
    override snapshot(): Rows {
      return Object.keys(this.rows).map(uuidOf) as never;
    }
    override restore(uuids: Rows): void {
      for (const uuid of Object.values(uuids)) this.rows[`${uuid}`.replace(/^.*-0+/, '')] = 1;
    }
  }
  const cluster = await withLaggingNode(['-anna', ...Array(20).fill('ben')], Tokens);
  await assert.rejects(cluster.query('c'), leftovers);
});

test('a restore that only upserts is accepted as long as it gives the right state', async () => {
  const cluster = await withLaggingNode(Array(20).fill('ben'));
  assert.deepEqual(await cluster.query('c'), { anna: 1, ben: 20 });
});

/** Each reading has fewer digits than the one before. */
let clock = 1e15;

const migrations: { readonly [name: string]: (file: Rows) => Upserting } = {
  'keeps the default of its constructor': () => new Upserting({ added: 0 }),
  'takes a default from the clock': () =>
    Object.assign(new Upserting(), {
      restore(this: Upserting, rows: Rows): void {
        Object.assign(this.rows, { added: Object.keys(rows).length > 0 ? clock : 0 }, rows);
        clock /= 10;
        if (this.rows['added'] === 0) delete this.rows['added'];
      },
    }),
  'shares a file that each new machine clears': (file) => {
    const restore = (rows: Rows): void => {
      for (const name of Object.keys(file)) delete file[name];
      Object.assign(file, { added: 0 }, rows);
    };
    restore({});
    return Object.assign(new Upserting(file), { restore });
  },
};

for (const [name, create] of Object.entries(migrations)) {
  test(`a new program that adds a field and ${name} keeps serving`, async () => {
    const cluster = new DurableCluster({ nodes: ['a'], machine: () => new Upserting() });
    await cluster.start('a', { settings: { snapshotEntries: 10 } });
    for (let count = 0; count < 10; count++) await cluster.command('a', 'anna');
    await cluster.command('a', 'added');
    const file: Rows = {};
    await cluster.start('a', { machine: () => create(file) });
    const { anna, added = 0 } = (await cluster.query('a')) as Rows;
    assert.deepEqual([anna, added > 0], [10, true]);
  });
}
