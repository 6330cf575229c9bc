/** The client's behaviour when servers and connections fail. */

import assert from 'node:assert/strict';
import { createServer } from 'node:net';
import { after, test } from 'node:test';
import { Channel } from '../../../src/store/client/channel.ts';
import { parseEndpoints } from '../../../src/store/client/endpoints.ts';
import { connect, type StoreClient, type StoreError } from '../../../src/store/client/index.ts';
import { WatchMultiplexer } from '../../../src/store/client/watch-multiplexer.ts';
import { Members } from '../server/members.ts';
import { TcpProxy } from './tcp-proxy.ts';

/** Creates a client that is closed after the tests, even if a test fails. */
function connectTo(endpoints: readonly string[], timeoutMs = 60_000): StoreClient<string> {
  const store = connect({ endpoints, timeoutMs });
  after(() => store.close());
  return store;
}

const pause = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, 5));

/** Starts three members, each behind a TCP proxy that can inject faults. */
async function start(): Promise<{ members: Members; proxies: readonly TcpProxy[] }> {
  const members = await Members.start(3);
  return { members, proxies: await Promise.all(members.ports.map((port) => TcpProxy.start(port))) };
}

const endpointsOf = (proxies: readonly TcpProxy[]): string[] =>
  proxies.map(({ endpoint }) => endpoint);

test('client watches, locks and reads continue when a server stops responding', async () => {
  const { proxies } = await start();
  const store = connectTo(endpointsOf(proxies));
  const lock = await store.lock('work', { ttlSeconds: 600 });
  const watch = store.watch('a');
  await watch.ready;
  const silent = proxies.find(({ isUsed }) => isUsed);
  silent?.blackhole();
  const others = proxies.filter((proxy) => proxy !== silent);
  const other = connectTo(endpointsOf(others));
  await other.put('a', 'x');
  assert.equal((await watch.next()).value?.value, 'x');
  assert.equal(await store.get('a'), 'x');
  assert.equal(lock.signal.aborted, false);
});

test('a write to an unresponsive server fails with mayHaveHappened, and the next write succeeds', async () => {
  const { proxies } = await start();
  const store = connectTo(endpointsOf(proxies));
  await store.put('a', '1');
  proxies.find(({ isUsed }) => isUsed)?.blackhole();
  await assert.rejects(store.put('a', '2'), { name: 'StoreError', mayHaveHappened: true });
  await store.put('a', '3');
  assert.equal(await store.get('a'), '3');
});

test('client reads are retried transparently when connections are cut', async () => {
  const { proxies } = await start();
  const store = connectTo(endpointsOf(proxies));
  await store.put('a', 'x');
  let isOver = false;
  const reading = Array.from({ length: 10 }, async () => {
    while (!isOver) assert.equal(await store.get('a'), 'x');
  });
  for (let round = 0; round < 20; round++) {
    const opened = proxies.reduce((sum, proxy) => sum + proxy.opened, 0);
    for (const proxy of proxies) proxy.cut();
    while (proxies.reduce((sum, proxy) => sum + proxy.opened, 0) === opened) await pause();
  }
  isOver = true;
  await Promise.all(reading);
});

test('no client write fails during a rolling restart', async () => {
  const { members } = await start();
  const endpoints = members.ports.map((port) => `127.0.0.1:${port}`);
  const store = connectTo(endpoints);
  let isOver = false;
  const writing = Array.from({ length: 10 }, async (_, at) => {
    for (let count = 0; !isOver; count++) await store.put(`key ${at}`, `${count}`);
  });
  for (const at of members.ports.keys()) {
    await members.kill(at, 'SIGTERM');
    await members.restart(at);
  }
  isOver = true;
  await Promise.all(writing);
});

test('a server that does not answer delays the first request only a little', async () => {
  const { ports } = await Members.start(1);
  const silent = await TcpProxy.start(ports[0] ?? 0);
  silent.blackhole();
  for (let round = 0; round < 5; round++) {
    const store = connectTo([silent.endpoint, `127.0.0.1:${ports[0]}`]);
    assert.equal(await store.get('a'), undefined);
  }
  const store = connectTo([silent.endpoint], 100);
  await assert.rejects(store.put('a', 'x'), { code: 4, mayHaveHappened: false });
  const longTimeoutClient = connectTo([silent.endpoint], 1000);
  const late = [longTimeoutClient.get('a'), store.lease(5)].map((call, at) => call.catch(() => at));
  assert.equal(await Promise.race(late), 1);
});

test('the client keeps retrying when a server is shutting down', async () => {
  const settings = Buffer.from([0, 0, 0, 4, 0, 0, 0, 0, 0]);
  const goAway = Buffer.from([0, 0, 8, 7, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0]);
  let connections = 0;
  const server = createServer((socket) => {
    connections++;
    socket.on('error', () => {});
    socket.once('data', () => socket.end(Buffer.concat([settings, goAway])));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  after(() => server.close());
  const { port } = server.address() as { readonly port: number };
  const store = connectTo([`127.0.0.1:${port}`], 1000);
  await assert.rejects(store.put('a', 'x'), { code: 14, mayHaveHappened: false });
  assert.ok(connections > 1);
});

test('a watch on a key that has not changed can resume after a compaction and a lost connection', async () => {
  const { members, proxies } = await start();
  const endpoints = endpointsOf(proxies);
  const channel = new Channel(parseEndpoints(endpoints, undefined));
  const multiplexer = new WatchMultiplexer(channel, 50);
  const seen: string[] = [];
  const subscription = {
    key: 'quiet',
    rangeEnd: '',
    next: 0,
    ready() {},
    deliver: () => seen.push('event'),
    fail: ({ message }: StoreError) => seen.push(message),
  };
  multiplexer.add(subscription);
  const store = connectTo(endpoints);
  let revision = 0;
  while (subscription.next <= revision || revision === 0) {
    revision ||= await store.put('other', 'x');
    await pause();
  }
  const response = await fetch(`http://127.0.0.1:${members.ports[0]}/v3/kv/compaction`, {
    method: 'POST',
    body: JSON.stringify({ revision }),
  });
  assert.equal(response.status, 200);
  for (const proxy of proxies) proxy.cut();
  await store.put('quiet', 'x').catch(() => store.put('quiet', 'x'));
  while (seen.length === 0) await pause();
  assert.equal(seen[0], 'event');
  multiplexer.close();
  channel.close();
});
