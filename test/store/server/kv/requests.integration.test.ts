/** Random requests to any of three members. Responses and events are checked against reference models. */

import assert from 'node:assert/strict';
import { EventEmitter, on } from 'node:events';
import { after, test } from 'node:test';
import { createRandom, nextInteger } from '../../../../src/raft/index.ts';
import type { PermissionMessage } from '../../../../src/store/api/auth.ts';
import type { CampaignResponse, LeaderResponse } from '../../../../src/store/api/concurrency.ts';
import {
  type KeyValue,
  keyValue,
  type RangeResponse,
  type ResponseHeader,
  type TxnResponse,
} from '../../../../src/store/api/kv.ts';
import type { LeaseTimeToLiveResponse } from '../../../../src/store/api/lease.ts';
import {
  type Event,
  type WatchResponse,
  watchCreateRequest,
} from '../../../../src/store/api/watch.ts';
import { GrpcClient } from '../../../../src/store/rpc/grpc/client.ts';
import { fromJson, toJson } from '../../../../src/store/rpc/protobuf/json.ts';
import { type Route, routes } from '../../../../src/store/server/http/gateway-routes.ts';
import { ModelKeyspace } from '../../mvcc/model-keyspace.ts';
import { putOf } from '../../mvcc/requests.ts';
import { Members, post } from '../members.ts';

const random = createRandom(1);
const randomBelow = (below: number): number => nextInteger(random, 0, below);
const randomBoolean = (): boolean => randomBelow(2) === 0;

const members = await Members.start(3, [
  ...['--watch-progress-notify-interval', '100ms', '--unsafe-no-fsync'],
  // Use a tiny cache, so that keys are soon read from disk.
  ...['--keys-in-memory-bytes', '5000'],
]);
const { ports } = members;
const clients = await Promise.all(ports.map((port) => GrpcClient.connect(port)));
after(() => clients.map((client) => client.close()));

/** Calls a member over gRPC or the JSON gateway, chosen at random. */
async function call<Result>(path: string, request: object, at = randomBelow(3)): Promise<Result> {
  const { method, request: type, response } = routes[path] as Route;
  if (randomBoolean()) {
    const result = await clients[at]?.unary(method, type.encode(request));
    return response.decode(result ?? Buffer.of()) as Result;
  }
  const { status, body } = await post(ports[at], path, toJson(type, request) as object);
  if (status !== 200) throw new Error(String(body['message']));
  return fromJson(response, body['result'] ?? body) as Result;
}

/** Starts a streaming call, and lets the test await its responses. */
function open<Result>(path: string, first: object, at = randomBelow(3)) {
  const { method, request: type, response } = routes[path] as Route;
  const events = new EventEmitter();
  const results = on(events, 'answer', { close: ['end'] });
  const stream = clients[at]?.stream(
    method,
    {},
    {
      onMessage: (bytes) => events.emit('answer', response.decode(bytes)),
      onEnd: (error) => events.emit(error ? 'error' : 'end', error),
    },
  );
  const send = (request: object): void => stream?.send(type.encode(request));
  send(first);
  const next = async (): Promise<Result> => (await results.next()).value?.[0];
  return { send, next, end: () => stream?.end(), cancel: () => stream?.cancel() };
}

const model = new ModelKeyspace();
/** All changes, in the order of revisions and keys. */
const events: (Event & { readonly kv: KeyValue })[] = [];
/** The time to live of each lease. */
const leases = new Map<bigint, number>();
let compactRevision = 0;

function commit(changes: Parameters<ModelKeyspace['commit']>[0]): void {
  const before = model.states.at(-1);
  model.commit(changes);
  for (const { key } of changes) {
    const kv = model.states.at(-1)?.get(key);
    const deleted = keyValue.create({ key, modRevision: model.revision });
    events.push({ type: kv ? 0 : 1, kv: kv ?? deleted, prevKv: before?.get(key) });
  }
}

function randomKeyRange(): { readonly key: string; readonly rangeEnd: string } {
  const [key = '', end = ''] = [randomBelow(5), randomBelow(7)].map((at) => 'abcdefg'.charAt(at));
  return { key, rangeEnd: end > key ? end : '' };
}

/** Asserts that a random member returns this response, at the latest revision. */
async function expect(path: string, request: object, expected: object): Promise<void> {
  const { header, ...result } = await call<{ header?: ResponseHeader }>(path, request);
  assert.deepEqual([header?.revision, result], [model.revision, expected], path);
}

const keysOf = (lease: bigint): string[] =>
  model.range(model.revision, '', null).flatMap((kv) => (kv.lease === lease ? [kv.key] : []));

async function change(): Promise<void> {
  const { key, rangeEnd } = randomKeyRange();
  const prevKv = randomBoolean();
  const found = model.range(model.revision, key, rangeEnd || `${key}\0`);
  const lease = [...leases.keys(), 0n, 0n][randomBelow(leases.size + 2)] ?? 0n;
  const kind = randomBelow(10);
  if (kind < 5) {
    const put = putOf(key, `${model.revision}`, { lease, prevKv });
    commit([put]);
    const before = found.find((kv) => kv.key === key);
    await expect('kv/put', put, { prevKv: prevKv ? before : undefined });
  } else if (kind < 8) {
    commit(found.map((kv) => ({ key: kv.key })));
    const prevKvs = prevKv ? found : [];
    await expect('kv/deleterange', { key, rangeEnd, prevKv }, { deleted: found.length, prevKvs });
  } else if (lease === 0n) {
    const [ID, TTL] = [2n ** 62n + BigInt(leases.size), 1000 + randomBelow(1000)];
    if (leases.has(ID)) return;
    leases.set(ID, TTL);
    await expect('lease/grant', { ID, TTL }, { ID, TTL, error: '' });
  } else {
    commit(keysOf(lease).map((name) => ({ key: name })));
    leases.delete(lease);
    await expect('lease/revoke', { ID: lease }, {});
  }
}

/** Checks a lease, which may also have ended or never existed. */
async function checkLease(ID: bigint): Promise<void> {
  const ttl = leases.get(ID) ?? 0;
  const left = await call<LeaseTimeToLiveResponse>('lease/timetolive', { ID, keys: true });
  assert.deepEqual([left.grantedTTL, [...left.keys].sort()], [ttl, keysOf(ID)]);
  assert.ok(ttl === 0 ? left.TTL === -1 : left.TTL > ttl / 2 && left.TTL <= ttl);
  assert.equal((await call<LeaseTimeToLiveResponse>('lease/keepalive', { ID })).TTL, ttl);
}

/** A watch with random options, and the responses that it received. */
class RandomWatch {
  readonly request = watchCreateRequest.create({
    ...randomKeyRange(),
    startRevision: randomBoolean() ? 0 : Math.max(1, model.revision + 5 - randomBelow(30)),
    filters: [[], [], [0], [1]][randomBelow(4)] ?? [],
    prevKv: randomBoolean(),
    progressNotify: randomBoolean(),
  });
  readonly from = this.request.startRevision || model.revision + 1;
  readonly isCompacted = this.from < compactRevision;
  readonly seen: Event[] = [];
  isIdle = false;

  /** Checks a progress notification: the watch must have all events up to its revision. */
  check(revision: number): void {
    const { key, rangeEnd, filters, prevKv } = this.request;
    const matching = events.filter(({ type, kv }) => {
      const isInRange = kv.key >= key && kv.key < (rangeEnd || `${key}\0`);
      const isInTime = kv.modRevision >= this.from && kv.modRevision <= revision;
      return isInRange && isInTime && !filters.includes(type);
    });
    const expected = prevKv ? matching : matching.map((event) => ({ ...event, prevKv: undefined }));
    assert.deepEqual(this.seen, expected, JSON.stringify(this.request));
  }
}

test('keys, leases and watches on three members match a reference model', async () => {
  const at = randomBelow(3);
  const stream = open<WatchResponse>('watch', {}, at);
  const watches = new Map<number | bigint, RandomWatch>();
  /** Reads responses until one satisfies `isLast`, and returns it. */
  const until = async (isLast: (result: WatchResponse) => boolean): Promise<WatchResponse> => {
    for (;;) {
      const result = await stream.next();
      if (!result.created) take(result);
      if (isLast(result)) return result;
    }
  };
  const take = ({ canceled, watchId, events, header, ...result }: WatchResponse): void => {
    const watch = watches.get(watchId);
    watch?.seen.push(...events);
    if (canceled) {
      assert.equal(result.compactRevision, watch?.isCompacted ? compactRevision : 0);
      watches.delete(watchId);
    } else if (events.length === 0) {
      if (watch !== undefined) watch.isIdle = true;
      for (const each of watch ? [watch] : watches.values()) each.check(header?.revision ?? 0);
    } else assert.ok(watch !== undefined, 'a cancelled watch must not receive events');
  };
  for (let round = 0; round < 6; round++) {
    for (let count = 0; count < 20; count++) {
      await change();
      if (randomBelow(4) > 0) continue;
      // This linearizable call brings the member up to the latest revision.
      await call('lease/leases', {}, at);
      const watch = new RandomWatch();
      stream.send({ createRequest: watch.request });
      // Request progress while the new watch may still be catching up.
      stream.send({ progressRequest: {} });
      const { watchId } = await until(({ created }) => created);
      assert.ok(!watches.has(watchId));
      watches.set(watchId, watch);
    }
    // A member sends no progress for a watch whose start revision is in the future.
    while ([...watches.values()].some(({ from }) => from > model.revision)) await change();
    for (const watchId of watches.keys()) {
      if (randomBelow(4) === 0) stream.send({ cancelRequest: { watchId } });
    }
    const progressTimer = setInterval(() => stream.send({ progressRequest: {} }), 5).unref();
    await until(({ watchId, header }) => watchId < 0 && header?.revision === model.revision);
    clearInterval(progressTimer);
    for (const ID of [...[...leases.keys()].slice(-3), 1n]) await checkLease(ID);
    await expect('lease/leases', {}, { leases: Array.from(leases.keys(), (ID) => ({ ID })) });
    compactRevision += 1 + randomBelow(model.revision - compactRevision);
    await expect('kv/compaction', { revision: compactRevision, physical: randomBoolean() }, {});
  }
  for (const watch of watches.values()) {
    if (watch.request.progressNotify) await until(() => watch.isIdle);
    else assert.ok(!watch.isIdle);
  }
});

test('users, roles and permissions read back as they were set', async () => {
  const users = new Map<string, Set<string>>();
  const roles = new Map<string, Map<string, PermissionMessage>>();
  for (let step = 0; step < 120; step++) {
    const [name, role] = [`u${randomBelow(2)}`, `r${randomBelow(2)}`];
    const [user, perms] = [users.get(name), roles.get(role)];
    const { key, rangeEnd } = randomKeyRange();
    const [keys, perm] = [key + rangeEnd, { permType: randomBelow(3), key, range_end: rangeEnd }];
    const options = { noPassword: true };
    const deleteRole = (): void => {
      for (const granted of users.values()) granted.delete(role);
      roles.delete(role);
    };
    const changes = [
      ['user/add', { name, options }, !user, () => users.set(name, new Set())],
      ['user/delete', { name }, user, () => users.delete(name)],
      ['user/grant', { user: name, role }, user && perms, () => user?.add(role)],
      ['user/revoke', { name, role }, user?.has(role), () => user?.delete(role)],
      ['role/add', { name: role }, !perms, () => roles.set(role, new Map())],
      ['role/delete', { role }, perms, deleteRole],
      ['role/grant', { name: role, perm }, perms, () => perms?.set(keys, perm)],
      ['role/revoke', { role, key, rangeEnd }, perms?.has(keys), () => perms?.delete(keys)],
    ] as const;
    const [path, request, isPossible, change] = changes[randomBelow(8)] ?? changes[0];
    if (!isPossible) continue;
    change();
    await expect(`auth/${path}`, request, {});
    if (step % 5 > 0) continue;
    const grantWithoutKey = call('auth/role/grant', { name: role, perm: { ...perm, key: '' } });
    await assert.rejects(grantWithoutKey, /invalid auth management/);
    await expect('auth/user/list', {}, { users: [...users.keys()].sort() });
    await expect('auth/role/list', {}, { roles: [...roles.keys()].sort() });
    for (const [name, granted] of users) {
      await expect('auth/user/get', { name }, { roles: [...granted].sort() });
    }
    for (const [role, granted] of roles) {
      const perm = [...granted].sort().map(([, permission]) => permission);
      await expect('auth/role/get', { role }, { perm });
    }
  }
});

test('the first client to win an election or lock holds it until its key is deleted', async () => {
  const name = 'chair';
  const observer = open<LeaderResponse>('election/observe', { name });
  const winners = new Set<bigint>();
  const enter = (lease: bigint) => {
    const path = randomBoolean() ? 'lock/lock' : 'election/campaign';
    const { next, end, cancel } = open<CampaignResponse>(path, { name, lease });
    end();
    const won = next();
    won.then(() => winners.add(lease)).catch(() => {});
    return { lease, key: `${name}/${lease.toString(16)}`, won, cancel };
  };
  const queue: ReturnType<typeof enter>[] = [];
  for (let lease = 1n; lease < 32n; lease++) {
    const at = queue.length === 0 || randomBoolean() ? queue.length : randomBelow(queue.length);
    const [gone] = queue.splice(at, 1);
    if (gone === undefined) {
      await call('lease/grant', { ID: lease, TTL: 1000 });
      queue.push(enter(lease));
    } else if (randomBoolean()) await call('lease/revoke', { ID: gone.lease });
    else if (at > 0) gone.cancel();
    else {
      const { leader } = await gone.won;
      if (leader === undefined) await call('lock/unlock', { key: gone.key });
      // A client that has lost the response resigns again.
      else for (const _ of ['first', 'again']) await call('election/resign', { leader });
      const late = call('election/proclaim', { leader, value: 'late' });
      await assert.rejects(late, /election: not leader|must be provided/);
    }
    const all = { key: `${name}/`, rangeEnd: `${name}0`, countOnly: true };
    while ((await call<RangeResponse>('kv/range', all)).count !== queue.length);
    assert.ok(queue.slice(1).every((candidate) => !winners.has(candidate.lease)));
    if (at > 0) continue;
    const [first] = queue;
    const leaderCall = call<LeaderResponse>('election/leader', { name });
    if (first === undefined) await assert.rejects(leaderCall, /election: no leader/);
    else {
      const { leader } = await first.won;
      const { kv } = await observer.next();
      assert.deepEqual([kv?.key, kv?.lease, (await leaderCall).kv], [first.key, first.lease, kv]);
      if (leader === undefined) continue;
      const again = { name, lease: first.lease, value: 'here' };
      if (randomBoolean()) await call('election/proclaim', { leader, value: 'here' });
      else
        assert.deepEqual((await call<CampaignResponse>('election/campaign', again)).leader, leader);
      assert.equal((await observer.next()).kv?.value, 'here');
    }
  }
});

test('a watch that allows fragments receives large responses in parts', async () => {
  const range = { key: 'long/', rangeEnd: 'long0' };
  const watches = [true, false].map((fragment) => {
    const createRequest = watchCreateRequest.create({ ...range, prevKv: true, fragment });
    return { fragment, ...open<WatchResponse>('watch', { createRequest }) };
  });
  for (const { next } of watches) assert.ok((await next()).created);
  const value = 'x'.repeat(1_000_000);
  for (const name of 'abc') await call('kv/put', { key: `long/${name}`, value });
  // Read the puts before the deletion, because a member that lags would send both in one message.
  for (const { next } of watches) {
    for (let puts = 0; puts < 3;) puts += (await next()).events.length;
  }
  await call('kv/deleterange', range);
  for (const { fragment, next } of watches) {
    const parts = [await next()];
    while (parts.at(-1)?.fragment) parts.push(await next());
    assert.equal(parts.length, fragment ? 2 : 1);
    assert.equal(parts.flatMap(({ events }) => events).length, 3);
  }
});

test('a watch still receives events after the client half-closes its stream', async () => {
  const createRequest = watchCreateRequest.create({ key: 'last' });
  const { next, end } = open<WatchResponse>('watch', { createRequest });
  end();
  assert.equal((await next()).created, true);
  await call('kv/put', { key: 'last', value: 'news' });
  assert.equal((await next()).events[0]?.kv?.value, 'news');
  // Make the first member apply the put now, because the following tests leave it without a quorum.
  await call('kv/range', { key: 'last' }, 0);
});

test('when the leader is lost, only the streams that require a leader are ended', async () => {
  const ended: string[] = [];
  const open = (path: string, hasleader: string): Promise<unknown> =>
    new Promise((resolve) => {
      const onEnd = (error: unknown): void => resolve(ended.push(`${hasleader}: ${error}`));
      const metadata = ['hasleader', hasleader];
      clients[0]?.stream(`/etcdserverpb.${path}`, { metadata }, { onMessage() {}, onEnd });
    });
  const paths = ['Watch/Watch', 'Lease/LeaseKeepAlive'];
  for (const path of paths) void open(path, 'false');
  const ending = paths.map((path) => open(path, 'true'));
  await Promise.all([members.kill(1), members.kill(2)]);
  await Promise.all(ending);
  assert.equal(ended.length, 2);
  for (const end of ended) assert.match(end, /^true: .*no leader/);
});

test('without a leader, calls with require-leader metadata are rejected, even if they could be served locally', async () => {
  const options = { metadata: ['hasleader', 'true'] };
  for (const path of ['KV/Put', 'Maintenance/Status', 'Auth/Authenticate']) {
    const result = clients[0]?.unary(`/etcdserverpb.${path}`, Buffer.alloc(0), options);
    await assert.rejects(async () => result, { code: 14, message: 'etcdserver: no leader' });
  }
  const headers = { 'Grpc-Metadata-Hasleader': 'true' };
  const url = `http://127.0.0.1:${members.ports[0]}/v3/maintenance/status`;
  assert.equal((await fetch(url, { method: 'POST', headers, body: '{}' })).status, 503);
});

test('serializable reads are served without a leader', async () => {
  const range = { key: 'last', serializable: true };
  const { kvs } = await call<RangeResponse>('kv/range', range, 0);
  assert.equal(kvs[0]?.value, 'news');
  const request = { success: [{ requestRange: range }] };
  const { responses } = await call<TxnResponse>('kv/txn', request, 0);
  assert.deepEqual(responses[0]?.responseRange?.kvs, kvs);
});
