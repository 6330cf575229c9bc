/** Tests range reads: their revision, their `limit` option, and conflict detection in transactions. */

import assert from 'node:assert/strict';
import {
  connect,
  json,
  type StoreClient,
  type Transaction,
} from '../../../src/store/client/index.ts';
import { hangMs } from '../../support/process.ts';
import { testWithBothStores } from './stores.ts';

async function keysIn(entries: AsyncIterable<{ readonly key: string }>): Promise<string[]> {
  const keys = [];
  for await (const { key } of entries) keys.push(key);
  return keys;
}

async function fill(store: StoreClient<string>, prefix: string, count: number): Promise<void> {
  const puts = Array.from({ length: count }, (_, at) => ({
    put: prefix + (10_000 + at),
    value: '',
  }));
  for (let at = 0; at < count; at += 128) await store.commit({ do: puts.slice(at, at + 128) });
}

async function testListThenWatch(store: StoreClient<string>): Promise<void> {
  const revision = await store.put('other', '');
  const empty = store.range({ prefix: 'list/' });
  assert.deepEqual([await keysIn(empty), empty.revision], [[], revision]);

  await fill(store, 'list/', 600);
  const range = store.range({ prefix: 'list/' });
  await range.next();
  await store.put('list/late', '');
  assert.equal((await keysIn(range)).length, 599);
  const watch = store.watch({ prefix: 'list/' }, { from: range.revision + 1 });
  assert.equal((await watch.next()).value?.key, 'list/late');

  for (const [limit, count] of [
    [1, 1],
    [501, 501],
    [700, 601],
  ] as const) {
    assert.equal((await keysIn(store.range({ prefix: 'list/' }, { limit }))).length, count);
  }
}

/** Returns how many attempts a transaction needs if another client interferes between its first read and its commit. */
async function attemptsOf(
  store: StoreClient<string>,
  read: (tx: Transaction<string>) => Promise<unknown>,
  interfere: () => Promise<unknown>,
): Promise<number> {
  let attempts = 0;
  await store.transaction(async (tx) => {
    await read(tx);
    if (++attempts === 1) await interfere();
    tx.put(`attempt/${attempts}`, '');
  });
  assert.equal(await store.delete({ prefix: 'attempt/' }), 1, 'only the last attempt may write');
  return attempts;
}

async function testConflicts(store: StoreClient<string>, count: number): Promise<void> {
  const prefix = `of${count}/`;
  await fill(store, prefix, count);
  const last = prefix + (10_000 + count - 1);
  const all = (tx: Transaction<string>) => keysIn(tx.range({ prefix }));
  const first = (tx: Transaction<string>) => keysIn(tx.range({ prefix }, { limit: 1 }));
  for (const [read, interfere, attempts] of [
    [all, () => store.put('other', ''), 1],
    [all, () => store.put(last, 'changed'), 2],
    [all, () => store.put(`${prefix}new`, ''), 2],
    [all, () => store.delete(last), 2],
    [first, () => store.put(last, ''), 1],
    [first, () => store.put(`${prefix}0`, ''), 2],
    [first, () => store.delete(`${prefix}0`), 2],
  ] as const) {
    assert.equal(await attemptsOf(store, read, interfere), attempts, `${count}: ${interfere}`);
  }
}

async function testReadOwnWrites(store: StoreClient<string>): Promise<void> {
  await store.commit({ do: ['b', 'd', 'f'].map((key) => ({ put: `own/${key}`, value: 'old' })) });
  const own = { prefix: 'own/' };
  await store.transaction(async (tx) => {
    for (const key of ['g', 'a', 'd', 'c']) tx.put(`own/${key}`, 'new');
    tx.delete('own/b');
    const seen = [];
    for await (const { key, value } of tx.range(own)) seen.push(`${key.slice(4)} ${value}`);
    assert.deepEqual(seen, ['a new', 'c new', 'd new', 'f old', 'g new']);
    tx.delete(own);
    tx.put('own/d', 'last');
    assert.deepEqual([await tx.get('own/f'), await keysIn(tx.range(own))], [undefined, ['own/d']]);
  });
  assert.deepEqual(await keysIn(store.range(own)), ['own/d']);
}

testWithBothStores(
  'range() exposes its revision, and a transaction detects every change to a range that it read',
  async (start) => {
    using store = connect({ endpoints: [await start()], timeoutMs: 120_000 });
    await testListThenWatch(store);
    await testReadOwnWrites(store);
    // With these key counts, the conflict checks need no nested transactions, two levels of them, and three levels.
    for (const count of [3, 200, 4100]) await testConflicts(store, count);
    const nothing = (tx: Transaction<string>) => keysIn(tx.range({ from: 'z' }));
    assert.equal(await attemptsOf(store, nothing, () => store.put('zz', '')), 2);
  },
);

testWithBothStores(
  'compact() discards the history before a revision, and is idempotent',
  async (start) => {
    using store = connect({ endpoints: [await start()] });
    const first = await store.put('k', '1');
    const second = await store.put('k', '2');
    for (const revision of [second, second, first]) await store.compact(revision);
    await assert.rejects(store.get('k', { revision: first }), { code: 11 });
    assert.equal(await store.get('k', { revision: second }), '2');
    await assert.rejects(store.compact(second + 1), { code: 11, mayHaveHappened: false });
    await assert.rejects(store.compact(0), TypeError);
  },
);

testWithBothStores(
  'keys that are not UTF-8 stay distinct, and can be passed back',
  async (start) => {
    using store = connect({ endpoints: [await start()], timeoutMs: hangMs });
    for (const byte of [0xfe, 0xff]) await store.put(Buffer.of(0x6b, byte) as never, `${byte}`);
    const { value: values } = await store.follow({ prefix: 'k' }).next();
    assert.equal(values?.size, 2);
    for await (const entry of store.range({ prefix: 'k' })) {
      assert.equal(await store.get(entry.key), entry.value);
      assert.ok((await store.commit({ if: [entry], do: [{ delete: entry.key }] })).succeeded);
    }
    assert.equal(await store.count({ prefix: 'k' }), 0);
  },
);

testWithBothStores('a transaction stores a value as it was when it was put', async (start) => {
  const codec = json<{ n: number }>();
  using store = connect({ endpoints: [await start()], timeoutMs: hangMs, codec });
  await store.transaction(async (tx) => {
    const value = { n: 1 };
    tx.put('first', value);
    value.n = 2;
    tx.put('second', value);
    assert.deepEqual(await tx.get('first'), { n: 1 });
  });
  assert.deepEqual([await store.get('first'), await store.get('second')], [{ n: 1 }, { n: 2 }]);
});
