/** The JSON gateway over HTTP/1.1 and HTTP/2, and streaming of large ranges. */

import assert from 'node:assert/strict';
import { connect } from 'node:http2';
import { test } from 'node:test';
import {
  type KeyValue,
  putRequest,
  type RangeRequest,
  rangeRequest,
  rangeResponse,
  rangeStreamResponse,
} from '../../../../src/store/api/kv.ts';
import { leaseRequest } from '../../../../src/store/api/lease.ts';
import {
  watchCreateRequest,
  watchRequest,
  watchResponse,
} from '../../../../src/store/api/watch.ts';
import { GrpcClient } from '../../../../src/store/rpc/grpc/client.ts';
import { fromJson } from '../../../../src/store/rpc/protobuf/json.ts';
import { JsonSplitter } from '../../../../src/store/server/http/json-splitter.ts';
import { Members, post } from '../members.ts';
import { base64, RawHttpClient } from './raw-http-client.ts';

test('the JSON gateway serves every method, and streams watch events', async () => {
  const { ports } = await Members.start(1);
  const origin = `http://127.0.0.1:${ports[0]}`;
  const post = async (path: string, body: unknown) => {
    const text = typeof body === 'string' ? body : JSON.stringify(body);
    const response = await fetch(`${origin}/v3/${path}`, { method: 'POST', body: text });
    return { status: response.status, answer: JSON.parse(await response.text()) };
  };
  const { dbSizeInUse, downgradeInfo } = (await post('maintenance/status', {})).answer;
  assert.deepEqual(
    downgradeInfo,
    {},
    'downgradeInfo must be present, because clients read its fields',
  );
  assert.ok(dbSizeInUse > 0, 'an empty store must report a nonzero size');
  const [key, value] = [base64('a'), base64('1')];
  const events: string[] = [];
  /** Watches over HTTP/2, until two changes were seen. */
  const session = connect(origin);
  const watching = new Promise<void>((resolve) => {
    const request = session.request({ ':method': 'POST', ':path': '/v3/watch' });
    let rest = '';
    request.setEncoding('utf8').on('data', (text: string) => {
      const lines = (rest + text).split('\n');
      rest = lines.pop() ?? '';
      for (const line of lines) {
        const { result } = JSON.parse(line);
        if (result.created) void post('kv/put', { key, value });
        for (const { type = 'PUT', kv } of result.events ?? []) events.push(`${type} ${kv.key}`);
      }
      if (events.length === 1) void post('kv/deleterange', { key });
      if (events.length < 2) return;
      request.close();
      resolve();
    });
    request.end(JSON.stringify({ create_request: { key } }));
  });
  await watching;
  session.close();
  assert.deepEqual(events, [`PUT ${key}`, `DELETE ${key}`]);

  const hash = async () => (await post('maintenance/hashkv', {})).answer.hash;
  const before = await hash();
  assert.ok(before > 0, 'an empty store must report a nonzero hash');
  await post('kv/put', { key, value });
  const first = await hash();
  await post('kv/put', { key, value: base64('2') });
  assert.equal(
    new Set([before, first, await hash()]).size,
    3,
    'the hash must change with the contents',
  );

  const lease = (await post('lease/grant', { TTL: '20', ID: 7 })).answer;
  assert.deepEqual([lease.ID, lease.TTL], ['7', '20']);
  const { result } = (await post('lease/keepalive', { ID: '7' })).answer;
  assert.equal(result.TTL, '20');
  const lock = (await post('lock/lock', { name: base64('work'), lease: 7 })).answer;
  assert.equal(lock.key, base64('work/7'));
  const none = await post('election/leader', { name: base64('nobody') });
  assert.deepEqual(none, { status: 500, answer: { code: 2, message: 'election: no leader' } });
  assert.equal((await post('kv/range', 'no JSON')).status, 400);
  const snapshot = await fetch(`${origin}/v3/maintenance/snapshot`, { method: 'POST' });
  assert.match(await snapshot.text(), /^\{"result":\{.*"blob":/);
  assert.equal((await post('kv/range', `{"key":"${key}"}{"ignored`)).status, 200);
  assert.equal((await post('nothing', {})).status, 404);
  // Browsers send a CORS preflight before a cross-origin request.
  const preflight = await fetch(`${origin}/v3beta/kv/range`, { method: 'OPTIONS' });
  assert.deepEqual(
    [preflight.status, preflight.headers.get('access-control-allow-origin')],
    [200, null],
  );
  assert.equal((await fetch(`${origin}/v3/kv/range`)).status, 501);
  const { etcdserver } = JSON.parse(await (await fetch(`${origin}/version`)).text());
  assert.match(etcdserver, /^3\.6\.\d+$/);

  const { leader } = (await post('maintenance/status', {})).answer;
  const transfer = await post('maintenance/transfer-leadership', { targetID: leader });
  assert.deepEqual(
    transfer,
    { status: 200, answer: {} },
    'a transfer to the current leader must succeed',
  );
});

test("a watch from before the first revision is rejected with etcd's error message", async () => {
  const { ports } = await Members.start(1);
  const client = await GrpcClient.connect(ports[0] ?? 0);
  const reason = await new Promise((resolve) => {
    const onMessage = (message: Buffer): void =>
      resolve(watchResponse.decode(message).cancelReason);
    const watching = client.stream('/etcdserverpb.Watch/Watch', {}, { onMessage, onEnd: resolve });
    const createRequest = watchCreateRequest.create({ key: 'a', startRevision: -1 });
    watching.send(watchRequest.encode({ createRequest }));
  });
  client.close();
  assert.equal(reason, 'etcdserver: mvcc: required revision has been compacted');
});

test('a gateway watch stream outlives its watches, and ends cleanly when its member stops', async () => {
  const members = await Members.start(1);
  const client = new RawHttpClient(members.ports[0] ?? 0);
  const id = '"watch_id":9223372036854775807';
  const body = `{"create_request":{"key":"YQ==",${id}}}{"cancel_request":{${id}}}`;
  await client.request({ target: '/v3/watch', body });
  assert.match(await client.chunk(), /"watch_id":"9223372036854775807","created":true/);
  assert.match(await client.chunk(), /"watch_id":"9223372036854775807","canceled":true/);
  const response = await fetch(`http://127.0.0.1:${members.ports[0]}/v3/watch`, {
    method: 'POST',
    body: JSON.stringify({ create_request: { key: base64('a') } }),
  });
  await members.kill(0, 'SIGTERM');
  const [created, end] = (await response.text()).split('\n');
  assert.match(created ?? '', /"created":true/);
  assert.equal(end, '{"error":{"code":14,"message":"this member no longer serves clients"}}');
  assert.equal(await client.chunk(), `${end}\n`);
});

test('the gateway preserves 64-bit integers, whether sent as JSON strings or numbers', () => {
  const found: unknown[] = [];
  const values = new JsonSplitter(1000, (value) => found.push(value));
  const text = '"name\\"1234567890123456789"';
  values.push(Buffer.from(`{"ID":7587862094894712071,"a":[-9007199254740993,${text},0.1,1e3]}`));
  const id = '7587862094894712071';
  const a = ['-9007199254740993', 'name"1234567890123456789', 0.1, 1000];
  assert.deepEqual(found, [{ ID: id, a }]);
  const { ID } = fromJson(leaseRequest, found[0]);
  assert.equal(ID, BigInt(id));
});

test('the gateway accepts numbers and enums in any notation', () => {
  const read = (json: object): RangeRequest =>
    rangeRequest.decode(rangeRequest.encode(fromJson(rangeRequest, json)));
  for (const limit of [1500, '1500', '1.5e3', '15000E-1', '1500.00']) {
    assert.equal(read({ limit }).limit, 1500);
  }
  assert.equal(
    read({ limit: '9223372036854775807' }).limit,
    2 ** 63,
    'the largest int64 must not wrap around',
  );
  assert.equal(read({ limit: '-9223372036854775808' }).limit, -(2 ** 63));
  for (const limit of ['9223372036854775808', '1e19', '1e999999999', '1.5', '', [1], true]) {
    assert.throws(() => read({ limit }), /limit (must be an integer|is out of range)/);
  }
  const orders = ['DESCEND', 2, 'unknown'].map((sortOrder) => read({ sortOrder }).sortOrder);
  assert.deepEqual(orders, [2, 2, 0]);
});

test('the gateway accepts every base64 variant, including line breaks', () => {
  const bytes = '\xfb\xff\xfeab';
  for (const value of ['+//+YWI=', '-__-YWI', '+//+\r\nYWI=\n', '+//+\nYWI']) {
    assert.equal(fromJson(putRequest, { key: 'YQ==', value }).value, bytes, value);
  }
  for (const value of ['YWI=YWI=', 'YWIxY', 'Y W', 7]) {
    assert.throws(() => fromJson(putRequest, { value }), /value must be valid base64/);
  }
});

test('the gateway parses requests regardless of chunk boundaries', () => {
  const text = Buffer.from('{"a":"}\\"{"} {"b":{"c":1}}\n{}');
  for (let length = 1; length <= text.length; length++) {
    const found: unknown[] = [];
    const values = new JsonSplitter(1000, (value) => found.push(value));
    for (let at = 0; at < text.length; at += length) values.push(text.subarray(at, at + length));
    values.end();
    assert.deepEqual(found, [{ a: '}"{' }, { b: { c: 1 } }, {}], `${length} bytes per chunk`);
  }
});

test('the messages of a RangeStream call together equal the Range response', async () => {
  const { ports } = await Members.start(1);
  const client = await GrpcClient.connect(ports[0] ?? 0);
  for (let at = 100; at < 200; at++) {
    await client.unary('/etcdserverpb.KV/Put', putRequest.encode({ key: `${at}`, value: 'x' }));
  }
  /** Calls RangeStream, checks the combined result against Range, and returns the size of each message. */
  const streamed = async (options: Partial<RangeRequest>): Promise<number[]> => {
    const request = rangeRequest.encode({ key: '1', rangeEnd: '2', ...options });
    const whole = rangeResponse.decode(await client.unary('/etcdserverpb.KV/Range', request));
    const sizes: number[] = [];
    const kvs: KeyValue[] = [];
    await new Promise<void>((resolve) => {
      const stream = client.stream(
        '/etcdserverpb.KV/RangeStream',
        {},
        {
          onMessage(bytes) {
            const part = rangeStreamResponse.decode(bytes).rangeResponse;
            assert.ok(part !== undefined);
            sizes.push(part.kvs.length);
            kvs.push(...part.kvs);
            if (part.header !== undefined) assert.deepEqual({ ...part, kvs }, whole);
            else assert.deepEqual([part.more, part.count], [false, 0]);
          },
          onEnd(error) {
            assert.equal(error, null);
            resolve();
          },
        },
      );
      stream.send(request);
      stream.end();
    });
    return sizes;
  };
  assert.deepEqual(await streamed({ limit: 80 }), [10, 20, 40, 10]);
  assert.deepEqual(await streamed({ limit: 100, keysOnly: true }), [10, 20, 40, 30]);
  assert.deepEqual(await streamed({ revision: 60 }), [10, 20, 29]);
  assert.deepEqual(await streamed({ countOnly: true, limit: 3 }), [0]);
  client.close();
});

test('large JSON responses arrive complete, and later messages do not overtake them', async () => {
  const { ports } = await Members.start(1);
  const key = (at: number): string => base64(String(at).padStart(3, '0'));
  const value = Buffer.alloc(200_000, 'v').toString('base64');
  const put = (at: number) => post(ports[0] ?? 0, 'kv/put', { key: key(at), value });
  for (let at = 0; at < 20; at++) await put(at);
  const all = { key: base64('\0'), range_end: base64('\0') };
  const { body } = await post(ports[0] ?? 0, 'kv/range', all);
  const { kvs, count } = body as unknown as {
    kvs: { key: string; value: string }[];
    count: string;
  };
  assert.equal(count, '20');
  assert.deepEqual(
    kvs.map((kv) => [kv.key, kv.value === value]),
    Array.from({ length: 20 }, (_, at) => [key(at), true]),
  );
  const watching = await fetch(`http://127.0.0.1:${ports[0]}/v3/watch`, {
    method: 'POST',
    body: JSON.stringify({ create_request: { ...all, start_revision: 2 } }),
  });
  const seen: string[] = [];
  let rest = '';
  const decoder = new TextDecoder();
  for await (const part of watching.body ?? []) {
    const lines = (rest + decoder.decode(part, { stream: true })).split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines) {
      const { created, events = [] } = JSON.parse(line).result;
      // Write more keys while the watch is still receiving the history.
      if (created) for (let at = 20; at < 30; at++) void put(at);
      for (const { kv } of events) seen.push(kv.key);
    }
    if (seen.length >= 30) break;
  }
  const expected = Array.from({ length: 30 }, (_, at) => key(at));
  assert.deepEqual(seen.slice(0, 20), expected.slice(0, 20));
  assert.deepEqual(seen.toSorted(), expected.toSorted());
});

test('a member reports itself as unhealthy while it exceeds its quota', async () => {
  const { ports } = await Members.start(1, ['--quota-backend-bytes', '10000']);
  const [port] = ports;
  const health = async (query = ''): Promise<readonly [number, unknown]> => {
    const response = await fetch(`http://127.0.0.1:${port}/health${query}`);
    return [response.status, await response.json()];
  };
  const healthy = [200, { health: 'true', reason: '' }];
  assert.deepEqual(await health(), healthy);
  const key = base64('a');
  await post(port, 'kv/put', { key, value: base64('v'.repeat(20_000)) });
  assert.equal((await post(port, 'kv/put', { key })).status, 429);
  assert.deepEqual(await health(), [503, { health: 'false', reason: 'ALARM NOSPACE' }]);
  assert.deepEqual(await health('?exclude=NOSPACE'), healthy);
});
