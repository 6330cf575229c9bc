import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClusterReplica } from '../../src/cluster/replica/cluster-replica.ts';
import { VirtualClock } from '../../src/lab/model/time/virtual-clock.ts';
import { asNodeId, defaultSettings, membershipOf } from '../../src/raft/index.ts';
import {
  add,
  followersOf,
  leaderAndFollower,
  leaderOf,
  resultOf,
  Sum,
  SumMemoryStore,
  submit,
  sum,
  withLeader,
  withSessions,
} from './replica-cluster.ts';

const settings = {
  ...defaultSettings,
  snapshotEntries: 20,
  trailingEntries: 2,
  maxSnapshotChunkBytes: 1,
};

test('a partitioned replica catches up from a snapshot and serves requests', async () => {
  const cluster = await withLeader(3, { settings });
  const { leader, follower } = leaderAndFollower(cluster);
  cluster.shouldDrop = ({ from, to }) => from === follower.id || to === follower.id;
  for (let i = 0; i < 60; i++) await submit(cluster, leader, add(1), 20);
  cluster.shouldDrop = () => false;
  await cluster.clock.advance(2000);
  assert.ok(cluster.sent.some(({ kind }) => kind === 'snapshotRequest'));
  assert.equal(follower.machine.total, 60);
  assert.equal(resultOf(await submit(cluster, follower, sum)), 60);
});

test('a slow snapshot read delays the state machine but not the Raft core', async () => {
  const waiting: (() => void)[] = [];
  const cluster = await withLeader(3, {
    settings,
    store: () => {
      const store = new SumMemoryStore();
      const read = store.readSnapshot.bind(store);
      store.readSnapshot = (index, offset, maxBytes, done) => {
        if (maxBytes === Number.POSITIVE_INFINITY) {
          waiting.push(() => read(index, offset, maxBytes, done));
        } else read(index, offset, maxBytes, done);
      };
      return store;
    },
  });
  const { leader, follower } = leaderAndFollower(cluster);
  cluster.shouldDrop = ({ from, to }) => from === follower.id || to === follower.id;
  for (let i = 0; i < 60; i++) await submit(cluster, leader, add(1), 20);
  cluster.shouldDrop = () => false;
  await cluster.clock.advance(2000);
  await submit(cluster, leader, add(1), 50);
  assert.equal(waiting.length, 1);
  assert.equal(follower.machine.total, 0, 'no entry is applied before the snapshot is restored');
  waiting[0]?.();
  await cluster.clock.advance(200);
  assert.equal(follower.machine.total, 61, 'the snapshot and the later entries are applied');
});

test('a pending snapshot restore succeeds even if the store replaces that snapshot with a newer one', async () => {
  const reading: (() => void)[] = [];
  const halts: string[] = [];
  const cluster = await withLeader(3, {
    settings,
    observer: () => ({ onHalted: (reason) => halts.push(reason) }),
    store: () => {
      const store = new SumMemoryStore();
      const read = store.readSnapshot.bind(store);
      // Each read captures the store's contents when it is issued, and completes after a delay.
      store.readSnapshot = (index, offset, maxBytes, done) =>
        read(index, offset, maxBytes, (part) => {
          if (maxBytes === Number.POSITIVE_INFINITY) reading.push(() => done(part));
          else done(part);
        });
      return store;
    },
  });
  const { leader, follower } = leaderAndFollower(cluster);
  for (let snapshot = 1; snapshot <= 3; snapshot++) {
    cluster.shouldDrop = ({ from, to }) => from === follower.id || to === follower.id;
    for (let i = 0; i < 60; i++) await submit(cluster, leader, add(1), 20);
    cluster.shouldDrop = () => false;
    await cluster.clock.advance(2000);
    assert.equal(reading.length, snapshot);
  }
  for (const done of reading) done();
  await cluster.clock.advance(10);
  assert.deepEqual(halts, []);
  assert.equal(follower.machine.total, 180);
});

test('a replica restarts from the snapshot and log in its store', async () => {
  const stores = new Map<string, SumMemoryStore>();
  const cluster = await withLeader(1, {
    settings,
    store: (id) => {
      const store = new SumMemoryStore();
      stores.set(id, store);
      return store;
    },
  });
  const [member] = cluster.members;
  assert.ok(member !== undefined);
  for (let i = 0; i < 50; i++) await submit(cluster, member, add(1), 20);
  member.replica.stop();
  const store = stores.get(member.id);
  assert.ok(store !== undefined);
  const { entries, snapshot } = await store.load();
  assert.ok(snapshot !== null && entries.length < 30, `${entries.length} entries are kept`);

  const machine = new Sum();
  const clock = new VirtualClock();
  await ClusterReplica.start<number, 'sum', number>({
    id: asNodeId(member.id),
    membership: membershipOf([asNodeId(member.id)]),
    seed: 99,
    settings,
    machine: withSessions(machine),
    sizeOf: () => 8,
    store,
    transport: { send: () => {} },
    clock,
  });
  await clock.advance(2000);
  assert.equal(machine.total, 50);
});

test('membership changes and leadership transfers succeed while clients are being served', async () => {
  const cluster = await withLeader(5, { settings, voters: 3 });
  const leader = leaderOf(cluster) ?? assert.fail('no leader was elected');
  const others = cluster.members.filter((member) => member !== leader);
  const [newcomer, ...rest] = others.filter(({ id }) => id === 'n4' || id === 'n5');
  assert.ok(newcomer !== undefined && rest.length === 1);
  for (let i = 0; i < 40; i++) await submit(cluster, leader, add(1), 20);
  const voters = [leader.id, 'n4', 'n5'].map(asNodeId);
  const changed = leader.replica.changeMembership(voters);
  await cluster.clock.advance(3000);
  assert.deepEqual(await changed, { kind: 'done' });
  assert.equal(newcomer.machine.total, 40);

  const left = leader.replica.leave();
  await cluster.clock.advance(500);
  await left;
  const successor = cluster.members.find(
    (member) => member !== leader && member.replica.status().role === 'leader',
  );
  assert.ok(successor !== undefined && voters.includes(asNodeId(successor.id)));
  assert.equal(resultOf(await submit(cluster, successor, add(2))), 42);
});

test("an admin request to a follower is rejected with the leader's ID", async () => {
  const cluster = await withLeader(3);
  const [follower] = followersOf(cluster);
  const outcome = follower?.replica.transferLeadership();
  await cluster.clock.advance(10);
  assert.deepEqual(await outcome, {
    kind: 'refused',
    refusal: { kind: 'notLeader', definite: true, leader: leaderOf(cluster)?.id },
  });
});
