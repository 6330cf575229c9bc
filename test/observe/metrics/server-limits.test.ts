import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type TestContext, test } from 'node:test';
import { setTimeout as wait } from 'node:timers/promises';
import { Registry } from '../../../src/observe/metrics/registry.ts';
import { hangMs } from '../../support/process.ts';
import { deepTest } from '../../support/tiers.ts';
import { connectTo, exchange, parse, readToEnd, request } from './raw-http.ts';
import { serve } from './serving.ts';

const getLivez = 'GET /livez HTTP/1.1\r\nHost: x\r\n\r\n';

const lastLivez = getLivez.replace('Host', 'Connection: close\r\nHost');

/** Retries until a request is served. */
async function untilServed(port: number): Promise<void> {
  while (!(await exchange(port, lastLivez)).includes('200 OK')) await wait(20);
}

/** Freezes the clock of the server's rate limits, so that only the test advances it. */
function freezeClock(t: TestContext): { advance(ms: number): void } {
  let nowMs = Math.round(performance.now());
  t.mock.method(performance, 'now', () => nowMs);
  return {
    advance(ms) {
      nowMs += ms;
    },
  };
}

/** Shortens only the named timeout, so that no other can cause the disconnect. */
function withShortTimeout(timeout: 'requestTimeoutMs' | 'keepAliveTimeoutMs' | 'idleTimeoutMs') {
  return { [timeout]: 100 };
}

test('the metrics server times out a client that sends its headers too slowly', async (t) => {
  const { port } = await serve(t, { limits: withShortTimeout('requestTimeoutMs') });
  const socket = await connectTo(port);
  socket.write('GET /metrics HTTP/1.1\r\nHost: x\r\n');
  const drip = setInterval(() => socket.write('X-Drip: 1\r\n'), 10);
  const rawResponse = await readToEnd(socket);
  clearInterval(drip);
  assert.equal(parse(rawResponse).status, 408);
});

test('the metrics server disconnects a silent client when either the request timeout or the idle timeout expires', async (t) => {
  for (const timeout of ['requestTimeoutMs', 'idleTimeoutMs'] as const) {
    const { port } = await serve(t, { limits: withShortTimeout(timeout) });
    await readToEnd(await connectTo(port));
  }
});

test('the metrics server reuses a connection until the keep-alive timeout', {
  timeout: hangMs,
}, async (t) => {
  const { port } = await serve(t, { limits: withShortTimeout('keepAliveTimeoutMs') });
  let served = 0;
  // Retry if only one request was served, because the machine stalled past the timeout between the two.
  while (served < 2) {
    const socket = await connectTo(port);
    socket.write(getLivez);
    await once(socket, 'readable');
    socket.write(getLivez);
    served = (await readToEnd(socket)).match(/200 OK/g)?.length ?? 0;
  }
  assert.equal(served, 2);
});

test('the metrics server advertises its keep-alive timeout', async (t) => {
  const { port } = await serve(t, { limits: { keepAliveTimeoutMs: 42_000 } });
  const socket = await connectTo(port);
  socket.write(getLivez);
  const [response] = (await once(socket, 'data')) as [Buffer];
  assert.match(parse(String(response)).headers.get('keep-alive') ?? '', /^timeout=42\b/);
});

/** A registry whose scrape is larger than the socket buffers. */
function largeRegistry(): Registry {
  const registry = new Registry();
  registry.gauge({ name: 'kv_keys', help: 'more than a socket buffers '.repeat(1e6) });
  return registry;
}

test('the metrics server disconnects a client that does not read its response', {
  timeout: hangMs,
}, async (t) => {
  const { port } = await serve(t, {
    registry: largeRegistry(),
    limits: withShortTimeout('idleTimeoutMs'),
  });
  const socket = await connectTo(port);
  socket.write('GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n');
  await once(socket, 'readable');
  // The client notices the closed connection only when it writes.
  const writeTimer = setInterval(() => socket.write('x'), 300);
  await new Promise((resolve) => socket.once('close', resolve));
  clearInterval(writeTimer);
});

test('the metrics server buffers one response and disconnects a client that pipelines without reading', async (t) => {
  const { port } = await serve(t, { registry: largeRegistry() });
  const socket = await connectTo(port);
  const before = process.memoryUsage().rss;
  socket.write('GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n'.repeat(200));
  const responses = await readToEnd(socket);
  assert.ok(responses.length < 28e6, `received ${responses.length} bytes; one response is 27 MB`);
  const grownMb = (process.memoryUsage().rss - before) / 2 ** 20;
  assert.ok(grownMb < 600, `RSS grew by ${grownMb} MB; 200 responses would be 5,400 MB`);
});

test('the metrics server answers pipelined requests in order while the client reads them', async (t) => {
  const { port } = await serve(t);
  const responses = await exchange(port, getLivez.repeat(60) + lastLivez);
  assert.equal(responses.match(/200 OK/g)?.length, 61);
});

test('the metrics server disconnects a flooding client and still serves others', async (t) => {
  const time = freezeClock(t);
  const { port } = await serve(t, { limits: { requestsPerSecondMax: 50 } });
  const scraper = await connectTo(port);
  const flood = async (): Promise<number> =>
    (await exchange(port, getLivez.repeat(900))).match(/200 OK/g)?.length ?? 0;
  assert.ok((await flood()) <= 50);
  for (let times = 0; times < 4; times++)
    assert.ok((await flood()) <= 5, 'the flood is still limited');
  scraper.write(getLivez);
  const [rawResponse] = (await once(scraper, 'data')) as [Buffer];
  assert.equal(
    parse(String(rawResponse)).status,
    200,
    'a client with few requests is still served',
  );
  time.advance(1000);
  assert.equal(
    (await exchange(port, getLivez.repeat(19) + lastLivez)).match(/200 OK/g)?.length,
    20,
  );
});

test('the metrics server rejects a flood of connections and recovers afterwards', async (t) => {
  const time = freezeClock(t);
  const { port } = await serve(t, { limits: { connectionsPerSecondMax: 10 } });
  const held = await connectTo(port);
  const responses = await Promise.all(Array.from({ length: 200 }, () => exchange(port, lastLivez)));
  const served = responses.filter((rawResponse) => rawResponse !== '').length;
  assert.ok(served <= 10, `${served} of 200 were served`);
  assert.equal(
    await exchange(port, lastLivez),
    '',
    'connections are rejected until the limit refills',
  );
  time.advance(1000);
  await untilServed(port);
  held.destroy();
});

test('a flood of scrapes collects the metrics only a few times', async (t) => {
  const time = freezeClock(t);
  const registry = new Registry();
  let collected = 0;
  registry.collectGauge({ name: 'kv_keys', help: 'Keys.' }, () => ++collected);
  const { port } = await serve(t, { registry });
  const scrape = 'GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n';
  const last = scrape.replace('Host', 'Connection: close\r\nHost');
  const responses = await exchange(port, scrape.repeat(60) + last);
  assert.equal(responses.match(/\nkv_keys \d+\n/g)?.length, 61);
  assert.equal(collected, 5);
  time.advance(1000);
  assert.match(
    await exchange(port, last),
    /\nkv_keys 6\n/,
    'a cached scrape expires after one second',
  );
});

test('at its connection limit, the metrics server evicts the longest idle connection', async (t) => {
  const { port } = await serve(t, { limits: { connectionsMax: 3 } });
  const [first, second, third] = [
    await connectTo(port),
    await connectTo(port),
    await connectTo(port),
  ];
  for (const socket of [first, second, third, first]) {
    socket.write(getLivez);
    await once(socket, 'data');
  }
  const others = [second, third].map(readToEnd);
  for (let count = 0; count < 2; count++) {
    const newcomer = await connectTo(port);
    newcomer.write(getLivez);
    await once(newcomer, 'data');
  }
  await Promise.all(others);
  assert.equal(first.closed, false, 'the recently used connection stays open');
});

test('the metrics server evicts a connection without a request before one that has sent a request', async (t) => {
  const { port } = await serve(t, { limits: { connectionsMax: 3 } });
  const scraper = await connectTo(port);
  scraper.write(getLivez);
  await once(scraper, 'data');
  for (let count = 0; count < 20; count++) await connectTo(port);
  scraper.write(getLivez);
  await once(scraper, 'data');
  assert.equal(scraper.closed, false);
});

test('concurrent health probes do not evict each other at the connection limit', async (t) => {
  const { port } = await serve(t, { limits: { connectionsMax: 8 } });
  for (let count = 0; count < 8; count++) {
    const holder = await connectTo(port);
    holder.write(getLivez);
    await once(holder, 'data');
  }
  const probes = [await connectTo(port), await connectTo(port)];
  const responses = probes.map((probe) => readToEnd(probe.end(getLivez)));
  for (const rawResponse of await Promise.all(responses))
    assert.match(rawResponse, /^HTTP\/1.1 200/);
});

test('clients that hold all connections of the metrics server cannot lock out new ones', async (t) => {
  const { port } = await serve(t, { limits: { connectionsMax: 8 } });
  const held = await Promise.all(Array.from({ length: 50 }, () => connectTo(port)));
  for (const socket of held) socket.write('GET /livez HTTP/1.1\r\nHost: ');
  assert.equal((await request(port, 'GET', '/livez')).status, 200);
  for (const socket of held) socket.destroy();
});

deepTest(
  'the metrics server leaks nothing over thousands of consecutive connections',
  {
    timeout: hangMs,
  },
  async (t) => {
    const { port, logged } = await serve(t);
    for (let count = 0; count < 2_000; count++) {
      const socket = await connectTo(port);
      if (count % 4 === 0) socket.write(getLivez);
      if (count % 2 === 0) socket.resetAndDestroy();
      else socket.end();
    }
    await untilServed(port);
    assert.deepEqual(logged, []);
  },
);

test('the metrics server answers a half-closed connection and then closes it', async (t) => {
  const { port } = await serve(t);
  const socket = await connectTo(port);
  socket.end(getLivez); // half-closed: the client keeps reading
  assert.equal(parse(await readToEnd(socket)).body, 'ok\n');
  const halfway = await connectTo(port);
  halfway.end('GET /livez HTTP/1.1\r\nHost:');
  assert.match(await readToEnd(halfway), /^(HTTP\/1\.1 400 |$)/);
});

test('the metrics server closes a connection that exceeds its request limit', async (t) => {
  const { port } = await serve(t, { limits: { requestsPerConnectionMax: 2 } });
  const socket = await connectTo(port);
  socket.write(getLivez);
  const [first] = (await once(socket, 'data')) as [Buffer];
  assert.equal(parse(String(first)).headers.get('connection'), 'keep-alive');
  socket.write(getLivez);
  const [second] = (await once(socket, 'data')) as [Buffer];
  assert.equal(parse(String(second)).headers.get('connection'), 'close');
  socket.write(getLivez);
  assert.equal(await readToEnd(socket), '');
  assert.equal(
    (await exchange(port, getLivez.repeat(50))).match(/503/g),
    null,
    'pipelined requests get no 503',
  );
});

test('the metrics server rejects oversized headers', async (t) => {
  const { port } = await serve(t, { limits: { headerBytesMax: 2_000 } });
  const padded = (length: number) =>
    exchange(
      port,
      `GET /livez HTTP/1.1\r\nConnection: close\r\nHost: ${'x'.repeat(length)}\r\n\r\n`,
    );
  assert.equal(parse(await padded(1_500)).status, 200);
  assert.equal(parse(await padded(2_500)).status, 431);
  assert.equal((await request(port, 'GET', `/livez?${'x'.repeat(2_500)}`)).status, 431);
});

test('the metrics server rejects malformed HTTP and serves the next client', async (t) => {
  const { port, logged } = await serve(t, { limits: withShortTimeout('requestTimeoutMs') });
  const garbage: readonly (string | Buffer)[] = [
    'hello\r\n\r\n',
    'GET /livez HTTP/9.9\r\n\r\n',
    'GET /livez\r\n', // HTTP/0.9
    `GET /${'x'.repeat(100_000)}`,
    'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n',
    '\r\n'.repeat(100_000),
    'GET http://else\u0000where/livez HTTP/1.1\r\nHost: x\r\n\r\n',
    'POST /livez HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\nffffffffffffffffff\r\n',
    'GET /li vez HTTP/1.1\r\nHost: x\r\n\r\n',
    'GET /livez HTTP/1.1\r\nHost: x\r\nno colon\r\n\r\n',
    'GET /livez HTTP/1.1\r\nHost: x\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\n',
    'CONNECT elsewhere:443 HTTP/1.1\r\nHost: x\r\n\r\n',
    Buffer.from('16030102000100', 'hex'), // the beginning of a TLS handshake
    Buffer.alloc(1_000_000, 0xff),
  ];
  for (const bytes of garbage) {
    const rawResponse = await exchange(port, bytes);
    assert.match(rawResponse, /^(HTTP\/1\.1 4\d\d |$)/, String(bytes).slice(0, 40));
  }
  await untilServed(port);
  assert.deepEqual(logged, [], 'malformed requests are not logged');
});

test('the metrics server survives clients that disconnect at any point', async (t) => {
  const { port, logged } = await serve(t);
  for (let sent = 0; sent <= getLivez.length; sent++) {
    const socket = await connectTo(port);
    socket.write(getLivez.repeat(3).slice(0, 2 * getLivez.length + sent));
    if (sent % 2 === 0) socket.resetAndDestroy();
    else socket.destroy();
  }
  assert.equal((await request(port, 'GET', '/livez')).status, 200);
  assert.deepEqual(logged, []);
});
