import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  asLogIndex,
  asRequestId,
  asTerm,
  type HeartbeatRequest,
  type HeartbeatResponse,
  type ReadIndexResponse,
} from '../../src/raft/index.ts';
import { message, TestCluster, TestNode, testSettings } from './cluster.ts';

const three = ['n1', 'n2', 'n3'];
const five = ['n1', 'n2', 'n3', 'n4', 'n5'];

function clusterWithLeader(voters: readonly string[] = three): {
  cluster: TestCluster;
  leader: TestNode;
} {
  const cluster = TestCluster.of(voters);
  const leader = cluster.elect('n1');
  leader.effects.length = 0;
  return { cluster, leader };
}

function heartbeatResponse(from: string, round: number, matchIndex = 1): HeartbeatResponse {
  return message<HeartbeatResponse>(from, 'n1', {
    kind: 'heartbeatResponse',
    term: asTerm(1),
    round,
    matchIndex: asLogIndex(matchIndex),
  });
}

test('a read uses the commit index at its arrival as its read index, and is ready after one heartbeat round (6.4)', () => {
  const { cluster, leader } = clusterWithLeader();
  leader.propose('a');
  cluster.settle();
  const requestId = leader.read();
  assert.deepEqual(leader.take('readReady'), [], 'the read waits for a heartbeat round');
  cluster.settle();
  assert.deepEqual(leader.take('readReady'), [{ kind: 'readReady', requestId, index: 2 }]);
});

test('a read needs heartbeat responses from a quorum, not just from one follower', () => {
  const { leader } = clusterWithLeader(five);
  leader.read();
  const round = leader.takeSent('heartbeatRequest')[0]?.round ?? 0;
  leader.receive(heartbeatResponse('n2', round));
  leader.receive(heartbeatResponse('n2', round));
  assert.deepEqual(leader.take('readReady'), [], 'two of five voters are not a quorum');
  leader.receive(heartbeatResponse('n3', round));
  assert.equal(leader.take('readReady').length, 1);
});

test('responses to a heartbeat round that began before a read do not confirm it', () => {
  const { leader } = clusterWithLeader();
  leader.tick(testSettings.heartbeatTicks);
  const earlier = leader.takeSent('heartbeatRequest')[0]?.round ?? 0;
  leader.read();
  const later = leader.takeSent('heartbeatRequest')[0]?.round ?? 0;
  assert.ok(later > earlier);
  leader.receive(heartbeatResponse('n2', earlier));
  leader.receive(heartbeatResponse('n3', earlier));
  assert.deepEqual(leader.take('readReady'), []);
  leader.receive(heartbeatResponse('n3', later));
  assert.equal(leader.take('readReady').length, 1);
});

test('one heartbeat round confirms all pending reads', () => {
  const { cluster, leader } = clusterWithLeader();
  leader.outgoing.length = 0;
  for (let i = 0; i < 10; i++) {
    leader.raft.step({
      kind: 'read',
      requestId: (100 + i) as never,
      consistency: 'linearizable',
    });
  }
  leader.drain();
  assert.equal(leader.outgoing.length, 2, 'one message for each follower');
  cluster.settle();
  assert.deepEqual(
    leader.take('readReady').map(({ requestId }) => requestId),
    [100, 101, 102, 103, 104, 105, 106, 107, 108, 109],
  );
});

test('append responses confirm reads, as heartbeat responses do', () => {
  const { cluster, leader } = clusterWithLeader();
  leader.outgoing.length = 0;
  leader.raft.step({
    kind: 'read',
    requestId: 100 as never,
    consistency: 'linearizable',
  });
  leader.raft.step({ kind: 'propose', requestId: 101 as never, command: 'a', bytes: 1 });
  leader.drain();
  assert.deepEqual(
    leader.outgoing.map(({ kind }) => kind),
    ['appendRequest', 'appendRequest'],
    'the append carries the round',
  );
  cluster.settle();
  assert.equal(leader.take('readReady')[0]?.index, 1);
});

test('a leader serves no read until it commits an entry in its term (6.4)', () => {
  const cluster = TestCluster.of(three);
  cluster.elect('n1').propose('a');
  cluster.settle();
  cluster.isolate('n1');
  const next = cluster.node('n2');
  next.tick(testSettings.electionTimeoutTicks.min);
  cluster.node('n3').tick(testSettings.electionTimeoutTicks.min);
  for (let i = 0; i < 60 && next.role !== 'leader'; i++) {
    next.tick();
    cluster.deliverRound();
  }
  assert.equal(next.role, 'leader');
  assert.ok(next.commitIndex < 2, 'the new leader does not know yet that "a" is committed');
  next.effects.length = 0;
  const requestId = next.read();
  assert.deepEqual(next.take('readReady'), []);
  cluster.settle();
  assert.deepEqual(next.take('readReady'), [{ kind: 'readReady', requestId, index: 3 }]);
});

test('drain returns the apply effect for a read index before its readReady effect', () => {
  const { cluster, leader } = clusterWithLeader();
  leader.propose('a');
  leader.read();
  cluster.settle();
  const kinds = leader.effects
    .map(({ kind }) => kind)
    .filter((kind) => kind === 'apply' || kind === 'readReady');
  assert.deepEqual(kinds, ['apply', 'readReady']);
});

test('voters added while a read is pending take part in confirming that read', () => {
  const settings = { ...testSettings, quietTicks: 15 };
  const nodes = ['n1', 'n2'].map((id) => new TestNode(id, ['n1'], { settings, learners: ['n2'] }));
  const cluster = new TestCluster(nodes);
  const leader = cluster.elect('n1');
  cluster.run(1);
  leader.take('readReady');
  // The read and the membership change both arrive before the core is drained.
  const requestId = asRequestId(1000);
  leader.raft.step({ kind: 'read', requestId, consistency: 'linearizable' });
  leader.changeMembership(['n1', 'n2']);
  assert.deepEqual(leader.take('readReady'), []);
  cluster.settle();
  assert.equal(leader.take('readReady').length, 1);
});

test('reads waiting for a follower to catch up count towards maxPendingReads', () => {
  const follower = new TestNode('n2', three, { settings: { ...testSettings, maxPendingReads: 2 } });
  const term = asTerm(1);
  const heartbeat = {
    kind: 'heartbeatRequest',
    term,
    commitIndex: asLogIndex(0),
    round: 1,
  } as const;
  follower.receive(message<HeartbeatRequest>('n1', 'n2', heartbeat));
  for (const expected of [[], [], ['overloaded']]) {
    follower.read();
    assert.deepEqual(
      follower.take('refuse').map(({ refusal }) => refusal.kind),
      expected,
    );
    const sequence = follower.takeSent('readIndexRequest').at(-1)?.sequence ?? 0;
    const response = { kind: 'readIndexResponse', term, sequence, index: asLogIndex(5) } as const;
    follower.receive(message<ReadIndexResponse>('n1', 'n2', response));
  }
});

test('reads at a deposed leader fail instead of returning stale data', () => {
  const { cluster, leader } = clusterWithLeader();
  cluster.isolate('n1');
  leader.read();
  cluster.run(testSettings.electionTimeoutTicks.min);
  assert.equal(leader.role, 'follower');
  assert.deepEqual(leader.take('readReady'), []);
  const later = leader.read();
  cluster.heal();
  cluster.run(3 * testSettings.electionTimeoutTicks.max);
  const refused = leader.take('refuse').map((effect) => [effect.requestId, effect.refusal.kind]);
  assert.deepEqual(refused, [[later, 'notLeader']]);
});

test('a pending read is rejected when the leader steps down, and is never served later', () => {
  const { cluster, leader } = clusterWithLeader();
  cluster.isolate('n1');
  const requestId = leader.read();
  cluster.run(testSettings.electionTimeoutTicks.min);
  assert.deepEqual(leader.take('refuse'), [
    { kind: 'refuse', requestId, refusal: { kind: 'leadershipLost', definite: true } },
  ]);
});

test('a leader that was deposed without knowing it cannot confirm a read', () => {
  const { cluster, leader } = clusterWithLeader(five);
  // Partition n1 and n2 from the other nodes, which elect n3 and commit a write.
  for (const left of ['n1', 'n2']) {
    for (const right of ['n3', 'n4', 'n5']) {
      cluster.cut(left, right);
      cluster.cut(right, left);
    }
  }
  for (const id of ['n3', 'n4', 'n5']) {
    cluster.node(id).tick(testSettings.electionTimeoutTicks.min);
    cluster.node(id).outgoing.length = 0;
  }
  cluster.elect('n3').propose('new');
  cluster.settle();
  assert.equal(leader.role, 'leader', 'n1 still considers itself the leader');
  leader.effects.length = 0;
  leader.read();
  cluster.settle();
  assert.deepEqual(leader.take('readReady'), []);
});

test('a follower that knows no leader refuses reads', () => {
  const node = new TestNode('n3', ['n1', 'n2', 'n3']);
  node.read();
  assert.deepEqual(node.take('refuse').at(-1)?.refusal, {
    kind: 'notLeader',
    definite: true,
    leader: null,
  });
});
