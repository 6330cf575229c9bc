/** The client library, with this store, and with etcd where it is installed. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import process from 'node:process';
import { test } from 'node:test';
import {
  type Condition,
  connect,
  json,
  type StoreClient,
  StoreError,
} from '../../../src/store/client/index.ts';
import { Members } from '../server/members.ts';
import { needsEtcd, startEtcd } from './stores.ts';

const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

async function exerciseApi(endpoints: readonly string[]): Promise<void> {
  const store = connect({ endpoints });
  assert.equal(await store.get('a'), undefined);
  const first = await store.put('ä/1', 'eins');
  await store.put('ä/2', 'zwei');
  assert.equal(await store.get('ä/1'), 'eins');
  await store.put('ä/1', 'one');
  assert.equal(await store.get('ä/1', { revision: first }), 'eins');
  const entry = await store.entry('ä/1');
  assert.deepEqual([entry?.version, entry?.createRevision], [2, first]);
  const found = [];
  for await (const { key, value } of store.range({ prefix: 'ä/' })) found.push([key, value]);
  assert.deepEqual(found, [
    ['ä/1', 'one'],
    ['ä/2', 'zwei'],
  ]);
  assert.equal(await store.count({ from: 'ä/', to: 'ä/2' }), 1);

  const watch = store.watch({ prefix: 'w' });
  await watch.ready;
  await store.put('w', '1');
  await store.delete('w');
  const events = [];
  for await (const { kind, key, value, before } of watch) {
    events.push([kind, key, value, before]);
    if (events.length === 2) break;
  }
  assert.deepEqual(events, [
    ['put', 'w', '1', undefined],
    ['delete', 'w', undefined, '1'],
  ]);
  const three = store.watch('w');
  await three.ready;
  const coming = Promise.all([three.next(), three.next(), three.next()]);
  for (const value of ['1', '2', '3']) await store.put('w', value);
  assert.deepEqual(
    (await coming).map((next) => next.value?.value),
    ['1', '2', '3'],
  );
  await three.return();
  const numbers = store.withCodec(json<number>()).watch('w');
  await numbers.ready;
  for (const value of ['{', '1']) await store.put('w', value);
  await assert.rejects(numbers.next(), SyntaxError);
  assert.equal((await numbers.next()).done, true);
  assert.equal(await store.delete({ from: 'w', to: '' }), 0);

  const counter = store.withCodec(json<number>());
  const add = () =>
    counter.transaction(async (tx) => {
      const next = ((await tx.get('count')) ?? 0) + 1;
      tx.put('count', next);
      return next;
    });
  const results = await Promise.all(Array.from({ length: 8 }, add));
  assert.deepEqual(results.sort(), [1, 2, 3, 4, 5, 6, 7, 8]);
  assert.equal(await counter.get('count'), 8);

  await testCommit(store);
  const lock = await store.lock('work');
  const order = ['first'];
  const second = store.lock('work').then((lease) => {
    order.push('second');
    return lease;
  });
  await pause(50);
  order.push('released');
  await lock.release();
  assert.equal(lock.signal.aborted, true);
  assert.ok((await second).fencingToken > lock.fencingToken);
  await (await second).release();
  assert.deepEqual(order, ['first', 'released', 'second']);

  const held = await store.lock('work');
  const timeoutSignal = AbortSignal.timeout(50);
  await assert.rejects(store.lock('work', { signal: timeoutSignal }), { name: 'TimeoutError' });
  assert.equal(
    await store.count({ prefix: 'work/' }),
    1,
    "the aborted lock call's key must be deleted",
  );
  await held.release();
  const nothing = store.watch({ from: 'b', to: 'a' });
  await assert.rejects(nothing.next(), /watcher range is empty/);

  {
    await using leadership = await store.campaign('chair', 'me');
    assert.equal(await store.leader('chair'), 'me');
    assert.equal(leadership.fencingToken, (await store.entry(leadership.key))?.createRevision);
    const stillLeads = { if: [{ key: leadership.key, exists: true }] };
    assert.equal((await store.commit(stillLeads)).succeeded, true);
    await store.transaction((tx) => tx.put('by the leader', 'x', leadership));
  }
  while ((await store.count('by the leader')) > 0);
  assert.equal(await store.leader('chair'), undefined);

  const refused = await store.put('large', 'x'.repeat(1_600_000)).catch((error: unknown) => error);
  assert.ok(refused instanceof StoreError);
  assert.deepEqual([refused.mayHaveHappened, refused.code], [false, 3]);
  const last = await store.lock('work');
  const open = store.watch('a');
  store.close();
  assert.match(String(last.signal.reason), /the client is closed/);
  await assert.rejects(open.next(), /the client is closed/);
  await assert.rejects(store.get('a'), /the client is closed/);
}

async function testCommit(store: StoreClient<string>): Promise<void> {
  const seat = 'commit/seat';
  const take = (value: string) =>
    store.commit({
      if: [{ key: seat, exists: false }],
      do: [{ put: seat, value }],
      else: [{ get: seat }, { range: { prefix: 'commit/' } }, { get: 'nothing' }],
    });
  const first = await take('anna');
  assert.deepEqual([first.succeeded, first.results], [true, [undefined]]);
  const second = await take('ben');
  assert.ok(!second.succeeded);
  const [entry, all, nothing] = second.results;
  assert.deepEqual([entry?.value, entry?.modRevision], ['anna', first.revision]);
  assert.deepEqual([all, nothing], [[entry], undefined]);
  assert.ok(entry);

  const lease = await store.lease(60);
  const holds = async (condition: Condition<string>): Promise<boolean> =>
    (await store.commit({ if: [condition] })).succeeded;
  await store.commit({ do: [{ put: 'commit/leased', value: 'x', lease }] });
  for (const [condition, isTrue] of [
    [entry, true],
    [{ ...entry, modRevision: entry.modRevision - 1 }, false],
    [{ key: seat, exists: true, value: 'anna' }, true],
    [{ key: seat, value: 'ben' }, false],
    [{ key: seat, version: { above: 0 } }, true],
    [{ key: seat, createRevision: { below: entry.createRevision } }, false],
    [{ key: 'commit/leased', lease }, true],
    [{ key: seat, lease }, false],
  ] as const) {
    assert.equal(await holds(condition), isTrue, JSON.stringify({ ...condition, lease: 0 }));
  }
  await assert.rejects(holds({ key: seat }), /^TypeError: if: the condition on commit\/seat/);
  await lease.release();
  while ((await store.count({ prefix: 'commit/' })) > 1);
  const { results } = await store.commit({ do: [{ delete: { prefix: 'commit/' } }] });
  assert.deepEqual(results, [1]);
}

test('a program that uses the whole client API works against three members', async () => {
  const { ports } = await Members.start(3);
  await exerciseApi(ports.map((port) => `127.0.0.1:${port}`));
});

test('a program that uses the whole client API works against etcd', needsEtcd, async () =>
  exerciseApi([await startEtcd()]),
);

test('a client can hold many leases, and many watches can share one signal', async () => {
  const { endpoints } = await Members.start(1);
  const warnings: string[] = [];
  process.on('warning', ({ message }) => warnings.push(message));
  const store = connect({ endpoints: [endpoints] });
  const { signal } = new AbortController();
  for (let count = 0; count < 20; count++) {
    await store.lease(60);
    await store.watch('a', { signal }).ready;
  }
  store.close();
  assert.deepEqual(warnings, []);
});

test('connect rejects invalid endpoints, and gives the reason', () => {
  for (const [endpoints, reason] of [
    [[], /specify at least one server/],
    [['https://name:password@127.0.0.1'], /^TypeError: [^@]*auth option$/],
    [['ftp://127.0.0.1'], /expected an address such as/],
    [[':'], /expected an address such as/],
  ] as const) {
    assert.throws(() => connect({ endpoints }), reason);
  }
});

test('a pending lock call can be aborted even if no server responds', async (t) => {
  const silent = createServer().listen(0, '127.0.0.1');
  const sockets: Socket[] = [];
  silent.on('connection', (socket) => sockets.push(socket.on('error', () => {})));
  await once(silent, 'listening');
  const store = connect({ endpoints: [`127.0.0.1:${(silent.address() as AddressInfo).port}`] });
  t.after(() => {
    store.close();
    for (const socket of sockets) socket.destroy();
    silent.close();
  });
  const controller = new AbortController();
  const lock = store.lock('work', { signal: controller.signal });
  await once(silent, 'connection');
  controller.abort(new Error('enough'));
  await assert.rejects(lock, /enough/);
  await assert.rejects(store.lock('work', { signal: controller.signal }), /enough/);
});
