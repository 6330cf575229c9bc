/** Regression tests for bugs found in the Raft core. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type AppendRequest,
  asLogIndex,
  asNodeId,
  asRequestId,
  asTerm,
  type SnapshotRequest,
} from '../../src/raft/index.ts';
import { entriesOf, message, TestCluster, TestNode, testSettings } from './cluster.ts';

const three = ['n1', 'n2', 'n3'];
const { min, max } = testSettings.electionTimeoutTicks;

test("a follower that becomes the sole voter still respects the leader's lease", () => {
  const settings = { ...testSettings, leaseReads: true };
  const cluster = TestCluster.of(['n1', 'n2'], { settings });
  const leader = cluster.elect('n1');
  cluster.run(4);
  const other = cluster.node('n2');
  leader.changeMembership(['n2']);
  for (let i = 0; i < 20 && other.raft.status().membership.voters.length > 1; i++) {
    cluster.deliverRound();
  }
  for (let i = 0; i < 20 && other.raft.status().membership.outgoing.length > 0; i++) {
    cluster.deliverRound();
  }
  assert.equal(leader.role, 'leader', 'n1 does not know yet that the change is committed');
  cluster.isolate('n1');
  other.tick(min - 1);
  assert.equal(other.role, 'follower', 'n2 does not campaign while n1 may hold a lease');
});

test('a sole voter becomes leader even if a disk write takes longer than a tick', () => {
  const node = new TestNode('n1', ['n1'], { instantDisk: false });
  for (let i = 0; i < 2 * max && node.role !== 'leader'; i++) {
    node.tick(2);
    node.sync(1);
  }
  assert.equal(node.role, 'leader');
  assert.equal(node.term, 1);
});

test('snapshot chunks from two different leaders are never combined', () => {
  const node = new TestNode('n3', three);
  const membership = { index: asLogIndex(0), membership: node.raft.status().membership };
  const snapshot = { index: asLogIndex(5), term: asTerm(1), membership };
  const chunk = (from: string, term: number, offset: number): SnapshotRequest =>
    message<SnapshotRequest>(from, 'n3', {
      kind: 'snapshotRequest',
      term: asTerm(term),
      round: 1,
      snapshot,
      offset,
      data: new TextEncoder().encode('12345'),
      isLast: false,
    });
  node.receive(chunk('n1', 1, 0));
  node.takeSent('snapshotResponse');
  node.receive(chunk('n2', 2, 5));
  const [response] = node.takeSent('snapshotResponse');
  assert.deepEqual(
    response?.result,
    { kind: 'expects', offset: 0 },
    'the transfer restarts at offset 0',
  );
});

test('a leader under load does not replace the snapshot that it is sending', () => {
  const settings = {
    ...testSettings,
    snapshotEntries: 10,
    trailingEntries: 2,
    maxSnapshotChunkBytes: 100,
  };
  const cluster = TestCluster.of(three, { settings });
  const leader = cluster.elect('n1');
  cluster.isolate('n3');
  let command = 0;
  const proposeAndTick = () => {
    leader.propose(`c${command++}`);
    for (const node of cluster.nodes) node.tick();
    cluster.deliverRound();
    cluster.deliverRound();
  };
  for (let i = 0; i < 40; i++) proposeAndTick();
  cluster.heal();
  const behind = cluster.node('n3');
  for (let i = 0; i < 60; i++) proposeAndTick();
  assert.ok(
    behind.effects.some(({ kind }) => kind === 'restore'),
    'the snapshot transfer completes while the leader keeps appending',
  );
});

test('a responsive new voter that makes no progress does not block membership changes forever', () => {
  const cluster = new TestCluster([...three, 'n4'].map((id) => new TestNode(id, three)));
  const leader = cluster.elect('n1');
  leader.changeMembership(three, ['n4']);
  cluster.run(max);
  cluster.node('n4').instantDisk = false; // from now on nothing is ever written
  leader.propose('x');
  leader.changeMembership([...three, 'n4']);
  cluster.run(testSettings.maxCatchUpRounds * max + 2 * max);
  const refusals = leader.take('refuse').map(({ refusal }) => refusal.kind);
  assert.deepEqual(refusals, ['learnerTooSlow']);
  leader.changeMembership(three);
  cluster.run(max);
  assert.deepEqual(leader.raft.status().membership.learners, []);
});

test('a high-latency learner does not increase the election timeout of the voters', () => {
  const ids = [...three, 'n4'];
  const settings = { ...testSettings, electionTimeoutTicks: { min, max: 20 * max } };
  const nodes = ids.map((id) => new TestNode(id, three, { settings, learners: ['n4'] }));
  const cluster = new TestCluster(nodes);
  const leader = cluster.elect('n1');
  const late: Parameters<TestNode['receive']>[0][][] = [];
  for (let tick = 0; tick < 200; tick++) {
    for (const node of nodes) node.tick();
    for (let round = 0; round < 3; round++) {
      late.push(cluster.node('n4').outgoing.splice(0));
      cluster.deliverRound();
    }
    for (const response of late.length > 60 ? (late.shift() ?? []) : []) leader.receive(response);
  }
  assert.equal(leader.raft.status().electionTicks, min);
});

test('a follower adopts a longer election timeout from appends', () => {
  const settings = { ...testSettings, electionTimeoutTicks: { min, max: 20 * max } };
  const node = new TestNode('n1', three, { settings });
  node.receive(
    message<AppendRequest<string>>('n2', 'n1', {
      kind: 'appendRequest',
      term: asTerm(1),
      prevIndex: asLogIndex(0),
      prevTerm: asTerm(0),
      entries: [],
      commitIndex: asLogIndex(0),
      round: 1,
      electionTicks: 50,
    }),
  );
  assert.equal(node.raft.status().electionTicks, 50);
  node.tick(49);
  assert.equal(node.role, 'follower', 'the longer timeout applies immediately');
});

test("an append that conflicts with the snapshot's last entry is dropped", () => {
  const settings = { ...testSettings, snapshotEntries: 3, trailingEntries: 0 };
  const cluster = TestCluster.of(three, { settings });
  const leader = cluster.elect('n1');
  for (const command of ['a', 'b', 'c']) leader.propose(command);
  cluster.run(3);
  const node = cluster.node('n2');
  const { firstIndex, lastIndex } = node.raft.status();
  assert.ok(firstIndex > 2, 'the log begins with a snapshot');
  node.effects.length = 0;
  node.receive(
    message<AppendRequest<string>>('n1', 'n2', {
      kind: 'appendRequest',
      term: asTerm(9),
      prevIndex: asLogIndex(firstIndex - 2),
      prevTerm: asTerm(1),
      entries: entriesOf([8, 8, 8, 8], firstIndex - 1),
      commitIndex: asLogIndex(0),
      round: 1,
    }),
  );
  assert.equal(node.take('drop').at(-1)?.reason, 'impossible');
  assert.equal(node.raft.status().lastIndex, lastIndex);
});

test('a removed leader sends TimeoutNow only to a voter with the complete log', () => {
  const ids = [...three, 'n4'];
  const nodes = ids.map(
    (id) => new TestNode(id, ids, { settings: { ...testSettings, priority: id === 'n4' ? 1 : 0 } }),
  );
  const cluster = new TestCluster(nodes);
  const leader = cluster.elect('n1');
  cluster.run(3);
  cluster.cut('n1', 'n4');
  leader.changeMembership(['n2', 'n3', 'n4']);
  for (let i = 0; i < 40 && leader.role === 'leader'; i++) {
    if (i % 4 === 3) for (const node of nodes) node.tick();
    cluster.deliverRound();
  }
  assert.notEqual(leader.role, 'leader');
  const recipients = leader.outgoing
    .filter(({ kind }) => kind === 'timeoutNow')
    .map(({ to }) => to);
  assert.ok(
    !recipients.includes(asNodeId('n4')),
    `TimeoutNow was sent to ${recipients}, but n4, despite its priority, lacks the last entries`,
  );
});

test('a lease remains valid when many heartbeat rounds start within one round trip', () => {
  const settings = { ...testSettings, leaseReads: true };
  const cluster = TestCluster.of(three, { settings });
  const leader = cluster.elect('n1');
  cluster.run(3);
  const read = (id: number, consistency: 'linearizable' | 'linearizableByLease') =>
    leader.step({ kind: 'read', requestId: asRequestId(id), consistency });
  for (let i = 0; i < 600; i++) read(1000 + i, 'linearizable');
  leader.effects.length = 0;
  read(5000, 'linearizableByLease');
  assert.equal(leader.take('readReady').at(-1)?.requestId, 5000);
});
