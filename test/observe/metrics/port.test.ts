import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { type TestContext, test } from 'node:test';
import { bindWithFallback } from '../../../src/observe/metrics/port.ts';
import { Registry } from '../../../src/observe/metrics/registry.ts';
import { serveMetrics } from '../../../src/observe/metrics/server.ts';
import { hangMs } from '../../support/process.ts';
import { connectTo, readToEnd, request } from './raw-http.ts';
import { serve } from './serving.ts';

/** A port that another server listens on. */
async function takenPort(t: TestContext): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.after(() => server.close());
  return (server.address() as AddressInfo).port;
}

/** A port that was free a moment ago. */
async function freePort(t: TestContext): Promise<number> {
  const server = await serve(t);
  await server.close();
  return server.port;
}

test("the metrics server listens on the base port plus the node's index", async (t) => {
  const expectedPort = await freePort(t);
  const { port, logged } = await serve(t, { basePort: expectedPort - 3, position: 3 });
  assert.equal(port, expectedPort);
  assert.deepEqual(logged, []);
  assert.equal((await request(port, 'GET', '/livez')).status, 200);
});

test('the metrics server falls back to a free port if its port is in use, and logs it', async (t) => {
  const taken = await takenPort(t);
  const { port, logged } = await serve(t, { basePort: taken - 1, position: 1 });
  assert.notEqual(port, taken);
  assert.equal((await request(port, 'GET', '/livez')).status, 200);
  assert.equal(logged.length, 1);
  assert.match(logged[0] ?? '', new RegExp(`127.0.0.1:${taken} .*EADDRINUSE.* port ${port}$`));
});

test('the metrics server falls back to a free port if its port is out of range', async (t) => {
  for (const [basePort, position] of [
    [65_535, 1],
    [-5, 1],
    [9_000.5, 0],
    [Number.NaN, 0],
  ] as const) {
    const { port, logged } = await serve(t, { basePort, position });
    assert.equal((await request(port, 'GET', '/livez')).status, 200);
    assert.match(logged[0] ?? '', new RegExp(`:${basePort + position} .* port ${port}$`));
  }
});

test('a host that cannot be bound disables the metrics server without throwing', async () => {
  const logged: string[] = [];
  const server = await serveMetrics({
    registry: new Registry(),
    basePort: 0,
    position: 0,
    host: '203.0.113.1', // reserved for documentation (RFC 5737), so not a local address
    log: (line) => logged.push(line),
  });
  assert.equal(server, null);
  assert.equal(logged.length, 1);
  assert.match(logged[0] ?? '', /cannot listen on any port of 203\.0\.113\.1 .*EADDRNOTAVAIL/);
});

test("metrics base port 0 selects any free port, regardless of the node's index", async (t) => {
  const { port, logged } = await serve(t, { basePort: 0, position: 7 });
  assert.ok(port > 7);
  assert.deepEqual(logged, []);
});

test('the metrics server logs a failure to accept a connection', async (t) => {
  const server = createServer();
  t.after(() => server.close());
  const logged: string[] = [];
  const address = { basePort: 0, position: 0, host: '127.0.0.1' };
  await bindWithFallback(server, address, (line) => logged.push(line));
  server.emit('error', new Error('accept ENOBUFS'));
  assert.deepEqual(logged, ['metrics: accept ENOBUFS']);
});

const timeout = hangMs;

test('closing the metrics server disconnects clients, frees the port and is idempotent', {
  timeout,
}, async (t) => {
  const first = await serve(t);
  const halfway = await connectTo(first.port);
  halfway.write('GET /livez HTTP/1.1\r\n');
  const closed = readToEnd(halfway);
  await request(first.port, 'GET', '/livez'); // ensures that the first connection has been accepted
  await first.close();
  await first.close();
  assert.equal(await closed, '');
  const second = await serve(t, { basePort: first.port });
  assert.equal(second.port, first.port);
});
