/** Coordination between replicas of a service: `increment`, `tryLock`, `shouldRun` and `whileLeading`. */

import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { type TestContext, test } from 'node:test';
import {
  connect,
  type Hold,
  json,
  type StoreClient,
  StoreError,
} from '../../../src/store/client/index.ts';
import { hangMs } from '../../support/process.ts';
import { Members } from '../server/members.ts';
import { testWithBothStores } from './stores.ts';
import { TcpProxy } from './tcp-proxy.ts';

type Client = StoreClient<string>;

function open(t: TestContext, endpoint: string): Client {
  const store = connect({ endpoints: [endpoint], timeoutMs: hangMs });
  t.after(() => store.close());
  return store;
}

/** Lock options with a TTL so long that the lease cannot expire, even on a slow host. */
const longTtl = { ttlSeconds: 3600 };

const second = (count: number): Date => new Date(1000 * count);

async function testIncrement(a: Client, b: Client): Promise<void> {
  const calls = Array.from({ length: 400 }, (_, at) => (at % 2 ? a : b).increment('n'));
  const values = (await Promise.all(calls)).sort((x, y) => x - y);
  assert.deepEqual(
    values,
    calls.map((_, at) => at + 1),
  );
  assert.equal(
    (await a.entry('n'))?.version,
    2,
    'each client must batch its increments into one write',
  );
  assert.equal(await a.withCodec(json()).increment('n', -401), -1);

  const [large, small] = [a.increment('n', -Number.MAX_SAFE_INTEGER), a.increment('n')];
  await assert.rejects(large, RangeError);
  assert.equal(await small, 0);
  await a.put('n', '1.5');
  await assert.rejects(a.increment('n'), /"n" must be a safe integer, got "1.5"/);
}

async function testTryLock(a: Client, b: Client): Promise<void> {
  const tries = await Promise.all([a, b, a, b].map((store) => store.tryLock('job', longTtl)));
  const [first, ...others] = tries.filter((lock) => lock !== null);
  assert.ok(first);
  assert.deepEqual([others, await a.count({ prefix: 'job/' })], [[], 1]);
  const waiting = b.lock('job', longTtl);
  while ((await a.count({ prefix: 'job/' })) < 2);
  await first.release();
  const next = await waiting;
  assert.equal(await a.tryLock('job'), null);
  await next.release();
  while ((await a.count({ prefix: 'job/' })) > 0);
  const last = await a.tryLock('job', longTtl);
  assert.ok(
    last && first.fencingToken < next.fencingToken && next.fencingToken < last.fencingToken,
  );
  assert.equal((await a.entry(last.key))?.createRevision, last.fencingToken);
}

async function testShouldRun(a: Client, b: Client): Promise<void> {
  for (const tick of [second(1), second(3)]) {
    const claims = await Promise.all([a, b, a, b].map((store) => store.shouldRun('mail', tick)));
    assert.equal(claims.filter(Boolean).length, 1);
  }
  assert.equal(
    await b.shouldRun('mail', second(1)),
    false,
    'a tick older than the last one must not run',
  );
  assert.equal(await b.shouldRun(`mail:${second(3).toISOString()}`, 1), false);
  await a.put('stored:last-tick', '1970-01-01T00:00:02.000Z by-an-earlier-version');
  assert.equal(await b.shouldRun('stored', second(2)), false);
  assert.equal(await b.shouldRun('stored', second(3)), true);

  assert.equal(
    await a.shouldRun('mail', new Date('2999-01-01')),
    true,
    'a tick from a clock that is far ahead must run',
  );
  await assert.rejects(b.shouldRun('mail', second(4)), /2999.*delete the key mail:last-tick$/);
  await b.delete('mail:last-tick');
  assert.equal(await b.shouldRun('mail', second(4)), true);
}

async function testWhileLeading(a: Client, b: Client): Promise<void> {
  const events = new EventEmitter();
  const stopping = new AbortController();
  const errors: unknown[] = [];
  const work = async (signal: AbortSignal, leadership: Hold): Promise<void> => {
    if (errors.length === 0) throw new Error('a bug');
    events.emit('a', leadership);
    await once(signal, 'abort');
    if (stopping.signal.aborted)
      assert.equal(
        await b.leader('boss'),
        'a',
        'leadership must be held until the callback returns',
      );
    signal.throwIfAborted();
  };
  const onError = (error: unknown) => errors.push(error);
  const leading = a.whileLeading('boss', work, {
    ...longTtl,
    value: 'a',
    signal: stopping.signal,
    onError,
  });
  const [lost] = await once(events, 'a');
  const [[again]] = await Promise.all([once(events, 'a'), lost.release()]);
  assert.ok(again.fencingToken > lost.fencingToken);

  const next = b.whileLeading('boss', () => events.emit('b'), { ...longTtl, value: 'b' });
  stopping.abort();
  await Promise.all([leading, once(events, 'b')]);
  assert.equal(await a.leader('boss'), 'b', 'b must remain leader after its callback returns');
  b.close();
  await next;
  assert.deepEqual(errors.map(String), ['Error: a bug']);
}

testWithBothStores(
  'two clients coordinate through increment, tryLock, shouldRun and whileLeading',
  async (start, t) => {
    const endpoint = await start();
    for (const [name, run] of Object.entries({
      'concurrent increments each return a distinct value': testIncrement,
      'tryLock acquires only a free lock, and then blocks lock()': testTryLock,
      'shouldRun returns true to only one caller per tick': testShouldRun,
      'whileLeading campaigns again after an error or lost leadership, until it is stopped':
        testWhileLeading,
    })) {
      await t.test(name, (part) => run(open(part, endpoint), open(part, endpoint)));
    }
  },
);

const {
  ports: [port = 0],
} = await Members.start(1);

test('after a lost response, increment reports an unknown outcome, while shouldRun and tryLock retry safely', async (t) => {
  const proxy = await TcpProxy.start(port);
  const [store, other] = [open(t, proxy.endpoint), open(t, `127.0.0.1:${port}`)];
  proxy.dropResponseTo(/count..41/s);
  await assert.rejects(store.increment('count', 41), { mayHaveHappened: true });
  assert.equal(await store.increment('count'), 42);

  proxy.dropResponseTo(/last-tick/);
  assert.equal(await store.shouldRun('job', second(1)), true);
  assert.equal((await other.entry('job:last-tick'))?.version, 1);

  // Match the request that creates the lock key: only that request has a lease ID after the lock's name.
  proxy.dropResponseTo(/lock\/[\da-f]{4}/);
  assert.ok(await store.tryLock('lock', longTtl));
  assert.equal(await other.count({ prefix: 'lock/' }), 1);
});

test('releasing a lock and ending a campaign do not wait for the request timeout if the server is unresponsive', async (t) => {
  const proxy = await TcpProxy.start(port);
  const store = open(t, proxy.endpoint);
  const leases = [await store.lease(3600), await store.lock('silent', longTtl)];
  const stopping = new AbortController();
  const leading = store.whileLeading('silent', () => assert.fail(), { signal: stopping.signal });
  proxy.blackhole();
  stopping.abort();
  for (const lease of leases) await lease.release();
  await leading;
  const counting = store.increment('unsent');
  store.close();
  await assert.rejects(counting, (error) => error instanceof StoreError && !error.mayHaveHappened);
});

test('after a process pause beyond its TTL, a lock is reported as lost before any timer fires', async (t) => {
  const lock = await open(t, `127.0.0.1:${port}`).lock('paused', longTtl);
  const laterMs = performance.now() + 1000 * longTtl.ttlSeconds;
  const now = t.mock.method(performance, 'now', () => laterMs);
  const { reason } = lock.signal;
  now.mock.restore();
  assert.match(String(reason), /not renewed in time/);
});
