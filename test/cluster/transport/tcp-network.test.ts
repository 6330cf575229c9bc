/** Tests which nodes TcpNetwork admits, which messages it may drop, and that it never duplicates any. */

import assert from 'node:assert/strict';
import { createServer, type Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import type { PeerCertificate } from 'node:tls';
import { frame, frameHeader } from '../../../src/cluster/transport/tcp/frames.ts';
import { helloBody, parseAddress } from '../../../src/cluster/transport/tcp/hello.ts';
import { maxUnidentifiedConnections } from '../../../src/cluster/transport/tcp/options.ts';
import { TcpNetwork } from '../../../src/cluster/transport/tcp-network.ts';
import { trusted, untrusted } from './certificates.ts';
import {
  addressOf,
  freeAddresses,
  listenLocally,
  openTestNode,
  RawClient,
  sleep,
  stoppedClock,
  type TestNode,
  type TestNodeOptions,
  until,
} from './tcp-helpers.ts';

type Addresses = { readonly [node: string]: string };

async function open(
  t: TestContext,
  id: string,
  addresses: Addresses,
  options: TestNodeOptions = {},
): Promise<TestNode> {
  const node = await openTestNode(id, addresses, options);
  t.after(() => node.links.close());
  return node;
}

async function pair(t: TestContext): Promise<{ a: TestNode; b: TestNode; addresses: Addresses }> {
  const addresses = await freeAddresses('a', 'b');
  const [a, b] = await Promise.all([open(t, 'a', addresses), open(t, 'b', addresses)]);
  await until('both are connected', () =>
    [a, b].every(({ events }) => events.some((line) => line.startsWith('connected'))),
  );
  return { a, b, addresses };
}

test('messages delivered by TcpNetwork stay valid after the receive callback returns', async (t) => {
  const addresses = await freeAddresses('a', 'b');
  const retained: Uint8Array[] = [];
  await open(t, 'b', addresses, { receive: (_, message) => retained.push(message) });
  const a = await open(t, 'a', addresses);
  await until('a is connected', () => a.events.includes('connected b'));
  const texts = ['one', 'two', 'three'];
  for (const [at, text] of texts.entries()) {
    a.send('b', text);
    await until(`message "${text}" has arrived`, () => retained.length > at);
  }
  assert.deepEqual(
    retained.map((bytes) => Buffer.from(bytes).toString()),
    texts,
  );
});

test('TcpNetwork delivers messages of any size intact and in order, in both directions', async (t) => {
  const { a, b } = await pair(t);
  const texts = ['', 'x', 'y'.repeat(3_000_000), '\u{1F600}'];
  for (const text of texts) a.send('b', text);
  b.send('a', 'answer');
  await until(
    'all messages have arrived',
    () => b.received.length === 4 && a.received.length === 1,
  );
  assert.deepEqual(
    b.received,
    texts.map((text) => `a: ${text}`),
  );
  assert.deepEqual(a.received, ['b: answer']);
});

test('TcpNetwork reconnects to a restarted peer, and does not deliver the messages sent while that peer was down', async (t) => {
  const { a, b, addresses } = await pair(t);
  a.send('b', 'first');
  await until('the first message has arrived', () => b.received.length === 1);
  await b.links.close();
  await until('a notices the disconnect', () =>
    a.events.some((line) => line.startsWith('disconnected b')),
  );
  for (let count = 0; count < 10; count++) a.send('b', `into the void ${count}`);
  a.events.length = 0;
  const again = await open(t, 'b', addresses);
  await until('a has reconnected', () => a.events.includes('perhaps lost to b'));
  a.send('b', 'second');
  await until('the second message has arrived', () => again.received.length > 0);
  assert.deepEqual(again.received, ['a: second']);
});

test('moveNode keeps the open connection, and the next dial uses the new address', async (t) => {
  const { a, b, addresses } = await pair(t);
  const { next = '' } = await freeAddresses('next');
  a.network.moveNode('b', next);
  a.send('b', 'still');
  await until('the message has arrived', () => b.received.length === 1);
  await b.links.close();
  a.events.length = 0;
  await open(t, 'b', { ...addresses, b: next });
  await until('a is connected', () => a.events.includes('connected b'));
});

test('an inbound connection from a peer triggers an immediate dial, skipping the backoff', async (t) => {
  const addresses = await freeAddresses('a', 'b');
  const a = await open(t, 'a', addresses, { clock: stoppedClock });
  await until('the first dial has failed', () =>
    a.events.some((line) => line.startsWith('disconnected b')),
  );
  await open(t, 'b', addresses);
  await until('a is connected', () => a.events.includes('connected b'));
});

test('TcpNetwork never duplicates or reorders messages, however often the connection breaks', async (t) => {
  const { a, b, addresses } = await pair(t);
  // Another client repeatedly connects as a, which closes the connection of the real a.
  let sent = 0;
  for (let round = 0; round < 5; round++) {
    for (let count = 0; count < 100; count++) a.send('b', `${sent++}`);
    const impostor = new RawClient(addresses['b'] ?? '');
    impostor.hello({ from: 'a', to: 'b', life: `thief ${round}` });
    await until('the impostor is accepted', () => impostor.frames.length > 0);
    impostor.socket.destroy();
    await until('b has received a message', () => b.received.length > 0);
  }
  const numbers = b.received.map((line) => Number(line.slice(3)));
  assert.equal(new Set(numbers).size, numbers.length);
  assert.deepEqual(
    numbers,
    [...numbers].sort((x, y) => x - y),
  );
});

test('a process whose node name was taken by another process is rejected with the reason', async (t) => {
  const { a, b, addresses } = await pair(t);
  const other = new RawClient(addresses['b'] ?? '');
  t.after(() => other.socket.destroy());
  other.hello({ from: 'a', to: 'b', life: 'another process' });
  await until('the first process is rejected', () =>
    a.events.some((line) => /refused by b: another process goes by the name a/.test(line)),
  );
  assert.ok(b.events.some((line) => /turned away .*another process goes by the name a/.test(line)));
});

const invalidHellos: readonly [
  rule: string,
  hello: { [field: string]: unknown },
  reason: RegExp,
][] = [
  [
    'the name of another cluster',
    { cluster: 'other' },
    /this is the cluster "test", and not "other"/,
  ],
  ['the wrong recipient', { to: 'c' }, /this is node a, and not c/],
  ['an unknown sender', { from: 'z' }, /z is no peer of a/],
  ['the recipient as its sender', { from: 'a' }, /a is no peer of a/],
  [
    'a protocol version that is too old',
    { version: 1 },
    /the caller speaks version 1, and this node 3: upgrade all nodes to 0\.8\.0 first/,
  ],
  [
    'a protocol version that is too new',
    { version: 9, oldestVersion: 8 },
    /the caller speaks version 9/,
  ],
  ['another protocol', { protocol: 'http' }, /does not speak this protocol/],
  ['an invalid sender name', { from: 7 }, /lacks a required string field/],
  ['no isDurable field', { isDurable: undefined }, /"isDurable" must be a boolean/],
];

for (const [rule, hello, reason] of invalidHellos) {
  test(`TcpNetwork rejects a hello frame with ${rule}, and sends the reason`, async (t) => {
    const addresses = await freeAddresses('a', 'b');
    const a = await open(t, 'a', addresses);
    const client = new RawClient(addresses['a'] ?? '');
    client.hello(hello);
    await until('the connection is closed', () => client.isClosed);
    assert.match(client.refusal ?? '', reason);
    const where = /\(a caller from 127\.0\.0\.1 port [0-9]+\)$/;
    const events = a.events.filter((line) => line.startsWith('turned away'));
    assert.ok(events.some((line) => reason.test(line) && where.test(line)));
    assert.doesNotMatch(client.refusal ?? '', where);
  });
}

test('TcpNetwork delivers no messages between nodes of different clusters', async (t) => {
  const addresses = await freeAddresses('a', 'b');
  const a = await open(t, 'a', addresses);
  const b = await open(t, 'b', addresses, { cluster: 'other' });
  await until('both nodes are rejected', () =>
    [a, b].every(({ events }) => events.some((line) => line.startsWith('refused by'))),
  );
  a.send('b', 'hello');
  b.send('a', 'hello');
  assert.deepEqual([a.received, b.received], [[], []]);
});

const malformed: readonly [rule: string, bytes: Uint8Array, reason: RegExp][] = [
  ['garbage', Buffer.from('GET / HTTP/1.1\r\n\r\n'), /invalid frame header/],
  ['a frame that is too long', frameHeader('message', 2 ** 31), /exceeds the limit/],
  ['a welcome frame', frame('welcome'), /unexpected welcome frame on an inbound/],
  [
    'a second hello frame',
    frame('hello', Buffer.from('{}')),
    /unexpected hello frame on an inbound/,
  ],
];

for (const [rule, bytes, reason] of malformed) {
  test(`a peer that sends ${rule} is disconnected, without affecting other peers`, async (t) => {
    const addresses = await freeAddresses('a', 'b', 'c');
    const a = await open(t, 'a', addresses);
    const c = await open(t, 'c', addresses);
    const client = new RawClient(addresses['a'] ?? '');
    client.hello();
    await until('the hello is accepted', () => client.frames.length > 0);
    client.socket.write(bytes);
    await until('the connection is closed', () => client.isClosed);
    assert.match(client.refusal ?? '', reason);
    assert.ok(a.events.some((line) => line.startsWith('turned away b') && reason.test(line)));
    await until('c is connected', () => c.events.includes('connected a'));
    c.send('a', 'still here');
    await until('the message from c has arrived', () => a.received.includes('c: still here'));
  });
}

test('the admit option accepts or rejects peers based on their metadata', async (t) => {
  const addresses = await freeAddresses('a', 'b');
  const seenMetadata: (string | null)[] = [];
  const admit = (peer: string, about: string | null): void => {
    seenMetadata.push(about);
    if (seenMetadata.length < 2) throw new Error(`${peer} is too old`);
  };
  const a = await open(t, 'a', addresses, { admit });
  const b = await open(t, 'b', addresses, { about: 'version 1' });
  await until('b is admitted', () => b.events.includes('connected a'));
  assert.ok(b.events.includes('refused by a: b is too old'));
  assert.deepEqual(seenMetadata, ['version 1', 'version 1']);
  await until('a is connected', () => a.events.includes('connected b'));
});

test('a member discovery request that cannot be answered is rejected with the cause', async (t) => {
  const addresses = await freeAddresses('a');
  const introduction = async (): Promise<string> => {
    throw new Error('a does not know yet');
  };
  await open(t, 'a', addresses, { introduction });
  const client = new RawClient(addresses['a'] ?? '');
  const names = { cluster: 'test', from: '', to: '', incarnation: '', isDurable: true };
  client.socket.write(frame('question', helloBody(names)));
  await until('the connection is closed', () => client.isClosed);
  assert.equal(client.refusal, 'a does not know yet');
});

test('TcpNetwork rejects messages before the hello frame, and oversized hello frames', async (t) => {
  const addresses = await freeAddresses('a', 'b');
  const a = await open(t, 'a', addresses);
  const [early, long] = [new RawClient(addresses['a'] ?? ''), new RawClient(addresses['a'] ?? '')];
  early.socket.write(frame('message', Buffer.from('x')));
  long.hello({ life: 'x'.repeat(70_000) });
  await until('both connections are closed', () => early.isClosed && long.isClosed);
  assert.match(early.refusal ?? '', /unexpected message frame before hello/);
  assert.match(long.refusal ?? '', /exceeds the limit of 65536/);
  assert.deepEqual(a.received, []);
});

test('connections that send no hello frame are limited and time out, so peers can still connect', async (t) => {
  const addresses = await freeAddresses('a', 'b');
  const a = await open(t, 'a', addresses);
  const silent = Array.from(
    { length: maxUnidentifiedConnections + 1 },
    () => new RawClient(addresses['a'] ?? ''),
  );
  await until('the connection limit is reported', () =>
    a.events.some((line) => /too many unidentified connections \(64\)/.test(line)),
  );
  await until('all silent connections are closed', () => silent.every(({ isClosed }) => isClosed));
  const b = await open(t, 'b', addresses);
  await until('b is connected', () => b.events.includes('connected a'));
});

test('connections beyond maxConnections are closed, and a limit below 2 is rejected', async (t) => {
  const addresses = await freeAddresses('a', 'b');
  await open(t, 'a', addresses, { maxConnections: 2, clock: stoppedClock });
  const silent = Array.from({ length: 3 }, () => new RawClient(addresses['a'] ?? ''));
  await until(
    'the excess connection is closed',
    () => silent.filter(({ isClosed }) => isClosed).length === 1,
  );
  for (const maxConnections of [1, Number.NaN])
    assert.throws(() => new TcpNetwork({ addresses, maxConnections }), /maxConnections/);
});

/** A server that accepts connections and then does nothing, possibly not even read. */
async function unresponsiveNode(
  t: TestContext,
  port = 0,
): Promise<{ address: string; sockets: Socket[] }> {
  const sockets: Socket[] = [];
  const server = createServer((socket) => {
    sockets.push(socket);
    socket.on('error', () => {});
    socket.once('data', (first: Buffer) => {
      socket.pause();
      // A bulk connection begins with a join frame, which gets no reply.
      if (first.includes('"protocol"')) socket.write(frame('welcome', Buffer.from('token')));
    });
  });
  await listenLocally(server, port);
  t.after(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return { address: addressOf(server), sockets };
}

test('messages to a slow peer are dropped instead of being buffered without limit', async (t) => {
  const unresponsive = await unresponsiveNode(t);
  const addresses = { ...(await freeAddresses('a')), b: unresponsive.address };
  const limits = { maxMessageBytes: 100_000, maxWaitingBytes: 1_000_000 };
  const a = await open(t, 'a', addresses, limits);
  await until('a is connected', () => a.events.includes('connected b'));
  for (let count = 0; count < 500; count++) a.send('b', 'x'.repeat(100_000));
  const lost = a.events.filter((line) => line === 'lost to b: waiting').length;
  assert.ok(lost > 300, `${lost} of 500 were lost`);
});

test('a single message larger than maxWaitingBytes is still delivered', async (t) => {
  const addresses = await freeAddresses('a', 'b');
  const a = await open(t, 'a', addresses, { maxWaitingBytes: 1000 });
  const b = await open(t, 'b', addresses);
  await until('a is connected', () => a.events.includes('connected b'));
  for (const length of [100, 5000, 100]) a.send('b', 'x'.repeat(length));
  await until('two messages have arrived', () => b.received.length === 2);
  assert.ok(a.events.includes('lost to b: waiting'));
});

test('a message larger than maxMessageBytes is dropped by the sender', async (t) => {
  const addresses = await freeAddresses('a', 'b');
  const a = await open(t, 'a', addresses, { maxMessageBytes: 100 });
  const b = await open(t, 'b', addresses, { maxMessageBytes: 100 });
  await until('a is connected', () => a.events.includes('connected b'));
  a.send('b', 'x'.repeat(101));
  a.send('b', 'x'.repeat(100));
  await until('the smaller message has arrived', () => b.received.length === 1);
  assert.ok(a.events.includes('lost to b: tooLong'));
});

test('a connection to an unresponsive peer is closed and redialed', async (t) => {
  const unresponsive = await unresponsiveNode(t);
  const addresses = { ...(await freeAddresses('a')), b: unresponsive.address };
  const a = await open(t, 'a', addresses);
  await until('a is connected', () => a.events.includes('connected b'));
  await until('the connection times out', () =>
    a.events.some((line) => /disconnected b: no answer for [0-9]+ ms/.test(line)),
  );
  await until('a redials', () => unresponsive.sockets.length > 2);
});

test('an idle peer connection stays open', async (t) => {
  const { a, b } = await pair(t);
  a.events.length = 0;
  b.events.length = 0;
  // Wait for several times the silence timeout.
  await sleep(10_000);
  assert.deepEqual([a.events, b.events], [[], []]);
});

test('a peer added with addNode is dialed, and its connections are accepted', async (t) => {
  const all = await freeAddresses('a', 'b', 'c');
  const { a: addressA = '', b: addressB = '', c: addressC = '' } = all;
  const a = await open(t, 'a', { a: addressA, b: addressB });
  const c = await open(t, 'c', all);
  await until('c is rejected as unknown', () =>
    c.events.some((line) => /c is no peer of a/.test(line)),
  );
  a.network.addNode('c', addressC);
  a.network.addNode('c', addressC);
  assert.deepEqual(
    a.events.filter((line) => line.startsWith('added')),
    ['added c'],
  );
  await until('both are connected', () =>
    [a.events.includes('connected c'), c.events.includes('connected a')].every(Boolean),
  );
  assert.throws(() => a.network.addNode('c', addressB), /c already has the address .*; to move it/);
});

test('TcpNetwork reports an address that is in use, missing or malformed', async (t) => {
  const { addresses } = await pair(t);
  await assert.rejects(
    openTestNode('a', addresses),
    /cannot listen at 127\.0\.0\.1:[0-9]+: .*EADDRINUSE/,
  );
  await assert.rejects(openTestNode('z', addresses), /addresses has no entry for this node, z/);
  for (const address of ['localhost', ':80', 'a:b', 'x:70000', '1::2:80', '[host]:80', 'a b:80']) {
    assert.throws(
      () => new TcpNetwork({ addresses: { a: address } }),
      /an address must be host:port, .*but addresses\.a is/,
    );
  }
  assert.deepEqual(parseAddress('[::1]:80'), { host: '::1', port: 80, isPlain: false });
  assert.deepEqual(parseAddress('node-1.example:7000'), {
    host: 'node-1.example',
    port: 7000,
    isPlain: false,
  });
});

test('closing TcpNetwork leaves no open handles, even while peers are down', async () => {
  const addresses = await freeAddresses('a', 'b', 'c');
  const [a, b] = await Promise.all([openTestNode('a', addresses), openTestNode('b', addresses)]);
  await until(
    'both are connected',
    () => a.events.includes('connected b') && b.events.includes('connected a'),
  );
  await Promise.all([a.links.close(), b.links.close()]);
  const after = a.events.length;
  a.send('b', 'nobody hears this');
  await sleep(10_000);
  assert.equal(a.events.length, after, 'a closed network reports no further events');
});

test('with TLS, only peers with a certificate from the configured CA are accepted', async (t) => {
  const addresses = await freeAddresses('a', 'b', 'c', 'd');
  const tls = { ...trusted, ca: trusted.cert };
  const a = await open(t, 'a', addresses, { tls });
  const b = await open(t, 'b', addresses, { tls });
  const c = await open(t, 'c', addresses, { tls: { ...untrusted, ca: trusted.cert } });
  const d = await open(t, 'd', addresses);
  await until('a and b are connected', () =>
    [a.events.includes('connected b'), b.events.includes('connected a')].every(Boolean),
  );
  a.send('b', 'in private');
  await until('the message has arrived', () => b.received.length === 1);
  await until('c and d fail to connect', () =>
    [c, d].every(({ events }) => events.some((line) => line.startsWith('disconnected a'))),
  );
  assert.ok([c, d].every(({ events }) => !events.includes('connected a')));
  assert.ok(!a.events.some((line) => /connected [cd]$/.test(line)));
});

test('checkCaller receives the client certificate, and its rejection reason is sent to the client', async (t) => {
  const addresses = await freeAddresses('a', 'b');
  const tls = { ...trusted, ca: trusted.cert };
  const checkCaller = async ({ subject }: PeerCertificate) => `is for ${subject.CN}`;
  await open(t, 'a', addresses, { tls: { ...tls, checkCaller } });
  const b = await open(t, 'b', addresses, { tls });
  const refusal = 'refused by a: the certificate of the caller is for raftwright tests';
  await until('b is refused', () => b.events.includes(refusal));
});

test('TcpNetwork refuses TLS options that would trust every public CA, and an unset tls', () => {
  const create = (tls: unknown): TcpNetwork =>
    new TcpNetwork({ addresses: { a: '127.0.0.1:1' }, tls: tls as never });
  const { key, cert } = trusted;
  const checkCaller = async (): Promise<null> => null;
  for (const more of [{}, { ca: undefined }, { ca: '' }, { checkCaller }, { requestCert: false }])
    assert.throws(() => create({ key, cert, ...more }), /requires ca/);
  assert.throws(() => create({ key, cert, ca: cert, asCaller: { ca: undefined } }), /asCaller.ca/);
  assert.throws(() => create({ key, cert, ca: cert }).renewTls({ key, cert }), /requires ca/);
  assert.throws(() => create(undefined), /the option tls is undefined/);
  create({ key, cert, rejectUnauthorized: false });
  create({ key, cert, checkCaller, checkServerIdentity: () => undefined });
  create({ key, cert, verifier: { ofCaller: checkCaller, ofCalled: () => null } });
});
