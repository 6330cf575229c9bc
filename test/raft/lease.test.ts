import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  asLogIndex,
  asRequestId,
  asTerm,
  type PreVoteResponse,
  type VoteRequest,
} from '../../src/raft/index.ts';
import type { Leader } from '../../src/raft/state.ts';
import { message, TestCluster, TestNode, testSettings } from './cluster.ts';

const three = ['n1', 'n2', 'n3'];
const settings = { ...testSettings, leaseReads: true };
const { min } = settings.electionTimeoutTicks;

function clusterWithLeader(options = { settings }): { cluster: TestCluster; leader: TestNode } {
  const cluster = TestCluster.of(three, options);
  const leader = cluster.elect('n1');
  cluster.run(3 * settings.heartbeatTicks);
  leader.effects.length = 0;
  return { cluster, leader };
}

function readByLease(node: TestNode, id: number): boolean {
  const requestId = asRequestId(id);
  node.step({ kind: 'read', requestId, consistency: 'linearizableByLease' });
  return node.effects.some((it) => it.kind === 'readReady' && it.requestId === requestId);
}

test('a leader with a valid lease serves reads without contacting its followers', () => {
  const { leader } = clusterWithLeader();
  leader.outgoing.length = 0;
  assert.equal(readByLease(leader, 900), true);
  assert.deepEqual(leader.outgoing, []);
});

test('with leaseReads off, a lease read falls back to a heartbeat round', () => {
  const { cluster, leader } = clusterWithLeader({ settings: testSettings as typeof settings });
  assert.equal(readByLease(leader, 900), false);
  cluster.settle();
  assert.equal(leader.take('readReady').at(-1)?.requestId, 900);
});

test('a lease starts when its heartbeat round is sent, and expires before the election timeout', () => {
  const { cluster, leader } = clusterWithLeader();
  cluster.isolate('n1');
  let ticks = 0;
  while (readByLease(leader, 1000 + ticks) && ticks < min) {
    leader.tick();
    ticks++;
  }
  assert.ok(ticks < min, `the lease lasted ${ticks} ticks`);
  assert.equal(leader.role, 'leader', 'the lease expires before the leader steps down');
});

for (const min of [10, 14, 30]) {
  test(`with 1/8 clock drift, a lease expires before a follower may vote (timeout of ${min} ticks)`, () => {
    const timeouts = { ...settings, electionTimeoutTicks: { min, max: 4 * min } };
    const { cluster, leader } = clusterWithLeader({ settings: timeouts });
    cluster.isolate('n1');
    while (readByLease(leader, 1000 + leader.raft.state.timers.ticks)) leader.tick();
    const voter = cluster.node('n2');
    const heardTicks = voter.raft.state.timers.leaderHeardTicks;
    const respondsToVoteRequest = (): boolean => {
      voter.outgoing.length = 0;
      voter.receive(voteRequest(voter.term));
      return voter.takeSent('voteResponse').length > 0;
    };
    while (!respondsToVoteRequest()) voter.tick();
    const { roundStarts, progress } = leader.raft.state.role as Leader;
    const maxAckedRound = Math.max(...progress.map(({ ackedRound }) => ackedRound));
    const start = roundStarts.findLast(({ round }) => round <= maxAckedRound)?.ticks ?? 0;
    // Assume worst-case tick rounding: the last lease read arrived at the very end of the leader's tick, and the
    // voter's election timeout was two ticks short.
    const maxLeaseTicks = leader.raft.state.timers.ticks - start;
    const minVoteWithheldTicks = voter.raft.state.timers.ticks - heardTicks - 2;
    assert.ok(
      maxLeaseTicks <= (7 / 8) * minVoteWithheldTicks,
      `the lease lasts ${maxLeaseTicks} ticks, and the vote is withheld for ${minVoteWithheldTicks}`,
    );
  });
}

test('sending TimeoutNow invalidates the lease, even if the transfer fails', () => {
  const { cluster, leader } = clusterWithLeader();
  leader.transfer('n2');
  assert.equal(
    leader.takeSent('timeoutNow').length,
    1,
    'one TimeoutNow is sent, which the test drops',
  );
  for (let tick = 0; tick <= min; tick++) {
    leader.tick();
    leader.outgoing.splice(0, leader.outgoing.length, ...withoutTimeoutNow(leader));
    cluster.settle();
  }
  assert.equal(leader.role, 'leader');
  assert.equal(leader.raft.status().transferTarget, null, 'the transfer was aborted');
  assert.equal(readByLease(leader, 901), false);
});

function withoutTimeoutNow(node: TestNode): typeof node.outgoing {
  return node.outgoing.filter(({ kind }) => kind !== 'timeoutNow');
}

function voteRequest(term: number): VoteRequest {
  return message<VoteRequest>('n3', 'n2', {
    kind: 'voteRequest',
    term: asTerm(term),
    lastLogIndex: asLogIndex(99),
    lastLogTerm: asTerm(1),
  });
}

test('with leases, a node refuses to vote shortly after hearing from a leader, even if its term has advanced', () => {
  const { cluster } = clusterWithLeader();
  const voter = cluster.node('n2');
  // The voter learns of a later term from a message other than a vote request.
  voter.receive(
    message<PreVoteResponse>('n3', 'n2', {
      kind: 'preVoteResponse',
      term: asTerm(5),
      round: 1,
      granted: false,
    }),
  );
  assert.equal(voter.term, 5);
  voter.outgoing.length = 0;
  voter.receive(voteRequest(5));
  assert.deepEqual(voter.takeSent('voteResponse'), [], 'the old leader may hold a lease');
  for (let i = 0; i < min; i++) voter.tick();
  voter.outgoing.length = 0;
  voter.receive(voteRequest(voter.term));
  assert.equal(voter.takeSent('voteResponse').at(-1)?.granted, true);
});

test('with leases, a restarted voter withholds its vote for an election timeout', () => {
  const voter = new TestNode('n2', three, { settings, hardState: { term: 1 }, log: [1] });
  voter.receive(voteRequest(2));
  assert.deepEqual(voter.takeSent('voteResponse'), []);
  voter.tick(min);
  voter.outgoing.length = 0;
  voter.receive(voteRequest(2));
  assert.equal(voter.takeSent('voteResponse').at(-1)?.granted, true);
});
