/** Small reads while slow clients read large ranges, which use up all streaming slots and response memory. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from 'node:http2';
import { test } from 'node:test';
import { lockRequest } from '../../../../src/store/api/concurrency.ts';
import * as api from '../../../../src/store/api/kv.ts';
import { leaseGrantRequest, leaseTimeToLiveRequest } from '../../../../src/store/api/lease.ts';
import { watchRequest } from '../../../../src/store/api/watch.ts';
import { sortOrders, sortTargets } from '../../../../src/store/mvcc/requests.ts';
import { Members, post } from '../members.ts';

/** Starts a gRPC call with Node.js's HTTP/2 client, which applies backpressure if the response is read slowly. */
function open(session: ClientHttp2Session, path: string, request: Uint8Array): ClientHttp2Stream {
  const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc' };
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(request.length, 1);
  const stream = session.request(headers).on('error', () => {});
  return stream.end(Buffer.concat([prefix, request]));
}

/** Resolves to `ok`, or to the text of the error. */
async function outcomeOf(stream: ClientHttp2Stream): Promise<string> {
  let outcome = 'no status';
  const recordStatus = (fields: Record<string, unknown>): void => {
    if ('grpc-status' in fields) outcome = String(fields['grpc-message'] ?? 'ok');
  };
  await once(stream.on('response', recordStatus).on('trailers', recordStatus).resume(), 'close');
  return outcome;
}

const kv = (name: string): string => `/etcdserverpb.KV/${name}`;
const prefixRange = (prefix: string) => ({ key: `${prefix}/`, rangeEnd: `${prefix}0` });

const ranges: Record<string, Partial<api.RangeRequest>> = {
  'one key': { key: 'small/1' },
  'one long value': { key: 'long' },
  'an earlier version': { key: 'small/1', revision: 2 },
  'a few hundred keys': prefixRange('small'),
  'a page': { ...prefixRange('large'), limit: 2 },
  'a page of an earlier revision': { ...prefixRange('large'), limit: 2, revision: 20 },
  'a count': { ...prefixRange('large'), countOnly: true },
  'only keys': { ...prefixRange('large'), keysOnly: true },
};

const newest = { limit: 1, sortTarget: sortTargets.mod, sortOrder: sortOrders.descend };

const txnOf = (operation: object): Uint8Array =>
  api.txnRequest.encode({ success: [operation] } as never);

const smallCalls: readonly (readonly [name: string, path: string, request: Uint8Array])[] = [
  ...Object.entries(ranges).flatMap(([name, requestRange]) => [
    [`Range of ${name}`, kv('Range'), api.rangeRequest.encode(requestRange)] as const,
    [`RangeStream of ${name}`, kv('RangeStream'), api.rangeRequest.encode(requestRange)] as const,
    [`Txn of ${name}`, kv('Txn'), txnOf({ requestRange })] as const,
  ]),
  ['the newest key', kv('Range'), api.rangeRequest.encode({ ...prefixRange('large'), ...newest })],
  [
    'a deletion with prevKv',
    kv('DeleteRange'),
    api.deleteRangeRequest.encode({ ...prefixRange('none'), prevKv: true }),
  ],
  [
    'the keys of a lease',
    '/etcdserverpb.Lease/LeaseTimeToLive',
    leaseTimeToLiveRequest.encode({ ID: 1n, keys: true }),
  ],
  ['the list of leases', '/etcdserverpb.Lease/LeaseLeases', new Uint8Array(0)],
  ['a lock', '/v3lockpb.Lock/Lock', lockRequest.encode({ name: 'lock', lease: 1n })],
];

async function fill(session: ClientHttp2Session): Promise<void> {
  const call = async (path: string, request: Uint8Array): Promise<void> =>
    assert.equal(await outcomeOf(open(session, path, request)), 'ok');
  const put = (key: string, bytes: number): Promise<void> =>
    call(kv('Put'), api.putRequest.encode({ key, value: 'v'.repeat(bytes) }));
  await put('small/1', 10);
  for (let at = 0; at < 120; at++) await put(`large/${at}`, 100_000);
  await Promise.all(Array.from({ length: 300 }, (_, at) => put(`small/${at}`, 100)));
  await put('long', 1_200_000);
  await call('/etcdserverpb.Lease/LeaseGrant', leaseGrantRequest.encode({ ID: 1n, TTL: 3600 }));
}

test('a small read does not wait behind ten large range reads', async (t) => {
  const flags = ['--memory-bytes', '256MiB'];
  const [port] = (await Members.start(1, flags)).ports;
  const sessionOf = (): ClientHttp2Session => {
    const session = connect(`http://127.0.0.1:${port}`).on('error', () => {});
    t.after(() => session.destroy());
    return session;
  };
  const shared = sessionOf();
  await fill(shared);
  const list = (session: ClientHttp2Session, name: string, limit = 0): ClientHttp2Stream => {
    const request = api.rangeRequest.encode({ ...prefixRange('large'), limit });
    const stream = open(session, kv(name), request);
    const reading = setInterval(() => stream.read(), 200);
    t.after(() => clearInterval(reading));
    return stream;
  };
  // These two large reads use up their connection's share of response memory.
  await once(list(shared, 'Range', 100), 'response');
  await once(list(shared, 'RangeStream'), 'response');
  let started = 0;
  await new Promise<void>((resolve) => {
    for (let at = 0; at < 8; at++) {
      list(sessionOf(), 'RangeStream').on('response', () => ++started === 3 && resolve());
    }
  });

  for (const session of [shared, sessionOf()]) {
    const failures: string[] = [];
    for (const [name, path, request] of smallCalls) {
      const outcome = await outcomeOf(open(session, path, request));
      if (outcome !== 'ok') failures.push(`${name}: ${outcome}`);
    }
    assert.deepEqual(failures, []);
  }
  assert.equal((await post(port, 'kv/range', { key: btoa('long') })).status, 200);
  assert.equal((await post(port, 'browse/list', { prefix: btoa('small/') })).status, 200);
  const createRequest = { key: 'small/1', startRevision: 2 };
  const watching = watchRequest.encode({ createRequest } as never);
  for await (const part of open(shared, '/etcdserverpb.Watch/Watch', watching)) {
    if (String(part).includes('small/1')) break;
  }
});
