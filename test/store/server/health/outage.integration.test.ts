/** Members that cannot apply the log, on virtual time. */

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Rng } from '../../../../src/lab/model/rng.ts';
import { authenticateRequest } from '../../../../src/store/api/auth.ts';
import { leaderRequest, lockRequest } from '../../../../src/store/api/concurrency.ts';
import { doctorMethod } from '../../../../src/store/api/doctor.ts';
import {
  compactionRequest,
  deleteRangeRequest,
  putRequest,
  rangeRequest,
  rangeResponse,
} from '../../../../src/store/api/kv.ts';
import { leaseGrantRequest, leaseRequest } from '../../../../src/store/api/lease.ts';
import { healthCheckResponse } from '../../../../src/store/api/maintenance.ts';
import { watchCreateRequest, watchRequest } from '../../../../src/store/api/watch.ts';
import { userAgent } from '../../../../src/store/rpc/grpc/user-agent.ts';
import { MemberState } from '../../../../src/store/server/state/member-state.ts';
import { Connection } from '../../../rigs/store-simulator/connection.ts';
import type { Machine } from '../../../rigs/store-simulator/machine.ts';
import { memberAt, WanCluster, type WanOptions } from '../wan-cluster.ts';

const empty = new Uint8Array(0);
const read = rangeRequest.encode({ key: 'key' });
const localRead = rangeRequest.encode({ key: 'key', serializable: true });
const watch = watchRequest.encode({ createRequest: watchCreateRequest.create({ key: 'key' }) });
const rejected = /etcdserver: (no leader|unhealthy cluster)$/;
const ownClient = { 'user-agent': userAgent };
const lockPath = '/v3lockpb.Lock/Lock';

async function startCluster(options: Partial<WanOptions> = {}): Promise<WanCluster> {
  const thresholds = {
    reserveBytes: 40_000,
    leastFileBytes: 1000,
    memtableBytes: 20_000,
    segmentBytes: 20_000,
  };
  const cluster = await WanCluster.bootstrap({
    size: 3,
    linkOf: () => ({}),
    thresholds,
    ...options,
  });
  await cluster.advance(1000);
  return cluster;
}

const call = (cluster: WanCluster, machine: Machine, path: string, request: Uint8Array) =>
  cluster.within(2000, cluster.begin(machine, path, request, { metadata: ownClient }), path);

function keepWriting(cluster: WanCluster, machine: Machine, bytes = 5000): () => void {
  const rng = new Rng(1);
  return cluster.world.clock.every(100, () => {
    const request = putRequest.encode({ key: 'key', value: rng.bytes(bytes).toString('latin1') });
    cluster.begin(machine, 'KV/Put', request).catch(() => {});
  });
}

/** Starts a call without a deadline, and records its messages and its error. */
function open({ process }: Machine, path: string, request: Uint8Array) {
  assert.ok(process?.frontend);
  const result = { path, messages: [] as Buffer[], error: '' };
  const connection = new Connection(process, process.frontend, Number.POSITIVE_INFINITY);
  connection.metadata = ownClient;
  const sender = connection.call(path, {
    credentials: null,
    timeoutMs: Number.POSITIVE_INFINITY,
    onMessage: (message) => result.messages.push(message),
    onEnd: (error) => {
      result.error = `${error?.code}: ${error?.message}`;
    },
  });
  sender.send(request);
  return result;
}

const outagesOf = ({ world }: WanCluster): number =>
  world.reached.get('a member is out of service') ?? 0;

/** Makes the member's state machine await `delay` before each batch of commands. */
function delayCommands(t: TestContext, { process }: Machine, delay: () => Promise<void>): void {
  assert.ok(process?.frontend);
  const { machine } = process.frontend;
  const { prepare } = MemberState.prototype;
  t.mock.method(MemberState.prototype, 'prepare', function (this: MemberState) {
    if (this.machine !== machine) return prepare.call(this);
    return delay().then(() => prepare.call(this));
  });
}

/** Fault injectors. Each starts its fault, and returns a function that removes it. */
const faults = {
  'a full disk'({ volume }) {
    volume.fill(true);
    return () => volume.release();
  },
  'a frozen disk': ({ volume }) => volume.freeze(),
  'a hung state machine'(machine, { world }, t) {
    let isOver = false;
    delayCommands(t, machine, () => world.when(() => isOver));
    return () => {
      isOver = true;
    };
  },
  'a partition'({ address }, { hosts }) {
    hosts.partition([address]);
    return () => hosts.partition([]);
  },
} satisfies Record<string, (machine: Machine, cluster: WanCluster, t: TestContext) => () => void>;

for (const [fault, begin] of Object.entries(faults)) {
  for (const role of ['leader', 'follower']) {
    test(`a ${role} with ${fault} aborts open calls and rejects new ones until it has caught up`, async (t) => {
      const cluster = await startCluster();
      const [leader, follower] = cluster.byRole;
      const [victim, other] = role === 'leader' ? [leader, follower] : [follower, leader];
      const lock = lockRequest.encode({ name: 'lock' });
      await call(cluster, other, lockPath, lock);
      const resumable = [
        ['/etcdserverpb.Watch/Watch', watch],
        ['/etcdserverpb.Lease/LeaseKeepAlive', leaseRequest.encode({ ID: 1n })],
      ] as const;
      const waiting = [
        ['/v3electionpb.Election/Observe', leaderRequest.encode({ name: 'lock' })],
        ['/v3electionpb.Election/Campaign', lock],
        [lockPath, lock],
      ] as const;
      // A partitioned member keeps the calls that clients do not repeat: see network-outage.integration.test.ts.
      const requests = fault === 'a partition' ? resumable : [...resumable, ...waiting];
      const calls = requests.map(([path, request]) => open(victim, path, request));
      const health = open(victim, '/grpc.health.v1.Health/Watch', empty);
      await cluster.advance(100);

      const end = begin(victim, cluster, t);
      keepWriting(cluster, other);
      await cluster.advance(2500);
      calls.push(open(victim, '/etcdserverpb.KV/Range', read));
      await cluster.advance(3500);

      for (const { path, error } of calls) assert.match(error, /^14: .* out of service/, path);
      const put = ['KV/Put', putRequest.encode({ key: 'rejected' })] as const;
      for (const [path, request] of [...requests, put, ['KV/Range', read] as const])
        await assert.rejects(call(cluster, victim, path, request), rejected);
      await call(cluster, victim, 'Maintenance/Status', empty);
      await cluster.within(5000, cluster.begin(victim, doctorMethod, empty));
      await call(cluster, other, 'KV/Put', putRequest.encode({ key: 'key' }));

      end();
      await cluster.until('returning to service', () => health.messages.length === 3, 15_000);
      const request = rangeRequest.encode({ key: 'rejected' });
      assert.equal((await cluster.call(2000, victim, 'KV/Range', request, rangeResponse)).count, 0);
      const statuses = health.messages.map((bytes) => healthCheckResponse.decode(bytes).status);
      assert.deepEqual([statuses, outagesOf(cluster)], [[1, 2, 1], 1]);
    });
  }
}

for (const fault of ['a full disk', 'a frozen disk', 'a hung state machine'] as const) {
  test(`no member takes itself out of service if all members have ${fault}`, async (t) => {
    const cluster = await startCluster();
    keepWriting(cluster, cluster.byRole[1]);
    for (const machine of cluster.machines) faults[fault](machine, cluster, t);
    await cluster.advance(10_000);
    assert.equal(outagesOf(cluster), 0);
  });
}

test('a member is not taken out of service just because all other members are stopped', async () => {
  const cluster = await startCluster();
  for (const machine of cluster.machines.slice(1)) machine.kill(false);
  await cluster.advance(20_000);
  assert.equal(outagesOf(cluster), 0);
});

test('a follower that applies entries slowly stays in service', async (t) => {
  const cluster = await startCluster();
  const [leader, follower] = cluster.byRole;
  delayCommands(t, follower, () => cluster.world.sleep(1500));
  keepWriting(cluster, leader, 10);
  await cluster.advance(30_000);
  assert.ok(memberAt(follower).revision < memberAt(leader).revision - 10);
  assert.equal(outagesOf(cluster), 0);
});

for (const [fault, begin] of Object.entries(faults)) {
  test(`a follower serves again within a second each time that ${fault} ends`, async (t) => {
    const cluster = await startCluster();
    const [leader, follower] = cluster.byRole;
    const member = memberAt(follower);
    keepWriting(cluster, leader, 2000);
    for (let round = 0; round < 3; round++) {
      const end = begin(follower, cluster, t);
      await cluster.until('leaving service', () => member.outage !== null);
      end();
      t.mock.restoreAll();
      const { commitIndex } = memberAt(leader).replica.status();
      await cluster.until('catching up', () => member.replica.status().appliedIndex >= commitIndex);
      await cluster.until('returning to service', () => member.outage === null, 1000);
      await call(cluster, follower, 'KV/Range', read);
    }
  });
}

test('a stalled follower returns to service when its reads succeed, even if they are slow', async (t) => {
  const cluster = await startCluster();
  const [leader, follower] = cluster.byRole;
  let delayMs = 5000;
  delayCommands(t, follower, () => cluster.world.sleep(delayMs));
  keepWriting(cluster, leader, 10);
  await cluster.until('leaving service', () => memberAt(follower).outage !== null);
  delayMs = 1500;
  await cluster.until('returning to service', () => memberAt(follower).outage === null, 10_000);
});

test('an overloaded follower that sheds all requests is not treated as stalled', async (t) => {
  const cluster = await startCluster();
  const { replica } = memberAt(cluster.byRole[1]);
  t.mock.getter(replica, 'openRequests', () => Number.POSITIVE_INFINITY);
  await cluster.advance(10_000);
  assert.equal(outagesOf(cluster), 0);
});

test('a follower that restarts on a full disk answers Status', async () => {
  const cluster = await startCluster();
  const [leader, follower] = cluster.byRole;
  follower.volume.fill(false);
  keepWriting(cluster, leader);
  await cluster.advance(3000);
  follower.kill(false);
  follower.start();
  await cluster.until('opening the client port', () => Boolean(follower.process?.frontend), 10_000);
  await call(cluster, follower, 'Maintenance/Status', empty);
  await assert.rejects(call(cluster, follower, 'KV/Range', read), rejected);
});

test('a partitioned member rejects waiting and new logins', async () => {
  const cluster = await startCluster();
  const [, follower] = cluster.byRole;
  const request = authenticateRequest.encode({ name: 'user' });
  const logIn = () =>
    cluster.begin(follower, 'Auth/Authenticate', request, { metadata: ownClient });
  cluster.hosts.partition([follower.address]);
  await assert.rejects(cluster.within(4500, logIn()), /Authenticate: .* no leader/);
  await assert.rejects(cluster.within(10, logIn()), /Authenticate: .* no leader/);
});

test('a follower is out of service during a long snapshot transfer', async () => {
  const linkOf: WanOptions['linkOf'] = (...ends) =>
    ends.join().includes('n3') ? { bitsPerSecond: 1e6 } : {};
  const cluster = await startCluster({
    linkOf,
    flags: ['--snapshot-count=10', '--snapshot-catchup-entries=1'],
  });
  const [first, , far] = cluster.machines as [Machine, Machine, Machine];
  cluster.hosts.partition([far.address]);
  const stop = keepWriting(cluster, first, 10_000);
  await cluster.advance(20_000);
  stop();
  cluster.hosts.partition([]);
  await cluster.until('reconnecting to the leader', () => memberAt(far).replica.leader !== null);
  await cluster.advance(5000);
  await assert.rejects(call(cluster, far, 'KV/Range', read), rejected);
  await cluster.until('returning to service', () => memberAt(far).outage === null);
  assert.deepEqual([far.process?.counts.snapshots, outagesOf(cluster)], [1, 1]);
});

test('a follower with a full disk serves calls that free space, but no stale reads', async () => {
  const cluster = await startCluster();
  const [leader, follower] = cluster.byRole;
  follower.volume.fill(true);
  keepWriting(cluster, leader);
  await cluster.until('detecting the full disk', () => memberAt(follower).outage === 'diskFull');
  await assert.rejects(call(cluster, follower, 'KV/Range', localRead), rejected);
  await call(cluster, follower, 'KV/DeleteRange', deleteRangeRequest.encode({ key: 'key' }));
  const { revision } = memberAt(leader);
  await call(cluster, follower, 'KV/Compact', compactionRequest.encode({ revision }));
  await call(cluster, follower, 'Maintenance/Alarm', empty);
  await cluster.within(5000, cluster.begin(follower, 'Maintenance/Defragment', empty));
});

test('a partitioned member serves serializable reads', async () => {
  const cluster = await startCluster();
  const [, follower] = cluster.byRole;
  cluster.hosts.partition([follower.address]);
  await cluster.until('detecting the partition', () => memberAt(follower).outage === 'partitioned');
  await call(cluster, follower, 'KV/Range', localRead);
  await call(cluster, follower, 'KV/RangeStream', localRead);
});

test('a Lock call interrupted by an outage keeps its key, so that its client can acquire the lock on another member', async () => {
  const cluster = await startCluster();
  const [leader, follower] = cluster.byRole;
  const lockWith = (lease: bigint) => lockRequest.encode({ name: 'lock', lease });
  for (const ID of [1n, 2n])
    await call(cluster, leader, 'Lease/LeaseGrant', leaseGrantRequest.encode({ ID, TTL: 60 }));
  await call(cluster, leader, lockPath, lockWith(1n));
  const waiter = open(follower, lockPath, lockWith(2n));
  await cluster.advance(100);
  const thaw = follower.volume.freeze();
  keepWriting(cluster, leader, 10);
  await cluster.until('aborting the Lock call', () => waiter.error !== '');
  await call(cluster, leader, 'Lease/LeaseRevoke', leaseRequest.encode({ ID: 1n }));
  await call(cluster, leader, lockPath, lockWith(2n));

  thaw();
  await cluster.advance(10_000);

  const request = rangeRequest.encode({ key: 'lock/2' });
  assert.equal((await cluster.call(1000, leader, 'KV/Range', request, rangeResponse)).count, 1);
});

test('a follower whose disk fills up revokes the lease that it created for a waiting Lock call', async () => {
  const cluster = await startCluster();
  const [leader, follower] = cluster.byRole;
  const lock = lockRequest.encode({ name: 'lock' });
  await call(cluster, leader, lockPath, lock);
  open(follower, lockPath, lock);
  const leaseCount = (): number => [...memberAt(leader).machine.leases.all()].length;
  await cluster.until('granting the lease', () => leaseCount() === 2);
  await cluster.advance(100);
  follower.volume.fill(true);
  keepWriting(cluster, leader);
  await cluster.until('revoking the lease', () => leaseCount() === 1, 6000);
});

test('a write that is in flight when its member leaves service still succeeds', async (t) => {
  const cluster = await startCluster();
  const [leader] = cluster.byRole;
  const end = faults['a hung state machine'](leader, cluster, t);
  const put = cluster.begin(leader, 'KV/Put', putRequest.encode({ key: 'key' }));
  put.catch(() => {});
  await cluster.advance(5000);
  assert.equal(outagesOf(cluster), 1);
  end();
  await cluster.within(1000, put);
});

test('a Lock call that is cancelled during a partition keeps its key, which its client may be using on another member', async () => {
  const cluster = await startCluster();
  const [leader, follower] = cluster.byRole;
  const lockWith = (lease: bigint) => lockRequest.encode({ name: 'lock', lease });
  for (const ID of [1n, 2n])
    await call(cluster, leader, 'Lease/LeaseGrant', leaseGrantRequest.encode({ ID, TTL: 60 }));
  await call(cluster, leader, lockPath, lockWith(1n));
  const waiter = cluster.begin(follower, lockPath, lockWith(2n), { timeoutMs: 6000 });
  waiter.catch(() => {});
  await cluster.advance(100);
  cluster.hosts.partition([follower.address]);
  await assert.rejects(cluster.within(7000, waiter), /deadline exceeded/);
  await call(cluster, leader, 'Lease/LeaseRevoke', leaseRequest.encode({ ID: 1n }));
  await call(cluster, leader, lockPath, lockWith(2n));

  cluster.hosts.partition([]);
  await cluster.advance(10_000);

  const request = rangeRequest.encode({ key: 'lock/2' });
  assert.equal((await cluster.call(1000, leader, 'KV/Range', request, rangeResponse)).count, 1);
});
