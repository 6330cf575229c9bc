/** The main and bulk connections to a peer: small messages overtake large ones, and slow transfers show liveness. */

import assert from 'node:assert/strict';
import { connect, createServer, type Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { type Frame, FrameReader, frame } from '../../../src/cluster/transport/tcp/frames.ts';
import { joinBody, parseAddress } from '../../../src/cluster/transport/tcp/hello.ts';
import { trusted } from './certificates.ts';
import {
  addressOf,
  eventLoopClock,
  freeAddresses,
  listenLocally,
  openTestNode,
  RawClient,
  sleep,
  type TestNode,
  type TestNodeOptions,
  until,
} from './tcp-helpers.ts';

async function open(
  t: TestContext,
  id: string,
  addresses: { readonly [node: string]: string },
  options: TestNodeOptions = {},
): Promise<TestNode> {
  const node = await openTestNode(id, addresses, options);
  t.after(() => node.links.close());
  return node;
}

/** A connection through the proxy. */
interface Pipe {
  readonly client: Socket;
  readonly upstream: Socket;
}

/** Node a reaches node b through a proxy. Its first connection is the main lane, and its second the bulk lane. */
async function throughProxy(t: TestContext, options: TestNodeOptions = {}) {
  const addresses = await freeAddresses('a', 'b');
  const pipes: Pipe[] = [];
  const proxy = createServer((client) => {
    const upstream = connect(parseAddress(addresses['b'] ?? ''));
    pipes.push({ client, upstream });
    for (const [from, to] of [
      [client, upstream],
      [upstream, client],
    ] as const) {
      from.pipe(to);
      from.on('error', () => {}).on('close', () => to.destroy());
    }
  });
  t.after(() => {
    proxy.close();
    for (const { client } of pipes) client.destroy();
  });
  const b = await open(t, 'b', addresses, options);
  const a = await open(t, 'a', { ...addresses, b: addressOf(await listenLocally(proxy)) }, options);
  const sendBulk = (text: string): void => a.links.send('b', Buffer.from(text), 'bulk');
  await until('a is connected', () => a.events.includes('connected b'));
  sendBulk('first');
  await until(
    'both connections work',
    () => b.received.length === 1 && b.events.includes('connected a'),
  );
  b.received.length = 0;
  return { a, b, pipes, bulk: pipes.at(-1) as Pipe, sendBulk };
}

for (const [name, options] of [
  ['without TLS', {}],
  ['with TLS', { tls: { ...trusted, ca: trusted.cert } }],
] as const) {
  test(`a small message overtakes a large one that is stuck on the bulk connection, ${name}`, async (t) => {
    const { a, b, bulk, sendBulk } = await throughProxy(t, options);
    bulk.client.unpipe();
    const long = 'x'.repeat(8_000_000);
    sendBulk(long);
    sendBulk('behind');
    a.send('b', 'urgent');
    await until('the small message has arrived', () => b.received.length > 0);
    assert.deepEqual(b.received, ['a: urgent']);
    assert.ok((a.links.measures?.('b')?.waitingBytes ?? 0) > long.length);
    bulk.client.pipe(bulk.upstream);
    await until('all messages have arrived', () => b.received.length === 3);
    assert.deepEqual(b.received.slice(1), [`a: ${long}`, 'a: behind']);
    await until('a measures no backlog', () => (a.links.measures?.('b')?.waitingBytes ?? 0) < 100);
  });
}

test('while a large message arrives slowly, both peers count as alive and the link stays open without pings', async (t) => {
  const { a, b, pipes, bulk, sendBulk } = await throughProxy(t);
  for (const { client } of pipes) client.unpipe();
  sendBulk('x'.repeat(100_000));
  for (let piece = 0; piece < 50; piece++) {
    await until('the proxy has buffered data', () => bulk.client.readableLength >= 1000);
    bulk.upstream.write(bulk.client.read(1000));
    await sleep(100);
  }
  assert.ok(a.events.includes('alive b') && b.events.includes('alive a'));
  assert.deepEqual(
    a.events.filter((line) => line.startsWith('disconnected')),
    [],
  );
  for (const { links } of [a, b]) {
    const [peer = ''] = links.peers;
    assert.ok((links.measures?.(peer)?.responseTimeoutMs ?? 0) >= 1000);
  }
});

for (const fault of ['ends', 'is silent'] as const) {
  test(`if the bulk connection ${fault}, both peer connections reopen and message loss is reported`, async (t) => {
    const { a, b, pipes, bulk, sendBulk } = await throughProxy(t);
    a.events.length = 0;
    const before = pipes.length;
    if (fault === 'ends') bulk.client.destroy();
    else bulk.client.unpipe();
    await until('the loss is reported', () => a.events.includes('perhaps lost to b'));
    sendBulk('again');
    await until('the message has arrived', () => b.received.includes('a: again'));
    assert.equal(pipes.length, before + 2);
  });
}

test('a bulk connection needs an unused token from an open main connection, and is closed with the main connection', async (t) => {
  const addresses = await freeAddresses('a', 'b');
  const a = await open(t, 'a', addresses);
  const main = new RawClient(addresses['a'] ?? '');
  const join = (body: Uint8Array, text: string): RawClient => {
    const lane = new RawClient(addresses['a'] ?? '');
    lane.socket.write(Buffer.concat([frame('join', body), frame('message', Buffer.from(text))]));
    t.after(() => lane.socket.destroy());
    return lane;
  };
  const refusalOf = async (lane: RawClient): Promise<string | null> => {
    await until('the bulk connection is refused', () => lane.refusal !== null);
    return lane.refusal;
  };
  main.hello();
  await until('the main connection is accepted', () => main.frames.length > 0);
  const token = Buffer.from(main.frames[0]?.body ?? []).toString();
  const bulk = join(joinBody({ from: 'b', token }), 'right');
  await until('the message has arrived', () => a.received.length > 0);
  const noMainConnection = 'the bulk connection of b matches no open main connection';
  assert.equal(await refusalOf(join(joinBody({ from: 'b', token }), 'twice')), noMainConnection);
  assert.equal(
    await refusalOf(join(joinBody({ from: 'b', token: 'guess' }), 'wrong')),
    noMainConnection,
  );
  assert.equal(
    await refusalOf(join(Buffer.from('null'), 'empty')),
    'the join frame lacks a node name or a token',
  );
  main.socket.destroy();
  await until('the bulk connection is closed', () => bulk.isClosed);
  assert.deepEqual(a.received, ['b: right']);
});

test('a peer whose welcome has no token is rejected as too old, and is sent no message', async (t) => {
  const kinds = new Set<Frame['kind']>();
  const old = createServer((socket) => {
    const reader = new FrameReader(2 ** 20);
    socket.on('error', () => {});
    socket.once('data', () => socket.write(frame('welcome')));
    socket.on('data', (chunk: Buffer) => reader.push(chunk, ({ kind }) => kinds.add(kind)));
  });
  t.after(() => old.close());
  const addresses = { ...(await freeAddresses('a')), b: addressOf(await listenLocally(old)) };
  const a = await open(t, 'a', addresses);
  const reason = /the peer speaks version 0\.7\.0 or older.*upgrade all nodes to 0\.8\.0 first/;
  await until('a rejects b', () => a.events.some((event) => reason.test(event)));
  a.send('b', 'short');
  await sleep(3000);
  assert.deepEqual([...kinds], ['hello']);
});

/**
 * Sends a large message from a to b through a proxy, and checks that the link closes and stays closed. While the hole
 * is open, a connection stops at its first large chunk, and is reset after `resetMs`.
 */
async function throughBlackHole(t: TestContext, options: TestNodeOptions = {}, resetMs = 60_000) {
  const addresses = await freeAddresses('a', 'b');
  const hole = { isOpen: true };
  const proxy = createServer((client) => {
    const upstream = connect(parseAddress(addresses['b'] ?? ''));
    let isBlocked = false;
    client.on('data', (chunk: Buffer) => {
      if (!isBlocked && hole.isOpen && chunk.length > 1400) {
        isBlocked = true;
        eventLoopClock.after(resetMs, () => client.destroy());
      }
      if (!isBlocked) upstream.write(chunk);
    });
    upstream.pipe(client);
    client.on('error', () => {}).on('close', () => upstream.destroy());
    upstream.on('error', () => {}).on('close', () => client.destroy());
  });
  t.after(() => proxy.close());
  const b = await open(t, 'b', addresses);
  const a = await open(t, 'a', { ...addresses, b: addressOf(await listenLocally(proxy)) }, options);
  await until('a is connected', () => a.events.includes('connected b'));
  a.events.length = 0;
  a.links.send('b', Buffer.alloc(3000), 'bulk');
  await until('the link is closed', () => a.events.some((it) => it.startsWith('disconnected')));
  await sleep(10_000);
  assert.ok(!a.events.includes('connected b'));
  assert.match(a.events.join(), /large packets get no answer: check the MTU/);
  return { a, b, hole };
}

test('a link that drops large packets stays closed until they pass again', async (t) => {
  const { a, b, hole } = await throughBlackHole(t);
  hole.isOpen = false;
  await until('a is connected', () => a.events.includes('connected b'));
  a.links.send('b', Buffer.alloc(3000, 'x'), 'bulk');
  await until('the message has arrived', () => b.received.includes(`a: ${'x'.repeat(3000)}`));
});

test('a link that drops large packets stays closed if TCP gives up before the keepalive does', async (t) => {
  await throughBlackHole(t, {}, 7000);
});

test('a link that drops large packets opens for small ones if the node needs it', async (t) => {
  let isNeeded = false;
  const { a, b } = await throughBlackHole(t, { needsLink: () => isNeeded });
  isNeeded = true;
  await until('a is connected', () => a.events.includes('connected b'));
  a.send('b', 'small');
  await until('the message has arrived', () => b.received.includes('a: small'));
});
