import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TestCluster, TestNode, testSettings } from './cluster.ts';

const three = ['n1', 'n2', 'n3'];
const { min, max } = testSettings.electionTimeoutTicks;

function clusterWithLeader(): { cluster: TestCluster; leader: TestNode } {
  const cluster = TestCluster.of(three);
  const leader = cluster.elect('n1');
  cluster.run(3);
  return { cluster, leader };
}

test('a leadership transfer makes the target leader within a few messages and reports success', () => {
  const { cluster, leader } = clusterWithLeader();
  leader.propose('x');
  const requestId = leader.transfer('n3');
  cluster.settle();
  assert.equal(cluster.node('n3').role, 'leader');
  assert.equal(leader.take('transferred').at(-1)?.requestId, requestId);
});

test('a leader rejects proposals during a transfer, and resumes if the target is unreachable', () => {
  const { cluster, leader } = clusterWithLeader();
  cluster.isolate('n3');
  const requestId = leader.transfer('n3');
  leader.propose('x');
  assert.equal(leader.take('refuse').at(-1)?.refusal.kind, 'transferring');
  cluster.run(min + 1);
  const refused = leader.take('refuse').find((it) => it.requestId === requestId);
  assert.deepEqual(refused?.refusal, { kind: 'transferTimedOut', definite: false });
  leader.propose('y');
  cluster.run(3);
  assert.equal(cluster.node('n2').applied.at(-1)?.command, 'y');
});

test('a transfer target receives TimeoutNow only after it has caught up', () => {
  const { cluster, leader } = clusterWithLeader();
  cluster.cut('n1', 'n3');
  leader.propose('x');
  cluster.settle();
  leader.transfer('n3');
  assert.deepEqual(leader.takeSent('timeoutNow'), []);
  cluster.heal();
  cluster.run(min + max);
  assert.deepEqual(
    cluster.leaders.map(({ log }) => log.length > 1),
    [true],
  );
});

test('a transfer to the leader itself, a non-member or a learner is rejected', () => {
  const ids = ['n1', 'n2', 'n3'];
  const cluster = TestCluster.of(ids);
  const leader = cluster.elect('n1');
  leader.changeMembership(['n1', 'n2'], ['n3']);
  cluster.run(max);
  for (const target of ['n1', 'n3', 'n9']) {
    leader.transfer(target);
    assert.equal(leader.take('refuse').at(-1)?.refusal.kind, 'invalid', target);
  }
});

test('the node with the highest priority regains leadership once it is healthy', () => {
  const cluster = new TestCluster(
    three.map(
      (id) =>
        new TestNode(id, three, { settings: { ...testSettings, priority: id === 'n2' ? 1 : 0 } }),
    ),
  );
  cluster.elect('n1');
  cluster.run(6 * max);
  assert.equal(cluster.leaders[0]?.id, 'n2');
  cluster.isolate('n2');
  cluster.run(6 * max);
  assert.notEqual(
    cluster.leaders.find(({ id }) => id !== 'n2'),
    undefined,
    'another node leads while n2 is isolated',
  );
  cluster.heal();
  cluster.run(8 * max);
  assert.deepEqual(
    cluster.leaders.map(({ id }) => id),
    ['n2'],
  );
});
