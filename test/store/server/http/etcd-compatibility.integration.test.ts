/**
 * Sends the same HTTP requests to the store and to a real etcd, and compares the responses: status, headers, chunks and
 * JSON. `GATEWAY_SEEDS=100` generates more random requests.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { type Route, routes } from '../../../../src/store/server/http/gateway-routes.ts';
import { hangMs } from '../../../support/process.ts';
import { needsEtcd, startEtcd } from '../../client/stores.ts';
import { Members } from '../members.ts';
import { RandomJson } from './random-json.ts';
import { base64, frame, handshake, RawHttpClient, type Request } from './raw-http-client.ts';

interface TestRequest extends Request {
  /** The client disconnects after the message that contains this. */
  readonly until?: RegExp;
  /** The data to send over a WebSocket. */
  readonly messages?: readonly string[];
  /** Whether the body is server-specific, so that only the status and headers are compared. */
  readonly ignoresBody?: boolean;
}

/** The known differences: requests, and the statuses of etcd and the store. */
const differences: readonly (readonly [TestRequest, etcd: number, store: number])[] = [
  [{ target: '/' }, 404, 200],
  [{ target: '/v3' }, 307, 404],
  [{ target: '/v3/maintenance/downgrade', body: '{"version":"3.5"}' }, 200, 400],
  [{ target: '/health', verb: 'HEAD' }, 405, 200],
  [{ target: '/version', verb: 'HEAD' }, 405, 200],
  [{ target: '/livez', verb: 'HEAD' }, 405, 200],
  [{ target: '/readyz', verb: 'HEAD' }, 405, 200],
  [{ target: '/v3/kv/range', body: '{"key":"YQ==","key":"YQ=="}' }, 400, 200],
  [{ target: '/v3/kv/range', body: '{"key":"YQ=","limit":"01"}' }, 400, 200],
  [{ target: '/v3/lease/keepalive', body: 'no JSON' }, 200, 400],
  [{ target: '/v3/kv/compaction', body: '{"revision":0}' }, 200, 400],
  [{ target: '/v3/kv/range', body: '{"key":9223372036854775807}' }, 400, 200],
  [
    { target: '/v3/kv/txn', body: '{"success":[{"request_range":{"key":"YQ","revision":-2}}]}' },
    400,
    200,
  ],
];

/** Response fields whose values differ between servers by nature. Only their types are compared. */
const serverSpecificFields =
  /^(cluster_id|member_id|raft_term|leader|raft\w*Index|raftTerm|dbSize\w*|hash|token|(peer|client)URLs|etcd\w+|storage\w*)$/;

const comparedHeaders = /^(access-control-|www-authenticate|location|upgrade|sec-websocket-)/;

/** The part of a message that must be equal on both servers. */
function normalize(target: string, text: string): unknown {
  if (!text.startsWith('{')) return text;
  const isServerSpecific = (name: string): boolean =>
    serverSpecificFields.test(name) ||
    (/member|status/.test(target) && /^(ID|name|version)$/.test(name)) ||
    (/timetolive/.test(target) && name === 'TTL');
  return JSON.parse(text, function (this: { code?: number }, name, value: unknown) {
    // etcd's messages for invalid JSON come from Go's parsers.
    const isParserMessage =
      name === 'message' && this.code === 3 && !/^(etcd|invalid g)/.test(`${value}`);
    if (isServerSpecific(name) || isParserMessage) return typeof value;
    const isSet = Array.isArray(value) && /^(leases|keys)$/.test(name);
    return isSet ? value.map((item) => JSON.stringify(item)).sort() : value;
  });
}

async function responseOf(port: number, request: TestRequest) {
  const { target, until, messages, verb } = request;
  const client = new RawHttpClient(port);
  const { socket } = client;
  socket.setTimeout(hangMs, () =>
    socket.destroy(new Error(`timed out waiting for the response to ${JSON.stringify(request)}`)),
  );
  const head = await client.request(
    messages ? { ...request, headers: { ...handshake, ...request.headers } } : request,
  );
  const texts: string[] = [];
  const isDone = (): boolean => until?.test(texts.at(-1) ?? '') ?? false;
  if (head.status === 101) {
    for (const message of messages ?? []) client.socket.write(frame(1, message));
    while (!isDone()) {
      const { first, text } = await client.frame();
      assert.equal(first, 0x81, `expected a final text frame, got ${text} after ${texts}`);
      texts.push(text);
    }
  } else if (verb !== 'HEAD') {
    for await (const chunk of client.body(head)) {
      if (chunk.trim() !== '') texts.push(chunk);
      if (isDone()) break;
    }
  }
  client.socket.destroy();
  const isGateway = target.startsWith('/v3/') && head.status === 200 && texts.length > 0;
  const headers = Object.entries(head.headers).filter(
    ([name]) => comparedHeaders.test(name) || (isGateway && name.endsWith('content-type')),
  );
  return { status: head.status, headers: Object.fromEntries(headers), texts };
}

/** The store and etcd, with the same flags. */
class ServerPair {
  readonly #ports: readonly number[];
  /** The responses that differ. */
  readonly mismatches: unknown[] = [];

  private constructor(ports: readonly number[]) {
    this.#ports = ports;
  }

  static async start(...more: readonly string[]): Promise<ServerPair> {
    const flags = ['--unsafe-no-fsync', ...more];
    // Unlike the store, etcd allows all origins by default.
    const store = Members.start(1, ['--cors=*', ...flags]);
    const [url, { ports }] = await Promise.all([startEtcd({ flags }), store]);
    return new ServerPair([Number(new URL(url).port), ...ports]);
  }

  /** Sends a request to both servers. `requestFor` is called with 0 for etcd, and 1 for the store. */
  send(requestFor: (at: number) => TestRequest) {
    return Promise.all(this.#ports.map((port, at) => responseOf(port, requestFor(at))));
  }

  /** Sends a request to etcd and the store, records any difference, and returns both response bodies. */
  async compare(request: TestRequest | ((at: number) => TestRequest)): Promise<string[]> {
    const requestFor = typeof request === 'function' ? request : () => request;
    const { target, ignoresBody, body } = requestFor(0);
    const responses = await this.send(requestFor);
    const [etcd, store] = responses.map(({ texts, ...head }) =>
      ignoresBody ? head : { ...head, messages: texts.map((text) => normalize(target, text)) },
    );
    if (!isDeepStrictEqual(etcd, store)) {
      this.mismatches.push({ ...requestFor(0), body: body?.slice(0, 2000), etcd, store });
    }
    return responses.map(({ texts }) => texts.join(''));
  }

  check(): void {
    const lines = this.mismatches
      .slice(0, 10)
      .map((mismatch) => JSON.stringify(mismatch).slice(0, 5000));
    assert.ok(
      lines.length === 0,
      `${this.mismatches.length} responses differ:\n${lines.join('\n')}`,
    );
  }
}

const call = (
  path: string,
  body: object | string = {},
  more: Partial<TestRequest> = {},
): TestRequest => ({
  target: `/v3/${path}`,
  body: typeof body === 'string' ? body : JSON.stringify(body),
  ...more,
});

const key = base64('key');
const create = (more: object = {}): string => JSON.stringify({ create_request: { key, ...more } });

test('HTTP health checks, paths and headers match etcd', needsEtcd, async () => {
  const pair = await ServerPair.start();
  for (const target of ['/health', '/version', '/livez', '/readyz', '/metrics', '/other']) {
    for (const verb of ['GET', 'OPTIONS', 'POST', 'DELETE']) {
      const request = { target, verb, ignoresBody: target === '/metrics' };
      await pair.compare(request);
      await pair.compare({ ...request, version: '1.0' });
    }
  }
  const timeouts = ['0S', '1n', '-1S', '100000000000m', '5', 'S', '1.5S', '1d'];
  for (const request of [
    { target: '/metrics', verb: 'HEAD' },
    { target: '/', verb: 'OPTIONS', version: '1.0' } as const,
    ...['/livez?verbose', '/readyz/non_learner?verbose', '/readyz/other', '/health/', '//health?a']
      .concat(['/health?serializable=true&exclude=NOSPACE', '/v3/watch', '/v3/', '/v2/keys'])
      .map((target) => ({ target, ignoresBody: target.startsWith('//') })),
    ...['/v3beta', '/v3alpha', '//v3', '/v3/', 'http://localhost/v3', '/v%33'].map((prefix) =>
      call('', { key }, { target: `${prefix}/kv/range?other=1` }),
    ),
    ...['PUT', 'HEAD', 'OPTIONS'].map((verb) => call('kv/range', { key }, { verb })),
    ...['', ' ', 'null', '[]', '{', '"a"', `\ufeff{}`, `{"key":"${key}"} and more`].flatMap(
      (body) => [call('kv/range', body), call('lease/leases', body)],
    ),
    ...timeouts.map((time) => call('kv/range', { key }, { headers: { 'Grpc-Timeout': time } })),
    ...[
      { 'Content-Type': 'application/x-www-form-urlencoded', Accept: 'text/html' },
      { Connection: 'Upgrade, HTTP2-Settings', Upgrade: 'h2c', 'HTTP2-Settings': '' },
      { 'Grpc-Metadata-Hasleader': 'true', Origin: 'http://other.test' },
    ].map((headers) => call('kv/range', { key }, { headers })),
    call('kv/range', { key }, { version: '1.0' }),
    call('kv/range/', { key }),
    call('election/observe', 'no JSON'),
    call(
      'election/observe',
      { name: key },
      { headers: { 'Grpc-Timeout': '1m' }, ignoresBody: true },
    ),
    { target: '/version', messages: [] },
  ]) {
    await pair.compare(request);
  }
  for (const [request, ...statuses] of differences) {
    const found = (await pair.send(() => request)).map(({ status }) => status);
    assert.deepEqual(found, statuses, JSON.stringify(request));
  }
  pair.check();
});

test(
  'every gateway method responds like etcd, with and without authentication',
  needsEtcd,
  async () => {
    const pair = await ServerPair.start('--max-request-bytes', '300000');
    const lease = '9223372036854775807';
    const name = base64('name');
    const leader = { name, key: base64('name/7fffffffffffffff'), rev: 4, lease };
    const value = (length: number): string => base64('v'.repeat(length));
    const renewals = [`{"ID":${lease}}`, '{"ID":"-9223372036854775808"}'];
    const perm = { permType: 'READWRITE', key, range_end: base64('kez') };
    for (const request of [
      call('lease/grant', { ID: lease, TTL: 100_000 }),
      call('lease/keepalive', renewals.join('\n')),
      call('lease/keepalive', ''),
      call('lease/keepalive', {}, { version: '1.0' }),
      { target: '/v3/lease/keepalive', messages: renewals, until: /"ID":"-/ },
      call('lock/lock', { name, lease }),
      call('lock/unlock', { key: leader.key }),
      call('election/leader', { name }),
      call('election/campaign', { name, lease, value: key }),
      call('election/proclaim', { leader, value: name }),
      call('election/leader', { name }),
      call('election/observe', { name }, { until: /result/ }),
      call('election/resign', { leader }),
      call('election/proclaim', {}),
      ...[200_000, 400_000, 900_000].map((length) =>
        call('kv/put', { key, value: value(length), lease }),
      ),
      call('kv/range', { key }),
      call('watch', create({ start_revision: 1 }), { until: /events/ }),
      { target: '/v3/watch', messages: [create({ start_revision: 1 })], until: /events/ },
      ...['lease/', 'kv/lease/'].flatMap((prefix) => [
        call(`${prefix}timetolive`, { ID: lease, keys: true }),
        call(`${prefix}leases`),
        call(`${prefix}revoke`, { ID: lease }),
      ]),
      call('kv/compaction', { revision: 3, physical: true }),
      call('watch', create({ start_revision: 1 }), { until: /canceled/ }),
      ...['status', 'alarm', 'hash', 'hashkv', 'defragment'].map((path) =>
        call(`maintenance/${path}`),
      ),
      call('maintenance/snapshot', {}, { until: /blob/, ignoresBody: true }),
      call('cluster/member/list'),
      ...['remove', 'promote'].map((path) =>
        call(`cluster/member/${path}`, '{"ID":18446744073709551615}'),
      ),
      call('cluster/member/update', { ID: 1, peerURLs: ['http://127.0.0.1:1'] }),
      call('cluster/member/add', { peerURLs: ['none'] }),
      call('maintenance/transfer-leadership', { targetID: '18446744073709551615' }),
      call('auth/enable'),
      call('auth/user/add', { name: 'root', password: 'secret' }),
      call('auth/user/add', { name: 'é<"\u2028😀', options: { noPassword: true } }),
      call('auth/user/changepw', { name: 'root', password: 'other' }),
      ...['root', 'role'].flatMap((role) => [
        call('auth/role/add', { name: role }),
        call('auth/user/grant', { user: 'root', role }),
      ]),
      call('auth/role/grant', { name: 'role', perm }),
      call('auth/role/get', { role: 'role' }),
      call('auth/role/revoke', { role: 'role', key, rangeEnd: perm.range_end }),
      call('auth/user/get', { name: 'root' }),
      call('auth/user/revoke', { name: 'root', role: 'role' }),
      ...['user/list', 'role/list', 'status'].map((path) => call(`auth/${path}`)),
      call('auth/role/delete', { role: 'role' }),
      call('auth/user/delete', { name: 'nobody' }),
      call('auth/enable'),
      call('kv/range', { key }),
      call('kv/range', { key }, { headers: { Authorization: 'wrong.1' } }),
      call('watch', create(), { until: /created/ }),
      { target: '/v3/watch', messages: [create()], until: /created/ },
      call('maintenance/snapshot'),
      call('auth/authenticate', { name: 'root', password: 'secret' }),
    ]) {
      await pair.compare(request);
    }
    const logins = await pair.compare(
      call('auth/authenticate', { name: 'root', password: 'other' }),
    );
    const tokenOf = (at: number): string => JSON.parse(logins[at] ?? '').token;
    for (const header of ['Authorization', 'Grpc-Metadata-Token', 'Grpc-Metadata-Authorization']) {
      await pair.compare((at) => call('kv/range', { key }, { headers: { [header]: tokenOf(at) } }));
    }
    for (const [header, before] of [
      ['Sec-WebSocket-Protocol', 'Bearer, '],
      ['Cookie', 'other=1; token='],
    ] as const) {
      await pair.compare((at) => ({
        target: '/v3/watch',
        messages: [create()],
        until: /created/,
        headers: { [header]: before + tokenOf(at) },
      }));
    }
    pair.check();
  },
);

test('--cors, --host-whitelist and a disabled gateway behave as in etcd', needsEtcd, async () => {
  const pair = await ServerPair.start(
    ...['--cors', 'http://a.test:81,https://b.test:82', '--host-whitelist', 'localhost,::1'],
    '--enable-grpc-gateway=false',
  );
  for (const verb of ['GET', 'OPTIONS']) {
    for (const Origin of ['http://a.test:81', 'https://a.test:81', 'https://b.test:82', 'null']) {
      await pair.compare({ target: '/health', verb, headers: { Origin } });
    }
    for (const Host of ['localhost:1', '[::1]:1', '127.0.0.1', 'localhost.a.test:1']) {
      await pair.compare({ target: '/health', verb, headers: { Host } });
    }
  }
  await pair.compare({ target: '/health', version: '1.0' });
  await pair.compare({ target: '*', verb: 'OPTIONS', version: '1.0' });
  await pair.compare(call('kv/range', { key }));
  await pair.compare({ target: '/v3/watch', messages: [] });
  pair.check();
});

test('random gateway requests get the same responses as from etcd', needsEtcd, async () => {
  const pair = await ServerPair.start();
  const paths = [
    ...['kv/put', 'kv/put', 'kv/put', 'kv/range', 'kv/range', 'kv/txn', 'kv/txn', 'kv/deleterange'],
    ...[
      'lease/grant',
      'lease/revoke',
      'lease/timetolive',
      'lease/keepalive',
      'kv/compaction',
      'watch',
    ],
  ];
  await pair.compare(call('kv/compaction', { revision: 1 }));
  let revision = 1;
  for (let seed = 1; seed <= Number(process.env['GATEWAY_SEEDS'] ?? 5); seed++) {
    const generator = new RandomJson(seed);
    for (let count = 0; count < 200; count++) {
      generator.revision = revision;
      const path = generator.pick(paths);
      let request = call(path, generator.message((routes[path] as Route).request));
      // Skip grants without an ID, for which the servers choose different IDs. Send only valid JSON on streams, because
      // etcd does not respond to invalid JSON there.
      if (path === 'lease/grant' && !/"ID":"?-?[1-9]/.test(request.body ?? '')) continue;
      if (path === 'lease/keepalive')
        request = call(path, `{"ID":${generator.integer()}}`.repeat(2));
      if (path === 'watch') {
        const id = `"watch_id":${generator.integer()}`;
        const messages = [`{"createRequest":{"key":"YQ",${id}}}`, `{"cancel_request":{${id}}}`];
        // Without a WebSocket, etcd leaves about one cancellation in 3,000 unanswered.
        request = { target: '/v3/watch', messages, until: /canceled/ };
      }
      const [response = ''] = await pair.compare(request);
      revision = Number(/"revision":"(\d+)"/.exec(response)?.[1] ?? revision);
    }
    // Fail at the first differing response, because the two servers' states may have diverged after it.
    pair.check();
  }
});
