/** Tests HTTP/2 keepalive pings in both directions, and the concurrent stream limit. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type ClientHttp2Session, connect } from 'node:http2';
import { after, test } from 'node:test';
import { parseMemberFlags } from '../../../../src/store/server/config/flags.ts';
import { Clients } from '../../../../src/store/server/net/clients.ts';
import { type ListenerOptions, listen } from '../../../../src/store/server/net/listener.ts';
import { hangMs } from '../../../support/process.ts';
import { clientsOf, FakeSocket, quietConnection } from './fake-clients.ts';

const parse = (...args: string[]) => parseMemberFlags(args, {});

/** A connection registry with a manually advanced clock. */
function setUpClients(...args: string[]): { clients: Clients; advance: (ms: number) => void } {
  const { thresholds, keepalive } = parse(...args);
  let advance = (_: number): void => {};
  const every = (pollMs: number, poll: () => void) => {
    advance = (ms) => {
      for (let remainingMs = ms; remainingMs >= pollMs; remainingMs -= pollMs) poll();
    };
    return () => {};
  };
  const [clock, problems] = [{ now: () => 0, after: () => () => {}, every }, { note: () => {} }];
  return {
    clients: new Clients({
      thresholds,
      keepalive,
      descriptors: () => 9,
      reservePartSize: 4,
      clock,
      problems,
    }),
    advance,
  };
}

async function session(options: Partial<ListenerOptions>): Promise<ClientHttp2Session> {
  const listener = await listen({
    host: '127.0.0.1',
    port: 0,
    clients: clientsOf(),
    maxMessageBytes: 1000,
    methods: new Map(),
    ready: Promise.resolve(),
    onRequest(exchange) {
      exchange.begin(200, {});
      exchange.write('data');
      exchange.end();
    },
    ...options,
  });
  after(() => listener.close(0));
  const client = connect(`http://127.0.0.1:${listener.port}`).on('error', () => {});
  await once(client, 'remoteSettings');
  return client;
}

test("the gRPC keepalive flags have etcd's defaults, and 0 disables each", () => {
  assert.deepEqual(parse().keepalive, { intervalMs: 7_200_000, timeoutMs: 20_000 });
  assert.equal(parse('--grpc-keepalive-interval=0').keepalive, null);
  assert.equal(parse('--grpc-keepalive-timeout=0s').keepalive, null);
  assert.equal(parse('--grpc-keepalive-min-time=10s').minPingIntervalMs, 10_000);
  assert.equal(parse('--max-concurrent-streams=0').maxStreams, parse().maxStreams);
  assert.equal(parse('--socket-reuse-port', '--socket-reuse-address').notices.length, 2);
});

test('a silent client gets one keepalive ping, and is disconnected unless it responds or is still receiving data', () => {
  const { clients, advance } = setUpClients(
    '--grpc-keepalive-interval=10s',
    '--grpc-keepalive-timeout=3s',
  );
  const sockets = [new FakeSocket(), new FakeSocket(), new FakeSocket(), new FakeSocket()] as const;
  const [, responding, reading, http1] = sockets;
  let pings = 0;
  for (const socket of sockets) {
    const client = clients.admit(socket);
    if (client !== null && socket !== http1)
      client.http2 = quietConnection({ ping: () => pings++ });
  }
  advance(9500);
  assert.equal(pings, 0);
  advance(3000);
  assert.equal(pings, 3);
  assert.ok(sockets.every(({ isClosed }) => !isClosed));
  responding.bytesRead += 17;
  reading.bytesWritten += 100_000;
  advance(500);
  assert.deepEqual(
    sockets.map(({ isClosed }) => isClosed),
    [true, false, false, false],
  );
});

test('a keepalive ping reaches an HTTP/2 client', { timeout: hangMs }, async () => {
  const { clients, advance } = setUpClients(
    '--grpc-keepalive-interval=1s',
    '--grpc-keepalive-timeout=1h',
  );
  const client = await session({ clients });
  advance(1500);
  await once(client, 'ping');
});

test('a client that pings too often without receiving data in between gets GOAWAY with too_many_pings', {
  timeout: hangMs,
}, async () => {
  const client = await session({ pingPauseMs: 2 ** 30 });
  const ping = () => new Promise((resolve) => client.ping(resolve));
  for (let round = 0; round < 2; round++) {
    await once(client.request({ ':path': '/' }).resume(), 'end');
    for (let count = 0; count < 3; count++) assert.equal(await ping(), null);
  }
  void ping();
  const [code, , reason] = await once(client, 'goaway');
  assert.deepEqual([code, String(reason)], [11, 'too_many_pings']);
});

test('the stream limit is advertised to clients, and cannot exceed the built-in maximum', async () => {
  const limitWith = async (maxStreams: number) =>
    (await session({ maxStreams })).remoteSettings.maxConcurrentStreams;
  assert.deepEqual([await limitWith(3), await limitWith(parse().maxStreams)], [3, 50_000]);
});
