import assert from 'node:assert/strict';
import { test } from 'node:test';
import { asLogIndex } from '../../src/raft/index.ts';
import { TestCluster, TestNode, testSettings } from './cluster.ts';

const three = ['n1', 'n2', 'n3'];

test('Raft.explain lists the voters that lack an uncommitted entry, and the quorum size', () => {
  const cluster = TestCluster.of(three);
  const leader = cluster.elect('n1');
  cluster.isolate('n2');
  cluster.isolate('n3');
  leader.propose('x');
  assert.equal(
    leader.raft.explain(),
    [
      'n1 is leader in term 1; log ends at 2 (term 1), durable to 2, committed to 1',
      'voters n1 n2 n3',
      'index 2 (term 1) is not committed',
      '  1 of 3 voters has index 2 on disk, 2 are needed; missing: n2 (has 1), n3 (has 1)',
      '  n2 has 1 of 2: 1 append in flight',
      '  n3 has 1 of 2: 1 append in flight',
    ].join('\n'),
  );
  assert.match(leader.raft.explain(asLogIndex(1)), /index 1 is committed/);
  assert.match(leader.raft.explain(asLogIndex(9)), /index 9 is not in the log/);
});

test('Raft.explain reports that an older-term entry is waiting for a current-term entry (5.4.2)', () => {
  const cluster = TestCluster.of(three, { log: [1, 1], hardState: { term: 1 } });
  const leader = cluster.node('n1');
  leader.timeOut();
  cluster.deliverUntil(() => leader.role === 'leader');
  assert.match(leader.raft.explain(asLogIndex(2)), /from a term before 2.*index 3, the first/);
});

test('Raft.explain lists the votes that a campaigning node is missing', () => {
  const node = new TestNode('n1', three);
  node.timeOut();
  assert.match(node.raft.explain(), /has 1 of the 2 pre-votes it needs, from n1; missing: n2 n3/);
  const learner = new TestNode('n4', three, { learners: ['n4'] });
  assert.match(learner.raft.explain(), /not a voter: it never campaigns/);
});

test('Raft.explain reports which follower is stalled and why', () => {
  const settings = { ...testSettings, maxInflightAppends: 1 };
  const cluster = TestCluster.of(three, { settings });
  const leader = cluster.elect('n1');
  cluster.isolate('n3');
  leader.propose('x');
  cluster.settle();
  assert.match(leader.raft.explain(), /n3 has 1 of 2: its window is full with 1 append /);
  cluster.run(settings.electionTimeoutTicks.min);
  assert.match(leader.raft.explain(), /n3 has 1 of 2, unreachable for 10 ticks/);
  assert.match(leader.raft.explain(undefined, 7), /unreachable for 70 ms/);
});

test('Raft.explain reports what blocks a membership change or a leadership transfer', () => {
  const cluster = new TestCluster([...three, 'n4'].map((id) => new TestNode(id, three)));
  const leader = cluster.elect('n1');
  cluster.isolate('n4');
  leader.changeMembership([...three, 'n4']);
  cluster.settle();
  assert.match(
    leader.raft.explain(),
    /a membership change is waiting for n4 \(to index 1\) to catch up/,
  );
  const other = TestCluster.of(three);
  other.elect('n1').transfer('n2');
  assert.match(
    other.node('n1').raft.explain(),
    /transferring leadership to n2, which was sent TimeoutNow/,
  );
});

test('Raft.explain reports only the halt reason for a halted node', () => {
  const node = new TestNode('n1', three);
  node.step({ kind: 'storageFailed', reason: 'no space left' });
  assert.equal(node.raft.explain(), 'n1 has stopped permanently: no space left');
});
