/** gRPC calls over HTTP/2, including interoperability with node:http2. */

import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import {
  connect as connectHttp2,
  createServer as createHttp2Server,
  type ServerHttp2Stream,
} from 'node:http2';
import { type AddressInfo, connect, createServer, type Server } from 'node:net';
import { after, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { CallNotStartedError, GrpcClient } from '../../../src/store/rpc/grpc/client.ts';
import {
  isGrpc,
  type Method,
  type StreamCall,
  serveCall,
} from '../../../src/store/rpc/grpc/server.ts';
import { codes, GrpcError } from '../../../src/store/rpc/grpc/status.ts';
import { Connection } from '../../../src/store/rpc/http2/connection.ts';
import { framed } from './framed.ts';

const servers: Server[] = [];
const clients: GrpcClient[] = [];
const cancelled: string[] = [];

after(() => {
  for (const client of clients) client.close();
  for (const server of servers) server.close();
});

const methods: ReadonlyMap<string, Method> = new Map<string, Method>([
  [
    '/test.Test/Echo',
    { kind: 'unary', handle: (request, call) => call.reply(Buffer.from(request)) },
  ],
  [
    '/test.Test/Hash',
    {
      kind: 'unary',
      handle: (request, call) => call.reply(createHash('sha256').update(request).digest()),
    },
  ],
  [
    '/test.Test/Large',
    {
      kind: 'unary',
      handle: (request, call) => call.reply(Buffer.alloc(Number(String(request)), 'x')),
    },
  ],
  [
    '/test.Test/Fail',
    {
      kind: 'unary',
      handle: () => {
        throw new GrpcError(codes.notFound, 'nothing à 100 %');
      },
    },
  ],
  ['/test.Test/Silent', { kind: 'unary', handle: () => {} }],
  [
    '/test.Test/Refuse',
    {
      kind: 'stream',
      handle: () => {
        throw new GrpcError(codes.unavailable, 'not now');
      },
    },
  ],
  [
    '/test.Test/Double',
    {
      kind: 'stream',
      handle(call: StreamCall) {
        call.accept();
        const greeting = call.metadata('x-greeting');
        if (greeting !== undefined) call.send(Buffer.from(greeting));
        call.onCancel = () => cancelled.push('double');
        return {
          onMessage(message) {
            call.send(Buffer.from(message));
            call.send(Buffer.from(message));
          },
          onEnd: () => call.end(),
        };
      },
    },
  ],
]);

async function serve(): Promise<number> {
  const server = createServer((socket) => {
    new Connection(socket, {
      isServer: true,
      onStream: (stream, headers) =>
        isGrpc(headers) ? serveCall(stream, headers, { methods, maxMessageBytes: 2 ** 21 }) : null,
    });
  });
  servers.push(server);
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return (server.address() as AddressInfo).port;
}

async function clientOf(port: number): Promise<GrpcClient> {
  const client = await GrpcClient.connect(port);
  clients.push(client);
  return client;
}

const isGrpcError = (code: number, message: RegExp) => (error: unknown) =>
  error instanceof GrpcError && error.code === code && message.test(error.message);

test('concurrent unary gRPC calls of any size succeed on one connection', async () => {
  const client = await clientOf(await serve());
  const sizes = [0, 1, 16_379, 16_384, 65_535, 65_536, 2_000_000];
  await Promise.all(
    [...sizes, ...sizes].map(async (size) => {
      const request = Buffer.alloc(size, 'abc');
      assert.ok((await client.unary('/test.Test/Echo', request)).equals(request), `${size}`);
    }),
  );
  const large = await client.unary('/test.Test/Large', Buffer.from('30000000'));
  assert.equal(large.length, 30_000_000);
});

test('a gRPC error reaches the client with its status code and message', async () => {
  const client = await clientOf(await serve());
  const call = (path: string, bytes = 0) => client.unary(path, Buffer.alloc(bytes));
  await assert.rejects(call('/test.Test/Fail'), isGrpcError(codes.notFound, /^nothing à 100 %$/));
  const { unimplemented, resourceExhausted } = codes;
  await assert.rejects(call('/test.Test/Refuse'), isGrpcError(codes.unavailable, /^not now$/));
  await assert.rejects(
    call('/test.Test/None'),
    isGrpcError(unimplemented, /^unknown method None for service test.Test$/),
  );
  await assert.rejects(
    call('/other.Test/None'),
    isGrpcError(unimplemented, /^unknown service other.Test$/),
  );
  await assert.rejects(
    call('/test.Test/Echo', 2_200_000),
    isGrpcError(resourceExhausted, /received message larger than max \(2200000 vs. 2097152\)/),
  );
  assert.equal((await call('/test.Test/Echo', 3)).length, 3, 'the connection still works');
});

test('a gRPC call fails when its deadline expires', async () => {
  const client = await clientOf(await serve());
  const call = client.unary('/test.Test/Silent', Buffer.alloc(0), { timeoutMs: 20 });
  await assert.rejects(
    call,
    isGrpcError(codes.deadlineExceeded, /no response before the deadline/),
  );
});

test('a gRPC call on a lost connection fails immediately', async () => {
  const client = await clientOf(await serve());
  const call = () => client.unary('/test.Test/Silent', Buffer.alloc(0));
  const first = call();
  client.close();
  await assert.rejects(first, isGrpcError(codes.unavailable, /was lost/));
  await assert.rejects(call(), isGrpcError(codes.unavailable, /is closed/));
});

test("the gRPC server reads a streaming call's metadata, and ends the call at its deadline", async () => {
  const session = connectHttp2(`http://127.0.0.1:${await serve()}`);
  const stream = session.request({
    ':method': 'POST',
    ':path': '/test.Test/Double',
    'content-type': 'application/grpc',
    'grpc-timeout': '20m',
    'x-greeting': 'hello',
  });
  const parts: Buffer[] = [];
  stream.on('data', (part: Buffer) => parts.push(part));
  stream.on('error', () => {});
  const status = new Promise((resolve) =>
    stream.on('trailers', (trailers) => resolve(trailers['grpc-status'])),
  );
  assert.equal(await status, '4');
  assert.match(Buffer.concat(parts).toString('latin1'), /hello/);
  session.destroy();
});

test('a gRPC call on a closed connection fails as not started, so it can be retried', async () => {
  const client = await clientOf(await serve());
  const call = () => client.unary('/test.Test/Echo', Buffer.from('x'));
  await call();
  client.close();
  await assert.rejects(call(), CallNotStartedError);
  const retired = await clientOf(await serve());
  const last = retired.unary('/test.Test/Echo', Buffer.from('x'));
  retired.retire();
  await assert.rejects(retired.unary('/test.Test/Echo', Buffer.from('x')), CallNotStartedError);
  assert.equal(String(await last), 'x');
});

test('a gRPC stream carries messages both ways, and the server is notified of cancellation', async () => {
  const client = await clientOf(await serve());
  const responses: string[] = [];
  await new Promise<void>((resolve) => {
    const stream = client.stream(
      '/test.Test/Double',
      {},
      {
        onMessage: (message) => responses.push(String(message)),
        onEnd: (error) => {
          assert.equal(error, null);
          resolve();
        },
      },
    );
    for (const message of ['a', 'b']) stream.send(Buffer.from(message));
    stream.end();
  });
  assert.deepEqual(responses, ['a', 'a', 'b', 'b']);
  const stream = client.stream('/test.Test/Double', {}, { onMessage: () => {}, onEnd: () => {} });
  stream.cancel();
  while (!cancelled.includes('double')) await client.unary('/test.Test/Echo', Buffer.alloc(1));
});

test('the gRPC server serves a node:http2 client, with compressed requests and trailers', async () => {
  const port = await serve();
  const session = connectHttp2(`http://127.0.0.1:${port}`);
  const text = 'compressed '.repeat(5000);
  const call = (message: Buffer) =>
    new Promise<{ body: Buffer; status: unknown }>((resolve, reject) => {
      const stream = session.request({
        ':method': 'POST',
        ':path': '/test.Test/Hash',
        'content-type': 'application/grpc+proto',
        'grpc-encoding': 'gzip',
        te: 'trailers',
        'x-long': 'v'.repeat(30_000),
      });
      const parts: Buffer[] = [];
      let status: unknown;
      stream.on('data', (part: Buffer) => parts.push(part));
      stream.on('trailers', (trailers) => {
        status = trailers['grpc-status'];
      });
      stream.on('error', reject);
      stream.on('end', () => resolve({ body: Buffer.concat(parts), status }));
      stream.end(message);
    });
  const compressed = framed(gzipSync(text));
  compressed[0] = 1;
  const expected = framed(createHash('sha256').update(text).digest());
  for (const message of [compressed, framed(Buffer.from(text))]) {
    const { body, status } = await call(message);
    assert.ok(body.equals(expected));
    assert.equal(status, '0');
    // The client may clear its HPACK dynamic table between calls.
    for (const headerTableSize of [0, 4096]) session.settings({ headerTableSize });
  }
  session.close();
});

test('the gRPC client can call a node:http2 server', async () => {
  const server = createHttp2Server();
  server.on('stream', (stream: ServerHttp2Stream, headers) => {
    stream.respond(
      { ':status': 200, 'content-type': 'application/grpc' },
      { waitForTrailers: true },
    );
    stream.on('wantTrailers', () => {
      const isKnown = headers[':path'] === '/known';
      stream.sendTrailers(
        isKnown ? { 'grpc-status': '0' } : { 'grpc-status': '5', 'grpc-message': 'no%20way' },
      );
    });
    stream.pipe(stream);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const client = await clientOf((server.address() as AddressInfo).port);
  const request = Buffer.alloc(300_000, 'z');
  assert.ok((await client.unary('/known', request)).equals(request));
  await assert.rejects(client.unary('/other', request), isGrpcError(codes.notFound, /^no way$/));
  client.close();
  server.close();
});

test('the gRPC server disconnects a flooding client, and keeps serving others', async () => {
  const port = await serve();
  const client = await clientOf(port);
  const hello = Buffer.concat([
    Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'),
    Buffer.from('000000040000000000', 'hex'),
  ]);
  const ping = Buffer.from(`000008060000000000${'00'.repeat(8)}`, 'hex');
  const continued = Buffer.from('000000010000000001', 'hex');
  const more = Buffer.from('000000090000000001', 'hex');
  for (const flood of [
    Buffer.alloc(17 * 30_000, ping),
    Buffer.concat([continued, Buffer.alloc(9 * 20_000, more)]),
  ]) {
    const socket = connect(port, '127.0.0.1');
    socket.on('error', () => {});
    const closed = new Promise((resolve) => socket.on('close', resolve));
    const received: Buffer[] = [];
    socket.on('data', (chunk: Buffer) => received.push(chunk));
    socket.write(Buffer.concat([hello, flood]));
    await closed;
    assert.match(Buffer.concat(received).toString('latin1'), /too many frames|too long/);
  }
  assert.equal((await client.unary('/test.Test/Echo', Buffer.alloc(3))).length, 3);
});
