/** The gateway's wire behaviour: chunks, WebSockets and persistent connections. The methods are mocks. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:http2';
import { type TestContext, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { keyValue, rangeResponse } from '../../../../src/store/api/kv.ts';
import { event, watchResponse } from '../../../../src/store/api/watch.ts';
import type { Method, StreamCall } from '../../../../src/store/rpc/grpc/server.ts';
import type { MemoryAccount } from '../../../../src/store/rpc/memory-shares.ts';
import { parseMemberFlags } from '../../../../src/store/server/config/flags.ts';
import { type HttpOptions, serveHttp } from '../../../../src/store/server/http/http-routes.ts';
import { listen } from '../../../../src/store/server/net/listener.ts';
import { FrameReader } from '../../../../src/store/server/net/websocket-frames.ts';
import { clientsOf } from '../net/fake-clients.ts';
import { frame, handshake, RawHttpClient, type Request } from './raw-http-client.ts';

const pair = (length: number) => keyValue.create({ key: 'k', value: 'v'.repeat(length) });

/** A response with this many events of 10 kB, and a string with multi-byte characters. */
const eventsOf = (count: number): Buffer =>
  watchResponse.encode({
    cancelReason: 'é😀',
    events: Array(count).fill(event.create({ kv: pair(10_000) })),
  });

async function start(t: TestContext, flags: readonly string[] = [], budgetBytes = 2 ** 32) {
  const watches: StreamCall[] = [];
  const accounts: MemoryAccount[] = [];
  const seen = { puts: 0, problems: new Set<string>() };
  const watch: Method = {
    kind: 'stream',
    handle(call) {
      watches.push(call);
      return { onMessage: () => call.send(watchResponse.encode({ created: true })), onEnd() {} };
    },
  };
  const put: Method = {
    kind: 'unary',
    handle(_, call) {
      seen.puts++;
      call.reply();
    },
  };
  const range: Method = {
    kind: 'unary',
    handle(_, call) {
      if (call.metadata('late')) call.fail({ code: 4, message: 'late' });
      const reply = call.beginReply(0);
      for (const length of [1, 2]) reply.add(rangeResponse.encode({ kvs: [pair(length)] }));
      reply.end();
    },
  };
  const methods = new Map<string, Method>([
    ['/etcdserverpb.Watch/Watch', watch],
    ['/etcdserverpb.KV/Put', put],
    ['/etcdserverpb.KV/Range', range],
  ]);
  const common = { methods, maxMessageBytes: 100_000 };
  const problems = { note: (key: string) => void seen.problems.add(key) };
  const http = { ...common, problems, flags: parseMemberFlags(flags, {}).http };
  const listener = await listen({
    ...common,
    host: '127.0.0.1',
    port: 0,
    ready: Promise.resolve(),
    clients: clientsOf({ budgetBytes }),
    onRequest(exchange, openStreams, account) {
      accounts.push(account);
      void serveHttp({ ...http, openStreams, account } as unknown as HttpOptions, exchange);
    },
  });
  const { port } = listener;
  t.after(() => listener.close(0));
  const lastWatch = (): StreamCall => watches.at(-1) ?? assert.fail('no Watch call was started');
  return { port, listener, seen, accounts, lastWatch };
}

async function until(condition: () => boolean): Promise<void> {
  while (!condition()) await setImmediate();
}

const watchRequest: Request = { target: '/v3/watch', body: '{}' };
const putRequest: Request = { target: '/v3/kv/put', body: '{}' };
const counts = [0, 7, 1, 1, 300, 0];
const countOf = (text: string): number => JSON.parse(text).result.events?.length ?? 0;

test('the gateway sends each message as one HTTP chunk, even if its JSON exceeds the memory budget', async (t) => {
  for (const budgetBytes of [2 ** 32, 2 ** 24]) {
    const { port, lastWatch, accounts } = await start(t, [], budgetBytes);
    const client = new RawHttpClient(port);
    await client.request(watchRequest);
    assert.equal(await client.chunk(), '{"result":{"created":true}}\n');
    for (const count of counts) lastWatch().send(eventsOf(count));
    lastWatch().end();
    for (const count of counts) assert.equal(countOf(await client.chunk()), count);
    assert.equal(await client.chunk(), '');
    await client.request(watchRequest);
    lastWatch().send(eventsOf(2000));
    client.socket.destroy();
    await until(() => accounts.every(({ answers }) => answers.pool.heldBytes === 0));
  }
});

test('a gateway connection stays open after any kind of request', async (t) => {
  const { port, seen } = await start(t);
  const client = new RawHttpClient(port);
  const h2c = { ...putRequest, headers: { Connection: 'Upgrade', Upgrade: 'h2c' } };
  const requests: (readonly [Request, number])[] = [
    ...Array(12).fill([h2c, 200]),
    [{ ...putRequest, body: `wrong${' '.repeat(1_000_000)}` }, 400],
    [{ ...putRequest, body: `{"key":"${'a'.repeat(1_000_000)}"}` }, 429],
    [{ ...putRequest, version: '1.0', headers: { Connection: 'keep-alive' } }, 200],
    [{ target: '/', verb: 'OPTIONS' }, 200],
    // This handler ignores that its call has timed out.
    [{ target: '/v3/kv/range', body: '', headers: { 'Grpc-Metadata-Late': 'true' } }, 504],
    [{ ...putRequest, body: '{}{}' }, 200],
  ];
  t.mock.method(process, 'emitWarning', assert.fail);
  for (const [request, status] of requests) {
    const head = await client.request(request);
    await client.text(head);
    assert.deepEqual([head.status, head.headers['keep-alive']], [status, undefined]);
  }
  assert.equal(seen.puts, 14);
});

test('an HTTP request that offers an unsupported upgrade gets a normal response, even if it is split or pipelined', async (t) => {
  const { port, seen, accounts } = await start(t);
  const client = new RawHttpClient(port);
  const statusOfNext = async (): Promise<number> => {
    const head = await client.head();
    await client.text(head);
    return head.status;
  };
  const h2c = { Connection: 'Upgrade, HTTP2-Settings', Upgrade: 'h2c', 'HTTP2-Settings': '' };
  for (const [verb, headers, body, status] of [
    // The request as Java's client sends it.
    ['POST', { ...h2c, 'Content-Length': '2' }, '{}', 200],
    ['POST', { ...h2c, 'Transfer-Encoding': 'chunked' }, '2\r\n{}\r\n0\r\n\r\n', 200],
    ['POST', { Connection: 'Upgrade', Upgrade: 'TLS/1.2', 'Content-Length': '2' }, '{}', 200],
    ['GET', { ...handshake, 'Content-Length': '2' }, '{}', 501],
  ] as const) {
    const requests = accounts.length;
    client.send({ target: putRequest.target, verb, headers });
    await until(() => accounts.length > requests);
    client.socket.write(body);
    assert.equal(await statusOfNext(), status);
  }
  client.socket.cork();
  client.send({ target: '/', headers: h2c });
  client.send(putRequest);
  client.socket.uncork();
  assert.deepEqual([await statusOfNext(), await statusOfNext(), seen.puts], [200, 200, 4]);
});

test('over a WebSocket, each message is one frame, and pings are answered between them', async (t) => {
  const { port, lastWatch, listener } = await start(t);
  const client = new RawHttpClient(port);
  const { status, headers } = await client.request({
    target: '/v3beta/watch',
    headers: { ...handshake, 'Sec-WebSocket-Protocol': 'Bearer, secret' },
  });
  assert.deepEqual(
    [status, headers['sec-websocket-accept'], headers['sec-websocket-protocol']],
    [101, 's3pPLMBiTxaQ9kYGzzhZRbK+xOo=', 'Bearer'],
  );
  assert.equal(lastWatch().metadata('authorization'), 'secret');
  client.socket.write(frame(1, '{}'));
  assert.deepEqual(await client.frame(), { first: 0x81, text: '{"result":{"created":true}}' });
  for (const count of counts) lastWatch().send(eventsOf(count));
  client.socket.write(frame(9, 'ping'));
  const frames = [];
  for (const _ of [...counts, 'pong']) frames.push(await client.frame());
  assert.deepEqual(
    frames.filter(({ first }) => first !== 0x81),
    [{ first: 0x8a, text: 'ping' }],
  );
  assert.deepEqual(
    frames.flatMap(({ first, text }) => (first === 0x81 ? countOf(text) : [])),
    counts,
  );
  const closing = listener.close(2 ** 31 - 1);
  assert.match((await client.frame()).text, /^\{"error":\{"code":14,/);
  assert.deepEqual(await client.frame(), { first: 0x88, text: '\x03\xe8' });
  client.socket.destroy();
  await closing;
});

test('closing a WebSocket frees its call, and is not treated as an empty request', async (t) => {
  const { port, lastWatch, seen, accounts } = await start(t);
  for (const [last, code] of [
    [frame(8, ''), '\x03\xe8'],
    [Buffer.of(0x81, 0), '\x03\xea'],
    [null, null],
  ] as const) {
    for (const target of ['/v3/watch', '/v3/kv/put']) {
      const client = new RawHttpClient(port);
      await client.request({ target, headers: handshake });
      if (last === null) client.socket.resetAndDestroy();
      else {
        client.socket.write(last);
        assert.deepEqual(await client.frame(), { first: 0x88, text: code });
      }
      await until(() => lastWatch().isOver && accounts.at(-1)?.calls.heldBytes === 0);
    }
  }
  assert.equal(seen.puts, 0);
});

test('a response of unknown length is sent as one fragmented WebSocket message', async (t) => {
  const client = new RawHttpClient((await start(t)).port);
  await client.request({ target: '/v3/kv/range', headers: handshake });
  client.socket.write(frame(2, '{}'));
  const frames = [await client.frame()];
  while ((frames.at(-1)?.first ?? 0) < 0x80) frames.push(await client.frame());
  assert.deepEqual([...new Set(frames.map(({ first }) => first))], [1, 0, 0x80]);
  assert.equal(JSON.parse(frames.map(({ text }) => text).join('')).kvs.length, 2);
});

test('WebSocket frames are parsed across any chunk boundary, and invalid ones are rejected', () => {
  const read = (frames: readonly Buffer[], partBytes: number): string | null => {
    let text = '';
    const reader = new FrameReader({
      onData: (part) => {
        text += String(part);
      },
      onControl: (opcode, payload) => {
        text += `<${opcode} ${payload}>`;
      },
    });
    const bytes = Buffer.concat(frames);
    for (let at = 0; at < bytes.length; at += partBytes) {
      if (!reader.push(bytes.subarray(at, at + partBytes))) return null;
    }
    return text;
  };
  const [middle, long] = ['m'.repeat(126), 'l'.repeat(2 ** 16)];
  const frames = [
    frame(1, 'ab', false),
    frame(9, 'p'),
    frame(0, ''),
    frame(2, middle),
    frame(1, long),
  ];
  for (const partBytes of [3, 7, 10, 100_000]) {
    assert.equal(read(frames, partBytes), `ab<9 p>\n${middle}\n${long}\n`);
  }
  for (const wrong of [
    [frame(0, 'a')],
    [frame(1, 'a', false), frame(1, 'a')],
    [frame(3, '')],
    [frame(0x41, '')],
    [frame(9, '', false)],
    [frame(9, middle)],
  ]) {
    assert.equal(read(wrong, 1), null);
  }
});

test('Grpc-Timeout ends a gateway call, with an HTTP error status if no response was sent yet', async (t) => {
  const { port } = await start(t);
  const client = new RawHttpClient(port);
  const head = await client.request({
    ...watchRequest,
    body: '',
    headers: { 'Grpc-Timeout': '2m' },
  });
  const line = '{"error":{"code":4,"message":"context deadline exceeded"}}\n';
  assert.deepEqual([head.status, await client.text(head)], [504, line]);
});

test('requests from disallowed origins or for disallowed hosts reach no gateway method', async (t) => {
  const flags = ['--cors', 'https://A.test:443,', '--host-whitelist', 'store.test,::1'];
  const { port, seen } = await start(t, flags);
  const session = connect(`http://127.0.0.1:${port}`);
  t.after(() => session.destroy());
  for (const [status, host, headers, allowed] of [
    [200, 'Store.test', {}],
    [200, '[::1]:1', { origin: 'https://a.test' }, 'https://a.test'],
    [200, 'store.test:1', { origin: 'http://store.test:1' }],
    [200, 'store.test', { origin: 'https://proxy.test', 'sec-fetch-site': 'same-origin' }],
    [403, 'store.test', { origin: 'http://store.test', 'sec-fetch-site': 'cross-site' }],
    [403, 'store.test:1', { origin: 'http://store.test:2' }],
    [403, 'store.test', { origin: 'http://a.test' }],
    [403, 'store.test', { origin: 'null' }],
    [421, 'rebound.test', { origin: 'http://rebound.test' }],
  ] as const) {
    const before = seen.puts;
    const requestHeaders = { Host: host, ...headers };
    const first = await new RawHttpClient(port).request({ ...putRequest, headers: requestHeaders });
    const socket = await new RawHttpClient(port).request({
      target: '/v3/watch',
      headers: { ...requestHeaders, ...handshake },
    });
    const stream = session.request({
      ':method': 'POST',
      ':path': putRequest.target,
      ':authority': host,
      ...headers,
    });
    const [second] = await once(stream.end().resume(), 'response');
    const origins = [first.headers, second].map((all) => all['access-control-allow-origin']);
    assert.deepEqual(
      [first.status, second[':status'], socket.status, seen.puts - before, ...origins],
      [status, status, ...(status === 200 ? [101, 2] : [status, 0]), allowed, allowed],
      JSON.stringify(requestHeaders),
    );
  }
  assert.deepEqual([...seen.problems], ['origin', 'host']);
});

test('by default, no web page but the own one reaches the gateway, and other clients may use any host name', async (t) => {
  const { port, seen } = await start(t, []);
  for (const [status, headers] of [
    [403, { origin: 'http://site.test' }],
    [403, { origin: 'http://localhost:3000', Host: 'localhost:2379' }],
    [403, { origin: 'http://rebound.test', Host: 'rebound.test' }],
    [200, { origin: 'http://localhost:2379', Host: 'localhost:2379' }],
    [200, { origin: 'http://10.0.0.1:2379', Host: '10.0.0.1:2379' }],
    [200, { Host: 'store.test' }],
  ] as const) {
    const put = await new RawHttpClient(port).request({ ...putRequest, headers });
    const watch = { target: '/v3/watch', headers: { ...headers, ...handshake } };
    const socket = await new RawHttpClient(port).request(watch);
    assert.deepEqual(
      [put.status, socket.status, put.headers['access-control-allow-origin']],
      [status, status === 200 ? 101 : status, undefined],
      JSON.stringify(headers),
    );
  }
  assert.equal(seen.puts, 3);
});

test('only --cors=* allows all origins, and a flag can disable the gateway', async (t) => {
  for (const [flags, origins] of [
    [[], new Set()],
    [['--cors=', '--host-whitelist='], new Set()],
    [['--cors=*', '--host-whitelist=a,*'], null],
  ] as const) {
    assert.deepEqual(parseMemberFlags(flags, {}).http, { origins, hosts: null, hasGateway: true });
  }
  for (const origin of ['a.test', 'a.test:80', 'http://a.test/page', 'null']) {
    assert.throws(() => parseMemberFlags(['--cors', origin], {}), /--cors must be \* or origins/);
  }
  const client = new RawHttpClient((await start(t, ['--enable-grpc-gateway=false'])).port);
  assert.equal(await client.text(await client.request(putRequest)), '404 page not found\n');
  assert.match(await client.text(await client.request({ target: '/' })), /^see \/metrics/);
});
