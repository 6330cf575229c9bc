import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TestCluster, TestNode, testSettings } from './cluster.ts';

const three = ['n1', 'n2', 'n3'];
const { max } = testSettings.electionTimeoutTicks;

/** Three members, plus the given nodes outside the membership. */
function createCluster(...outside: readonly string[]): TestCluster {
  const all = [...three, ...outside];
  return new TestCluster(all.map((id, i) => new TestNode(id, three, { seed: i + 1 })));
}

function membershipOf(node: TestNode): string {
  const { voters, outgoing, learners } = node.raft.status().membership;
  return [voters, outgoing, learners].map((nodes) => nodes.join(' ')).join(' | ');
}

function refusalOf(node: TestNode): string | undefined {
  return node.take('refuse').at(-1)?.refusal.kind;
}

test('one membership change replaces voters and learners, and all nodes converge on it', () => {
  const cluster = createCluster('n4', 'n5', 'n6');
  const leader = cluster.elect('n1');
  const requestId = leader.changeMembership(['n1', 'n4', 'n5'], ['n2', 'n6']);
  cluster.run(2 * max);
  for (const id of ['n1', 'n2', 'n4', 'n5', 'n6']) {
    assert.equal(membershipOf(cluster.node(id)), 'n1 n4 n5 |  | n2 n6', id);
  }
  const appliedRequestIds = leader.take('apply').flatMap(({ requestIds }) => requestIds);
  assert.ok(appliedRequestIds.includes(requestId as never), 'the membership request completes');
});

test('status distinguishes the effective membership from the committed one', () => {
  const cluster = createCluster();
  const leader = cluster.elect('n1');
  leader.changeMembership(['n1', 'n2']);
  cluster.deliverUntil(() => membershipOf(leader) === 'n1 n2 |  | ');
  assert.deepEqual(leader.raft.status().committedMembership.outgoing, three);
  cluster.run(2);
  const { membership, committedMembership } = leader.raft.status();
  assert.deepEqual(committedMembership, membership);
});

test('a removed leader transfers leadership, so no election timeout is needed', () => {
  const cluster = createCluster();
  cluster.elect('n1').changeMembership(['n2', 'n3']);
  cluster.run(4);
  assert.equal(cluster.node('n1').role, 'follower');
  const [leader] = cluster.leaders;
  assert.ok(
    leader !== undefined && leader.id !== 'n1',
    'another node leads before any election timeout',
  );
  leader.propose('x');
  cluster.run(4);
  assert.equal(cluster.node('n3').applied.at(-1)?.command, 'x');
});

test('a membership change is rejected on a follower, during another change, or if invalid', () => {
  const cluster = createCluster('n4');
  const leader = cluster.elect('n1');
  cluster.node('n2').changeMembership(three);
  assert.equal(refusalOf(cluster.node('n2')), 'notLeader');
  leader.changeMembership([]);
  assert.equal(refusalOf(leader), 'invalid');
  leader.changeMembership(['n1', 'n2'], ['n2']);
  assert.equal(refusalOf(leader), 'invalid');
  leader.changeMembership([...three, 'n4']);
  leader.changeMembership(['n1', 'n2']);
  assert.equal(refusalOf(leader), 'membershipChangeInProgress');
});

test('a leader rejects membership changes until it commits an entry in its term (raft-dev, July 2015)', () => {
  const cluster = createCluster();
  const leader = cluster.node('n1');
  leader.timeOut();
  cluster.deliverUntil(() => leader.role === 'leader');
  leader.changeMembership(['n1', 'n2']);
  assert.equal(refusalOf(leader), 'termNotCommitted');
});

test('adding an unreachable voter is aborted, and the node remains a learner', () => {
  const cluster = createCluster('n4');
  const leader = cluster.elect('n1');
  cluster.isolate('n4');
  leader.changeMembership([...three, 'n4']);
  cluster.run(3 * max);
  assert.equal(refusalOf(leader), 'learnerTooSlow');
  assert.equal(membershipOf(leader), 'n1 n2 n3 |  | n4');
});

test('a learner that was long unreachable is given time to catch up when promoted', () => {
  const cluster = createCluster('n4');
  const leader = cluster.elect('n1');
  cluster.isolate('n4');
  leader.changeMembership([...three, 'n4']);
  cluster.run(3 * max);
  assert.equal(refusalOf(leader), 'learnerTooSlow');
  leader.changeMembership([...three, 'n4']);
  cluster.run(1);
  cluster.heal();
  cluster.run(2 * max);
  assert.equal(membershipOf(leader), 'n1 n2 n3 n4 |  | ');
});

test('truncating a membership entry restores the previous membership', () => {
  const cluster = createCluster();
  const old = cluster.elect('n1');
  cluster.isolate('n1');
  old.changeMembership(['n1']);
  assert.equal(membershipOf(old), 'n1 | n1 n2 n3 | ', 'a membership takes effect when appended');
  cluster.run(3 * max);
  assert.equal(
    cluster.leaders.length,
    1,
    'the other nodes elect a leader under the old membership',
  );
  cluster.heal();
  cluster.run(2 * max);
  assert.equal(membershipOf(old), 'n1 n2 n3 |  | ');
});

test('a new leader completes a change whose joint membership is already committed', () => {
  const cluster = createCluster();
  const old = cluster.elect('n1');
  old.changeMembership(['n2', 'n3']);
  cluster.deliverRound(); // the joint entry reaches the followers, and then the leader is isolated
  cluster.isolate('n1');
  cluster.run(3 * max);
  const [leader] = cluster.leaders;
  assert.ok(leader !== undefined);
  assert.equal(membershipOf(leader), 'n2 n3 |  | ');
});

test('a removed node still campaigns if no other node has the entry that removes it (dissertation 4.2.2)', () => {
  const cluster = new TestCluster(['n1', 'n2'].map((id) => new TestNode(id, ['n1'])));
  const old = cluster.elect('n1');
  old.changeMembership(['n2']);
  cluster.deliverUntil(() => old.raft.status().membership.outgoing.length > 0);
  cluster.deliverUntil(() => membershipOf(old) === 'n2 |  | ');
  old.crash(); // the entry that leaves the joint membership is on its disk, and nowhere else
  cluster.node('n2').outgoing.length = 0;
  cluster.run(6 * max);
  assert.deepEqual(
    cluster.leaders.map(({ id }) => id),
    ['n2'],
  );
  assert.equal(membershipOf(cluster.node('n2')), 'n2 |  | ');
});

test('a node that was removed without knowing it does not disturb the others', () => {
  const cluster = createCluster();
  const leader = cluster.elect('n1');
  cluster.isolate('n3');
  leader.changeMembership(['n1', 'n2']);
  cluster.run(2 * max);
  cluster.heal();
  const { term } = leader;
  cluster.run(6 * max);
  assert.equal(leader.role, 'leader');
  assert.equal(leader.term, term);
});

test('membership survives a restart, a snapshot, and a second snapshot', () => {
  const settings = { ...testSettings, snapshotEntries: 5, trailingEntries: 0 };
  const cluster = TestCluster.of(three, { settings });
  const leader = cluster.elect('n1');
  leader.changeMembership(['n1', 'n2'], ['n3']);
  cluster.run(max);
  for (let round = 1; round <= 2; round++) {
    for (let i = 0; i < 6; i++) leader.propose(`${round}.${i}`);
    cluster.run(4);
  }
  assert.ok(leader.raft.status().snapshotIndex > 10, 'two snapshots were taken');
  leader.crash();
  assert.equal(membershipOf(leader), 'n1 n2 |  | n3');
});
