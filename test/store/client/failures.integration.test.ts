/** The client's behaviour when servers and connections fail. */

import assert from 'node:assert/strict';
import { createServer } from 'node:net';
import { after, test } from 'node:test';
import { Channel } from '../../../src/store/client/channel.ts';
import { parseEndpoints } from '../../../src/store/client/endpoints.ts';
import { connect, type StoreClient, type StoreError } from '../../../src/store/client/index.ts';
import { WatchMultiplexer } from '../../../src/store/client/watch-multiplexer.ts';
import { Members } from '../server/members.ts';
import { Relay } from './relays.ts';

/** Creates a client that is closed after the tests, even if a test fails. */
function connectTo(endpoints: readonly string[], timeoutMs = 60_000): StoreClient<string> {
  const store = connect({ endpoints, timeoutMs });
  after(() => store.close());
  return store;
}

const turn = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, 5));

/** Starts three members, each behind a TCP proxy that can inject faults. */
async function start(): Promise<{ members: Members; relays: readonly Relay[] }> {
  const members = await Members.start(3);
  return { members, relays: await Promise.all(members.ports.map((port) => Relay.start(port))) };
}

const endpointsOf = (relays: readonly Relay[]): string[] => relays.map(({ endpoint }) => endpoint);

test('client watches, locks and reads continue when a server stops responding', async () => {
  const { relays } = await start();
  const store = connectTo(endpointsOf(relays));
  const lock = await store.lock('work', { ttlSeconds: 600 });
  const watch = store.watch('a');
  await watch.ready;
  const silent = relays.find(({ isUsed }) => isUsed);
  silent?.fallSilent();
  const others = relays.filter((relay) => relay !== silent);
  const other = connectTo(endpointsOf(others));
  await other.put('a', 'x');
  assert.equal((await watch.next()).value?.value, 'x');
  assert.equal(await store.get('a'), 'x');
  assert.equal(lock.signal.aborted, false);
});

test('a write to an unresponsive server fails with mayHaveHappened, and the next write succeeds', async () => {
  const { relays } = await start();
  const store = connectTo(endpointsOf(relays));
  await store.put('a', '1');
  relays.find(({ isUsed }) => isUsed)?.fallSilent();
  await assert.rejects(store.put('a', '2'), { name: 'StoreError', mayHaveHappened: true });
  await store.put('a', '3');
  assert.equal(await store.get('a'), '3');
});

test('client reads are retried transparently when connections are cut', async () => {
  const { relays } = await start();
  const store = connectTo(endpointsOf(relays));
  await store.put('a', 'x');
  let isOver = false;
  const reading = Array.from({ length: 10 }, async () => {
    while (!isOver) assert.equal(await store.get('a'), 'x');
  });
  for (let round = 0; round < 20; round++) {
    const opened = relays.reduce((sum, relay) => sum + relay.opened, 0);
    for (const relay of relays) relay.cut();
    while (relays.reduce((sum, relay) => sum + relay.opened, 0) === opened) await turn();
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
  const silent = await Relay.start(ports[0] ?? 0);
  silent.fallSilent();
  for (let round = 0; round < 5; round++) {
    const store = connectTo([silent.endpoint, `127.0.0.1:${ports[0]}`]);
    assert.equal(await store.get('a'), undefined);
  }
  const store = connectTo([silent.endpoint], 100);
  await assert.rejects(store.put('a', 'x'), { code: 4, mayHaveHappened: false });
  const patient = connectTo([silent.endpoint], 1000);
  const late = [patient.get('a'), store.lease(5)].map((call, at) => call.catch(() => at));
  assert.equal(await Promise.race(late), 1);
});

test('the client keeps retrying when a server is shutting down', async () => {
  const settings = Buffer.from([0, 0, 0, 4, 0, 0, 0, 0, 0]);
  const goAway = Buffer.from([0, 0, 8, 7, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0]);
  let visits = 0;
  const server = createServer((socket) => {
    visits++;
    socket.on('error', () => {});
    socket.once('data', () => socket.end(Buffer.concat([settings, goAway])));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  after(() => server.close());
  const { port } = server.address() as { readonly port: number };
  const store = connectTo([`127.0.0.1:${port}`], 1000);
  await assert.rejects(store.put('a', 'x'), { code: 14, mayHaveHappened: false });
  assert.ok(visits > 1);
});

test('a watch on idle keys resumes on another server after a compaction', async () => {
  const { members, relays } = await start();
  const endpoints = endpointsOf(relays);
  const channel = new Channel(parseEndpoints(endpoints, undefined));
  const watching = new WatchMultiplexer(channel, 50);
  const seen: string[] = [];
  const subscription = {
    key: 'quiet',
    rangeEnd: '',
    next: 0,
    ready() {},
    deliver: () => seen.push('event'),
    fail: ({ message }: StoreError) => seen.push(message),
  };
  watching.add(subscription);
  const store = connectTo(endpoints);
  let revision = 0;
  while (subscription.next <= revision || revision === 0) {
    revision ||= await store.put('other', 'x');
    await turn();
  }
  const answer = await fetch(`http://127.0.0.1:${members.ports[0]}/v3/kv/compaction`, {
    method: 'POST',
    body: JSON.stringify({ revision }),
  });
  assert.equal(answer.status, 200);
  for (const relay of relays) relay.cut();
  await store.put('quiet', 'x').catch(() => store.put('quiet', 'x'));
  while (seen.length === 0) await turn();
  assert.equal(seen[0], 'event');
  watching.close();
  channel.close();
});
