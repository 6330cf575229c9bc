import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { HealthCheck } from '../../../src/observe/metrics/health.ts';
import { Registry } from '../../../src/observe/metrics/registry.ts';
import { serveMetrics } from '../../../src/observe/metrics/server.ts';
import { exchange, parse, request } from './raw-http.ts';
import { serve } from './serving.ts';

const good = (name: string): HealthCheck => ({ name, check: () => ({ ok: true }) });
const bad = (name: string, reason: string): HealthCheck => ({
  name,
  check: () => ({ ok: false, reason }),
});

test('/metrics returns the current values of the registry', async (t) => {
  const registry = new Registry();
  const reads = registry.counter({ name: 'kv_reads_total', help: 'Reads, é.' });
  const { port } = await serve(t, { registry });
  reads.inc(7);
  const { status, headers, body } = await request(port, 'GET', '/metrics');
  assert.equal(status, 200);
  assert.match(body, /^# HELP kv_reads_total Reads, é\.\n.*counter\nkv_reads_total 7\n/);
  assert.equal(headers.get('content-type'), 'text/plain; version=0.0.4; charset=utf-8');
  assert.equal(headers.get('x-content-type-options'), 'nosniff');
  assert.equal(headers.get('content-length'), String(Buffer.byteLength(body)));
});

test('/metrics uses the format that the Accept header selects', async (t) => {
  const registry = new Registry();
  registry.counter({ name: 'kv_reads_total', help: 'Reads.' });
  const { port } = await serve(t, { registry });
  const get = async (headers: string) =>
    parse(
      await exchange(
        port,
        `GET /metrics HTTP/1.1\r\nHost: h\r\nConnection: close\r\n${headers}\r\n`,
      ),
    );
  const typeFor = async (headers: string) => (await get(headers)).headers.get('content-type');
  const openMetrics = 'application/openmetrics-text; version=1.0.0; charset=utf-8';
  const negotiated = await get(
    'Accept: application/openmetrics-text;version=1.0.0,text/plain;q=0.5\r\n',
  );
  assert.equal(negotiated.headers.get('content-type'), openMetrics);
  assert.match(negotiated.body, /^# TYPE kv_reads counter\n/);
  const older = 'text/plain; version=0.0.4; charset=utf-8';
  assert.equal(await typeFor('Accept: text/plain\r\n'), older);
  assert.equal(await typeFor(''), older);
  // Multiple Accept headers form one list.
  assert.equal(
    await typeFor('Accept: text/plain;q=0.5\r\nAccept: application/openmetrics-text\r\n'),
    openMetrics,
  );
});

test('the metrics server answers HEAD like GET, without the body', async (t) => {
  const { port } = await serve(t, { readyz: [bad('leader', 'no leader')] });
  for (const target of ['/metrics', '/livez', '/readyz', '/readyz/leader', '/health', '/nowhere']) {
    const get = await request(port, 'GET', target);
    const head = await request(port, 'HEAD', target);
    assert.notEqual(get.body, '');
    assert.equal(head.body, '');
    assert.equal(head.status, get.status);
    const withoutDate = ({ headers }: typeof get) =>
      [...headers].filter(([name]) => name !== 'date');
    assert.deepEqual(withoutDate(head), withoutDate(get), target);
  }
});

test('a passing health probe responds with just "ok"', async (t) => {
  const { port } = await serve(t, { readyz: [good('leader'), good('caught-up')] });
  for (const target of ['/livez', '/readyz', '/ready', '/readyz/leader', '/ready/caught-up']) {
    const { status, headers, body } = await request(port, 'GET', target);
    assert.deepEqual([status, body], [200, 'ok\n'], target);
    assert.equal(headers.get('content-type'), 'text/plain; charset=utf-8');
    assert.equal(headers.get('x-content-type-options'), 'nosniff');
    assert.equal(headers.get('cache-control'), 'no-store');
  }
});

test('a failing health probe lists its checks and reasons, one per line', async (t) => {
  const { port } = await serve(t, {
    livez: [good('loop')],
    readyz: [
      good('leader'),
      bad('caught-up', '12 entries\nbehind'),
      {
        name: 'store',
        check: () => {
          throw new Error('disk gone');
        },
      },
    ],
  });
  const { status, body } = await request(port, 'GET', '/readyz');
  assert.equal(status, 503);
  assert.equal(
    body,
    `[+]leader ok
[-]caught-up failed: 12 entries behind
[-]store failed: disk gone
readyz check failed
`,
  );
  assert.equal((await request(port, 'GET', '/livez')).status, 200, 'livez has its own checks');
});

test('health probes support ?verbose, ?exclude and a path for a single check', async (t) => {
  let checkCount = 0;
  const { port } = await serve(t, {
    readyz: [
      good('leader'),
      {
        name: 'lag',
        check: () => {
          checkCount++;
          return { ok: false, reason: 'behind' };
        },
      },
    ],
  });
  const get = async (target: string): Promise<readonly [number, string]> => {
    const { status, body } = await request(port, 'GET', target);
    return [status, body];
  };
  assert.deepEqual(await get('/readyz/leader?verbose'), [200, '[+]leader ok\nok\n']);
  assert.deepEqual(await get('/readyz?exclude=lag'), [200, 'ok\n']);
  assert.deepEqual(await get('/readyz?verbose&exclude=lag&exclude=leader&exclude=lagg'), [
    200,
    '[+]leader excluded: ok\n[+]lag excluded: ok\nwarning: no such check to exclude: lagg\nok\n',
  ]);
  assert.equal(checkCount, 0, 'an excluded check is not run');
  assert.deepEqual(await get('/readyz/lag'), [503, '[-]lag failed: behind\nreadyz check failed\n']);
  assert.equal(checkCount, 1);
});

test('/health reports liveness and readiness as JSON', async (t) => {
  const { port } = await serve(t, {
    livez: [good('loop')],
    readyz: [bad('leader', 'no "leader"')],
  });
  const { status, headers, body } = await request(port, 'GET', '/health');
  assert.equal(status, 503);
  assert.equal(headers.get('content-type'), 'application/json; charset=utf-8');
  assert.deepEqual(JSON.parse(body), {
    health: 'false',
    reason: 'readyz/leader: no "leader"',
    checks: [
      { probe: 'livez', name: 'loop', ok: true, excluded: false, reason: '' },
      { probe: 'readyz', name: 'leader', ok: false, excluded: false, reason: 'no "leader"' },
    ],
  });
  const excluded = await request(port, 'GET', '/health?exclude=leader');
  assert.equal(excluded.status, 200);
  assert.equal(JSON.parse(excluded.body).health, 'true');
});

test('the metrics server serves / and /status only if they are configured', async (t) => {
  const { port } = await serve(t, {
    page: () => '<!doctype html><p>é',
    status: () => ({ node: 'n1', text: '</script>' }),
    readyz: [good('leader'), bad('caught-up', '7 behind')],
  });
  const page = await request(port, 'GET', '/?x');
  assert.deepEqual([page.status, page.body], [200, '<!doctype html><p>é']);
  assert.equal(page.headers.get('content-type'), 'text/html; charset=utf-8');
  assert.match(page.headers.get('content-security-policy') ?? '', /frame-ancestors 'none'/);
  const status = await request(port, 'GET', '/status');
  assert.equal(status.status, 200, '/status works while the node is not ready');
  assert.deepEqual(JSON.parse(status.body), {
    node: 'n1',
    text: '</script>',
    checks: [
      { probe: 'readyz', name: 'leader', ok: true, excluded: false, reason: '' },
      { probe: 'readyz', name: 'caught-up', ok: false, excluded: false, reason: '7 behind' },
    ],
  });
  for (const target of ['/status/', '/status/x', '//', '/index.html']) {
    assert.equal((await request(port, 'GET', target)).status, 404, target);
  }
});

test('the metrics server allows no cross-origin reads, whatever the Origin header', async (t) => {
  const { port } = await serve(t, { page: () => 'page', status: () => ({}) });
  for (const target of ['/', '/status', '/metrics', '/health', '/nowhere']) {
    const requestHeaders =
      'Host: evil.example\r\nOrigin: http://evil.example\r\nConnection: close\r\n\r\n';
    const { headers } = parse(await exchange(port, `GET ${target} HTTP/1.1\r\n${requestHeaders}`));
    assert.equal(headers.get('cross-origin-resource-policy'), 'same-origin', target);
    const permissions = [...headers.keys()].filter((name) => name.startsWith('access-control-'));
    assert.deepEqual(permissions, []);
    assert.doesNotMatch([...headers.values()].join(), /evil/);
  }
});

test('the metrics server rejects methods other than GET and HEAD on existing paths', async (t) => {
  const { port } = await serve(t, { page: () => 'page', status: () => ({}) });
  for (const target of ['/', '/status', '/metrics', '/livez', '/readyz', '/ready', '/health']) {
    for (const method of ['POST', 'PUT', 'DELETE', 'OPTIONS', 'PATCH', 'TRACE']) {
      const { status, headers } = await request(port, method, target);
      assert.deepEqual([status, headers.get('allow')], [405, 'GET, HEAD'], `${method} ${target}`);
    }
  }
  assert.equal((await request(port, 'POST', '/nowhere')).status, 404);
});

test('the metrics server returns 404 for an unknown path', async (t) => {
  const { port } = await serve(t, { readyz: [good('leader')] });
  const nowhere = ['/', '/metricsx', '/metrics/', '/metrics/x', '/readyz/', '/readyz/nobody'];
  const odd = ['//metrics', '/readyz/leader/x', '/health/x', '/__proto__', '/livez/leader', '/%00'];
  for (const target of [...nowhere, ...odd]) {
    const { status, headers } = await request(port, 'GET', target);
    assert.equal(status, 404, target);
    assert.equal(headers.get('x-content-type-options'), 'nosniff');
  }
});

test('the metrics server accepts only a path or an absolute URL as the request target', async (t) => {
  const { port } = await serve(t, { readyz: [good('leader')] });
  for (const target of ['/livez?', '/livez?a=%', 'http://elsewhere:1/livez?verbose', '/%6civez']) {
    assert.equal((await request(port, 'GET', target)).status, 200, target);
  }
  for (const target of ['/%', '/%zz', '/livez%ff', 'ftp://host/livez', 'http://:/livez', '*']) {
    assert.equal((await request(port, 'GET', target)).status, 400, target);
  }
});

test('the metrics server responds without reading the request body', async (t) => {
  const { port } = await serve(t);
  const endless = 'Host: x\r\nContent-Length: 1000000000\r\n\r\nabc';
  assert.equal(parse(await exchange(port, `POST /metrics HTTP/1.1\r\n${endless}`)).status, 405);
  assert.equal(parse(await exchange(port, `GET /livez HTTP/1.1\r\n${endless}`)).body, 'ok\n');
  const withExpect = await exchange(
    port,
    `GET /livez HTTP/1.1\r\nExpect: 100-continue\r\n${endless}`,
  );
  assert.equal(parse(withExpect).status, 200, 'no 100 Continue is sent');
  const chunked = 'Host: x\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n';
  assert.equal(parse(await exchange(port, `GET /livez HTTP/1.1\r\n${chunked}`)).body, 'ok\n');
});

test('the metrics server ignores an Upgrade header', async (t) => {
  const { port } = await serve(t);
  const upgrade = 'Host: x\r\nConnection: Upgrade, close\r\nUpgrade: websocket\r\n\r\n';
  const { status, body } = parse(await exchange(port, `GET /livez HTTP/1.1\r\n${upgrade}`));
  assert.deepEqual([status, body], [200, 'ok\n']);
});

test('the metrics server logs an internal error and returns 500', async (t) => {
  const registry = new Registry({
    onReadError: () => {
      throw new Error('the log is gone, too');
    },
  });
  registry.collectGauge({ name: 'raft_term', help: 'Term.' }, () => {
    throw new Error('gone');
  });
  const { port, logged } = await serve(t, { registry });
  const { status, body } = await request(port, 'GET', '/metrics');
  assert.deepEqual([status, body], [500, 'internal error\n']);
  assert.deepEqual(logged, ['metrics: cannot handle request: Error: the log is gone, too']);
  assert.equal((await request(port, 'GET', '/livez')).status, 200);
});

test('a health check whose name is not unique and URL-safe is rejected', async () => {
  const start = (...readyz: readonly HealthCheck[]) =>
    serveMetrics({ registry: new Registry(), basePort: 0, position: 0, readyz, log: () => {} });
  await assert.rejects(start(good('leader'), good('leader')), /readyz: duplicate check "leader"/);
  await assert.rejects(start(good('has leader')), /"has leader"/);
  await assert.rejects(start(good('')), /""/);
});
