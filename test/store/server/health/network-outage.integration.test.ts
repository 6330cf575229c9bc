/** Calls during an outage of the whole peer network, which a member cannot tell from its own isolation. */

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { authenticateRequest } from '../../../../src/store/api/auth.ts';
import { lockRequest } from '../../../../src/store/api/concurrency.ts';
import { putRequest, rangeRequest } from '../../../../src/store/api/kv.ts';
import { watchCreateRequest, watchRequest } from '../../../../src/store/api/watch.ts';
import { MemberState } from '../../../../src/store/server/state/member-state.ts';
import { Connection } from '../../../rigs/store-simulator/connection.ts';
import type { Machine } from '../../../rigs/store-simulator/machine.ts';
import { type CallSettings, memberAt, WanCluster } from '../wan-cluster.ts';

const goClient = { 'client-api-version': '3.6' };
const requests = {
  'KV/Range': rangeRequest.encode({ key: 'key' }),
  'KV/Put': putRequest.encode({ key: 'key' }),
  'Auth/Authenticate': authenticateRequest.encode({ name: 'user' }),
};

/** Starts three members. `cut` blocks all their links, and returns a function that restores them. */
async function startCluster() {
  const cluster = await WanCluster.bootstrap({ size: 3, linkOf: () => ({}) });
  await cluster.advance(1000);
  const cut = (): (() => void) => {
    cluster.hosts.partitionAll();
    return () => cluster.hosts.partition([]);
  };
  const untilOutOfService = (machines = cluster.machines) =>
    cluster.until('leaving service', () => machines.every((it) => memberAt(it).outage !== null));
  return { cluster, cut, untilOutOfService };
}

/**
 * Makes a call as etcd's Go client does (client/v3/retry_interceptor.go): 100 attempts, round-robin, with a pause of
 * 25 ms after each quorum of endpoints. Resolves to `ok` or the last error.
 */
async function callAsGoClient(
  cluster: WanCluster,
  endpoints: readonly Machine[],
  path: 'KV/Range' | 'KV/Put',
  timeoutMs: number,
): Promise<string> {
  const deadlineMs = cluster.nowMs + timeoutMs;
  const quorum = Math.floor(endpoints.length / 2) + 1;
  const retried = path === 'KV/Range' ? /./ : /there is no connection available$/;
  let result = '';
  for (let attempt = 0; attempt < 100 && cluster.nowMs < deadlineMs; attempt++) {
    const machine = endpoints[attempt % endpoints.length] as Machine;
    const settings = { metadata: goClient, timeoutMs: deadlineMs - cluster.nowMs };
    result = await resultOf(cluster.begin(machine, path, requests[path], settings));
    if (result === 'ok' || !retried.test(result)) break;
    if ((attempt + 1) % quorum === 0) await cluster.world.sleep(25);
  }
  return result;
}

const resultOf = (call: Promise<unknown>): Promise<string> => call.then(() => 'ok', String);

/** Keeps a member from applying commands. Returns a function that lets it continue. */
function stall(t: TestContext, { world }: WanCluster, { process }: Machine): () => void {
  let isOver = false;
  const { prepare } = MemberState.prototype;
  t.mock.method(MemberState.prototype, 'prepare', function (this: MemberState) {
    if (isOver || this.machine !== process?.frontend?.machine) return prepare.call(this);
    return world.when(() => isOver).then(() => prepare.call(this));
  });
  return () => {
    isOver = true;
  };
}

/** Opens a watch, and records its messages and its end. */
function openWatch({ process }: Machine, metadata: CallSettings['metadata'] = {}) {
  assert.ok(process?.frontend);
  const watch = { messages: 0, end: '' };
  const connection = new Connection(process, process.frontend, Number.POSITIVE_INFINITY);
  connection.metadata = metadata;
  const sender = connection.call('/etcdserverpb.Watch/Watch', {
    credentials: null,
    timeoutMs: Number.POSITIVE_INFINITY,
    onMessage: () => watch.messages++,
    onEnd: (error) => {
      watch.end = `${error?.message}`;
    },
  });
  sender.send(watchRequest.encode({ createRequest: watchCreateRequest.create({ key: 'key' }) }));
  return watch;
}

for (const [timeoutMs, outageMs] of [
  [10_000, 5000],
  [60_000, 45_000],
  [Number.POSITIVE_INFINITY, 300_000],
] as const) {
  test(`reads and writes of etcd's Go client with a timeout of ${timeoutMs} ms outlast ${outageMs} ms without a peer network`, async () => {
    const { cluster, cut, untilOutOfService } = await startCluster();
    const restore = cut();
    await untilOutOfService();
    const calls = [cluster.machines, cluster.machines.slice(0, 1)].flatMap((endpoints) => [
      callAsGoClient(cluster, endpoints, 'KV/Range', timeoutMs),
      callAsGoClient(cluster, endpoints, 'KV/Put', timeoutMs),
    ]);
    await cluster.advance(outageMs);
    restore();
    assert.deepEqual(await cluster.within(15_000, Promise.all(calls)), ['ok', 'ok', 'ok', 'ok']);
  });
}

for (const [timeoutMs, limitMs] of [
  [200, 50],
  [5000, 300],
  [Number.POSITIVE_INFINITY, 7100],
] as const) {
  test(`etcd's Go client with a timeout of ${timeoutMs} ms fails over from an isolated member within ${limitMs} ms`, async () => {
    const { cluster, untilOutOfService } = await startCluster();
    const [leader, follower] = cluster.byRole;
    cluster.hosts.partition([follower.address]);
    await untilOutOfService([follower]);
    for (const path of ['KV/Range', 'KV/Put'] as const) {
      const call = callAsGoClient(cluster, [follower, leader], path, timeoutMs);
      assert.equal(await cluster.within(limitMs, call), 'ok');
    }
  });
}

test("a write of etcd's Go client that has waited in vain for a leader is retried", async () => {
  const { cluster, cut } = await startCluster();
  const [, follower] = cluster.byRole;
  const restore = cut();
  await cluster.until('losing the leader', () => memberAt(follower).replica.leader === null);
  const write = callAsGoClient(cluster, [follower], 'KV/Put', 60_000);
  await cluster.advance(20_000);
  restore();
  assert.equal(await cluster.within(15_000, write), 'ok');
});

test("a read of etcd's Go client outlasts a stall of its only endpoint", async (t) => {
  const { cluster } = await startCluster();
  const [leader, follower] = cluster.byRole;
  const resume = stall(t, cluster, follower);
  await cluster.within(1000, cluster.begin(leader, 'KV/Put', requests['KV/Put']));
  const read = callAsGoClient(cluster, [follower], 'KV/Range', Number.POSITIVE_INFINITY);
  await cluster.advance(12_000);
  assert.equal(memberAt(follower).outage, 'stalled');
  resume();
  assert.equal(await cluster.within(1000, read), 'ok');
});

test('calls of a client that may not retry wait for a leader, as in etcd', async () => {
  const { cluster, cut, untilOutOfService } = await startCluster();
  const restore = cut();
  await untilOutOfService();
  const calls = Object.entries(requests).map(([path, request]) =>
    resultOf(cluster.begin(cluster.machines[0] as Machine, path, request)),
  );
  await cluster.advance(1000);
  restore();
  const [read, write, login] = await cluster.within(7000, Promise.all(calls));
  assert.deepEqual([read, write], ['ok', 'ok']);
  assert.match(`${login}`, /authentication is not enabled/);
});

test('a waiting Lock call and watches without require-leader survive an outage of the peer network', async () => {
  const { cluster, cut, untilOutOfService } = await startCluster();
  const [leader, follower] = cluster.byRole;
  const lock = lockRequest.encode({ name: 'lock' });
  await cluster.within(1000, cluster.begin(leader, '/v3lockpb.Lock/Lock', lock));
  const waiter = resultOf(
    cluster.begin(follower, '/v3lockpb.Lock/Lock', lock, { metadata: goClient }),
  );
  const watches = cluster.machines.map((machine) => openWatch(machine));
  await cluster.advance(100);
  const restore = cut();
  await untilOutOfService();
  watches.push(openWatch(follower));
  await cluster.advance(10_000);
  restore();
  await cluster.advance(10_000);

  await cluster.within(1000, cluster.begin(leader, 'KV/Put', requests['KV/Put']));
  await cluster.advance(100);
  for (const watch of watches) assert.deepEqual(watch, { messages: 2, end: '' });
  assert.equal(await Promise.race([waiter, 'waiting']), 'waiting');
});

test('a member that needs a second to catch up after a partition keeps its watches', async (t) => {
  const { cluster, untilOutOfService } = await startCluster();
  const [leader, follower] = cluster.byRole;
  const watch = openWatch(follower);
  cluster.hosts.partition([follower.address]);
  await untilOutOfService([follower]);
  await cluster.within(1000, cluster.begin(leader, 'KV/Put', requests['KV/Put']));
  const resume = stall(t, cluster, follower);
  cluster.hosts.partition([]);
  await cluster.until('finding the leader', () => memberAt(follower).replica.leader !== null);
  await cluster.advance(1000);
  resume();
  await cluster.advance(5000);
  assert.deepEqual(watch, { messages: 2, end: '' });
});

test('a watch that requires a leader ends after three seconds without one, as in etcd', async () => {
  const { cluster, cut } = await startCluster();
  const [, follower] = cluster.byRole;
  const watch = openWatch(follower, { hasleader: 'true' });
  await cluster.advance(100);
  cut();
  await cluster.until('losing the leader', () => memberAt(follower).replica.leader === null);
  await cluster.advance(2700);
  assert.equal(watch.end, '');
  await cluster.advance(1000);
  assert.match(watch.end, /no leader/);
});
