/** A node stops if its command results differ from the acknowledged ones, or from those of other nodes. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { contradict } from '../../src/library/divergence/digest.ts';
import { ResultHasher } from '../../src/library/divergence/result-report.ts';
import { advanceUntilSettled, Sum } from './cluster.ts';
import { DurableCluster, type Options } from './durable-cluster.ts';

function differ(a: readonly unknown[], b: readonly unknown[]): boolean {
  const [first, second] = [a, b].map((results) => {
    const hasher = new ResultHasher();
    for (const [index, result] of results.entries()) hasher.add(result, index);
    return hasher.digest;
  });
  assert.ok(first && second);
  return contradict(first, second);
}

const manyNames = Object.fromEntries(Array.from({ length: 100 }, (_, at) => [`user${at}`, at]));
const reversed = (object: object): object => Object.fromEntries(Object.entries(object).reverse());

const equivalent: { readonly [name: string]: readonly [unknown[], unknown[]] } = {
  'the order of items': [[[1, 'a']], [['a', 1]]],
  'the order of many properties': [[manyNames], [reversed(manyNames)]],
  'an added property': [[{ balance: 5 }], [{ balance: 5, owner: { name: 'anna' } }]],
  'a property that other results already had': [
    [{ id: 1 }, { ok: true }],
    [{ id: 1 }, { ok: true, id: 2 }],
  ],
};

for (const [name, [a, b]] of Object.entries(equivalent)) {
  test(`result digests ignore ${name}`, () => assert.equal(differ(a, b), false));
}

const different: { readonly [name: string]: readonly [unknown[], unknown[]] } = {
  'a changed value beside an added property': [[{ balance: 5 }], [{ balance: 4, currency: 'EUR' }]],
  'an error in place of a success': [[{ sold: 1 }], [{ error: 'sold out' }]],
  'an error in place of no result': [[undefined], [{ error: 'sold out' }]],
  'the results of two commands that are swapped': [
    [true, false],
    [false, true],
  ],
  'another UUID': [
    ['2c5ea4c0-4067-11e9-8bad-9b1deb4d3b7d'],
    ['1b9d6bcd-bbfd-4b2d-9b5d-ab8dfbbd4bed'],
  ],
  'an additional row': [[[{ id: 1 }]], [[{ id: 1 }, { id: 2 }]]],
  'other bytes': [[Uint8Array.of(1)], [Uint8Array.of(2)]],
  'a changed value among many properties': [[manyNames], [{ ...manyNames, user99: 0 }]],
};

for (const [name, [a, b]] of Object.entries(different)) {
  test(`result digests detect ${name}`, () => assert.equal(differ(a, b), true));
}

test('a circular result has no digest', () => {
  const circular: unknown[] = [];
  circular.push(circular, circular);
  const hasher = new ResultHasher();
  hasher.add(circular, 1);
  assert.equal(hasher.digest, null);
});

/** Charges a fee for deposits above 50, and accepts at most `max`. `padding` enlarges its snapshot. */
const bank =
  (fee: number, padding = 0, max = Number.POSITIVE_INFINITY) =>
  () => {
    const sum = new Sum();
    return {
      apply: (amount: number) =>
        sum.apply(amount > 50 ? Math.min(amount, max) - fee : amount) && amount > 50 && sum.total,
      query: () => sum.total,
      snapshot: () => ({ total: sum.total, padding: ' '.repeat(sum.total > 0 ? padding : 0) }),
      restore: ({ total }: { total: number }) => sum.restore(total),
    };
  };

const stopReason = async (cluster: DurableCluster, id: string): Promise<string> =>
  `${await advanceUntilSettled(cluster.clock, cluster.node(id).stopped)}`;

const deployments: { readonly [name: string]: readonly [Partial<Options>, Partial<Options>] } = {
  'without machineVersion': [{}, {}],
  'with the same machineVersion': [{ machineVersion: 1 }, { machineVersion: 1 }],
  'with a higher machineVersion': [{ machineVersion: 1 }, { machineVersion: 2 }],
  'with a state above 4 MiB': [
    { machine: bank(1, 5 * 2 ** 20) },
    { machine: bank(5, 5 * 2 ** 20) },
  ],
};

for (const [name, [before, after]] of Object.entries(deployments)) {
  for (const ids of ['a', 'abc']) {
    test(`nodes ${[...ids]} stop if one early result changes at a restart, and keep their data: ${name}`, async () => {
      const cluster = new DurableCluster({ nodes: [...ids], machine: bank(1), ...before });
      await cluster.start(ids);
      await cluster.command('a', 100);
      for (let count = 0; count < 20; count++) await cluster.command('a', 1);
      await cluster.clock.advance(1500);
      await cluster.start(ids, { machine: bank(5), settings: { snapshotEntries: 1 }, ...after });
      await assert.rejects(cluster.query('a'));
      assert.match(await stopReason(cluster, 'a'), /results of a differ .* data is intact/);
      await cluster.start(ids);
      assert.equal(await cluster.query('a'), 119);
    });
  }
}

test('a changed result is detected in the part of a window that follows a snapshot', async () => {
  const cluster = new DurableCluster({ nodes: ['a'], machine: bank(1) });
  await cluster.start('a', { settings: { snapshotEntries: 10 } });
  while (cluster.node('a').status().snapshotIndex === 0) await cluster.command('a', 1);
  await cluster.command('a', 100);
  await cluster.clock.advance(1500);
  await cluster.start('a', { machine: bank(5) });
  assert.match(await stopReason(cluster, 'a'), /state is wrong/);
});

test('compareStates: false accepts changed results, and the checks resume after a snapshot', async () => {
  const cluster = new DurableCluster({ machine: bank(1) });
  await cluster.start('abc');
  await cluster.command('a', 100);
  await cluster.clock.advance(1500);
  const settings = { snapshotEntries: 1 };
  await cluster.start('abc', { machine: bank(5), compareStates: false, settings });
  await cluster.ready('abc');
  await cluster.start('abc', { machine: bank(5) });
  await cluster.command('a', 1);
  await cluster.clock.advance(1500);
  assert.equal(await cluster.command('a', 100), 191);
  await cluster.clock.advance(1500);
  await cluster.start('c', { machine: bank(1) });
  assert.match(await stopReason(cluster, 'c'), /state is wrong/);
});

test('if apply returns a random ID, all nodes stop except the leader, whose result the client has', async () => {
  let next = 0;
  const machine = () => Object.assign(new Sum(), { apply: () => `${'0'.repeat(32)}${next++}` });
  const cluster = new DurableCluster({ machine });
  await cluster.start('abc');
  await cluster.ready('abc');
  const leader = `${cluster.node('a').leader}`;
  await cluster.command(leader);
  await cluster.clock.advance(2000);
  for (const id of 'abc'.replace(leader, '')) {
    assert.match(await stopReason(cluster, id), /command results .* no majority agrees/);
    await assert.rejects(cluster.query(id), { mayHaveHappened: false, message: /command results/ });
    assert.throws(() => cluster.node(id).queryStale(null), /command results/);
  }
  assert.equal(cluster.node(leader).status().haltReason, null);
  assert.match(cluster.node(leader).explain(), /have diverged .*checks\.md/);
});

test('the correct nodes fail no request while a diverged leader is detected and stops', async () => {
  const cluster = new DurableCluster({ machine: bank(1) });
  await cluster.start('ab');
  await cluster.start('c', { machine: bank(5), settings: { priority: 1 } });
  await cluster.clock.advance(3000);
  assert.equal(cluster.node('a').leader, 'c');
  await cluster.command('a', 100);
  const queries: Promise<unknown>[] = [];
  for (let ms = 0; ms < 2000; ms++) {
    queries.push(cluster.node('b').query(null));
    await cluster.clock.advance(1);
  }
  assert.deepEqual(
    new Set(await advanceUntilSettled(cluster.clock, Promise.all(queries))),
    new Set([99]),
  );
  assert.match(await stopReason(cluster, 'c'), /results of c differ.* state is wrong/);
  assert.throws(() => cluster.node('c').queryStale(null), /state is wrong/);
  await cluster.start('c', { machine: bank(5) });
  await assert.rejects(cluster.query('c'), /state is wrong/, 'a restart does not hide it');
  await cluster.start('c');
  assert.equal(await cluster.query('c'), 99, 'the correct program repairs the node');
});

/** Starts the leader a, and b with another fee. Returns once b has found that their results differ. */
async function withTie(): Promise<DurableCluster> {
  const cluster = new DurableCluster({ machine: bank(1) });
  await cluster.start('a', { settings: { priority: 1 } });
  await cluster.start('b', { machine: bank(5) });
  await cluster.clock.advance(3000);
  assert.equal(await cluster.command('a', 100), 99);
  await cluster.clock.advance(1500);
  assert.throws(() => cluster.node('b').queryStale(null), /serves no requests/);
  return cluster;
}

test("in a tie, the leader's results are the reference, and the other node stops without the third", async () => {
  const cluster = await withTie();
  assert.equal(await cluster.query('a'), 99);
  await cluster.clock.advance(6000);
  assert.match(`${cluster.node('b').status().haltReason}`, /results of b differ/);
  await cluster.start('b');
  for (const id of 'ab') assert.equal(await cluster.query(id), 99);
});

test('a node in a tie serves again if the third voter confirms its results in time', async () => {
  const cluster = await withTie();
  await cluster.start('c', { machine: bank(5) });
  assert.equal(await cluster.query('b'), 95);
  assert.match(await stopReason(cluster, 'a'), /results of a differ/);
});

test('checkpoints continue if most voters of the last one are removed before they report', async () => {
  const cluster = new DurableCluster({ machine: bank(1) });
  await cluster.start('a', { settings: { priority: 1 } });
  await cluster.start('bc', { compareStates: false });
  await cluster.command('a', 100);
  await cluster.clock.advance(1500);
  await cluster.start('d', { isJoining: true });
  await cluster.start('e', { isJoining: true, machine: bank(1, 0, 500) });
  await advanceUntilSettled(cluster.clock, cluster.node('a').changeMembership([...'ade']));
  await cluster.command('a', 1000);
  assert.match(await stopReason(cluster, 'e'), /results of e differ/);
});

test('a deployment that adds a property to results stops no node', async () => {
  const program = (added: object) => () => {
    const sum = new Sum();
    const apply = (amount: number) => ({ total: sum.apply(amount), ...added });
    return { ...bank(0)(), apply, query: () => sum.total };
  };
  const cluster = new DurableCluster({ machine: program({}) });
  await cluster.start('abc');
  for (const id of 'abc') {
    await cluster.command('a');
    await cluster.clock.advance(7000);
    await cluster.start(id, { machine: program({ currency: 'EUR' }) });
  }
  await cluster.clock.advance(7000);
  for (const id of 'abc') assert.equal(await cluster.query(id), 3);
});
