import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type AppendRequest,
  asLogIndex,
  asTerm,
  type HeartbeatRequest,
  type PreVoteRequest,
  type PreVoteResponse,
  type VoteRequest,
  type VoteResponse,
} from '../../src/raft/index.ts';
import { message, TestCluster, TestNode, testSettings, winPreVote } from './cluster.ts';

const three = ['n1', 'n2', 'n3'];
const five = ['n1', 'n2', 'n3', 'n4', 'n5'];

function voteRequest(from: string, to: string, term: number, last: [number, number]): VoteRequest {
  return message<VoteRequest>(from, to, {
    kind: 'voteRequest',
    term: asTerm(term),
    lastLogIndex: asLogIndex(last[0]),
    lastLogTerm: asTerm(last[1]),
  });
}

function preVoteRequest(
  from: string,
  to: string,
  term: number,
  last: [number, number],
): PreVoteRequest {
  return message<PreVoteRequest>(from, to, {
    kind: 'preVoteRequest',
    term: asTerm(term),
    round: 1,
    lastLogIndex: asLogIndex(last[0]),
    lastLogTerm: asTerm(last[1]),
  });
}

function heartbeat(from: string, to: string, term: number): HeartbeatRequest {
  return message<HeartbeatRequest>(from, to, {
    kind: 'heartbeatRequest',
    term: asTerm(term),
    commitIndex: asLogIndex(0),
    round: 1,
  });
}

/** A candidate of term 1 in a cluster of this size. */
function candidate(voters: readonly string[]): TestNode {
  const node = new TestNode('n1', voters);
  winPreVote(node);
  return node;
}

function vote(from: string, term: number, granted = true): VoteResponse {
  return message<VoteResponse>(from, 'n1', {
    kind: 'voteResponse',
    term: asTerm(term),
    granted,
    lastLogIndex: asLogIndex(0),
    lastLogTerm: asTerm(0),
  });
}

test('nodes start as followers, and without a leader one of them becomes leader (5.2)', () => {
  const cluster = TestCluster.of(three);
  for (const node of cluster.nodes) assert.equal(node.role, 'follower');
  cluster.run(2 * testSettings.electionTimeoutTicks.max);
  assert.equal(cluster.leaders.length, 1);
  const [leader] = cluster.leaders;
  for (const node of cluster.nodes) assert.equal(node.raft.status().leader, leader?.id);
});

test('a sole voter becomes leader immediately and serves requests', () => {
  const node = new TestNode('n1', ['n1']);
  node.tick(1);
  assert.equal(node.role, 'leader');
  node.propose('x');
  assert.deepEqual(
    node.applied.map(({ command }) => command),
    [null, 'x'],
  );
});

test('randomized election timeouts range from the minimum to 4/3 of it (5.2)', () => {
  const { min } = testSettings.electionTimeoutTicks;
  const end = Math.ceil((4 / 3) * min);
  const seen = new Set<number>();
  for (let seed = 0; seed < 200; seed++) {
    const node = new TestNode('n1', three, { seed });
    let ticks = 0;
    for (; node.role === 'follower'; ticks++) node.tick();
    assert.ok(ticks >= min && ticks < end, `timed out after ${ticks} ticks`);
    seen.add(ticks);
  }
  assert.equal(seen.size, end - min, 'every timeout in the range occurs');
});

test('a pre-vote request carries the next term without incrementing the current term (dissertation 9.6)', () => {
  const node = new TestNode('n1', three, { hardState: { term: 4 }, log: [1, 4] });
  node.timeOut();
  assert.equal(node.term, 4);
  const requests = node.takeSent('preVoteRequest');
  assert.deepEqual(
    requests.map(({ to, term, lastLogIndex, lastLogTerm }) => [
      to,
      term,
      lastLogIndex,
      lastLogTerm,
    ]),
    [
      ['n2', 5, 2, 4],
      ['n3', 5, 2, 4],
    ],
  );
});

test('with a majority of pre-votes, a node increments its term and votes for itself (5.2)', () => {
  const node = candidate(five);
  assert.equal(node.term, 1);
  assert.deepEqual(node.durable.hardState, { currentTerm: 1, votedFor: 'n1' });
  const requests = node.takeSent('voteRequest').map(({ to, term }) => [to, term]);
  assert.deepEqual(requests, [
    ['n2', 1],
    ['n3', 1],
    ['n4', 1],
    ['n5', 1],
  ]);
});

test('an isolated node never raises its term, and does not depose the leader on return', () => {
  const cluster = TestCluster.of(three);
  cluster.elect('n1');
  cluster.isolate('n3');
  cluster.run(10 * testSettings.electionTimeoutTicks.max);
  assert.equal(cluster.node('n3').term, 1);
  cluster.heal();
  cluster.run(5 * testSettings.electionTimeoutTicks.max);
  assert.equal(cluster.node('n1').role, 'leader');
  assert.equal(cluster.node('n1').term, 1);
  assert.equal(cluster.node('n3').raft.status().leader, 'n1');
});

test('a candidate wins only with votes from a majority of all voters (5.2)', () => {
  const table: [voters: readonly string[], votes: boolean[], role: string][] = [
    [three, [], 'candidate'],
    [three, [true], 'leader'],
    [three, [false], 'candidate'],
    [three, [false, true], 'leader'],
    [three, [false, false], 'candidate'],
    [five, [true], 'candidate'],
    [five, [true, true], 'leader'],
    [five, [true, false, false], 'candidate'],
    [five, [true, false, false, true], 'leader'],
    [five, [false, false, false, true], 'candidate'],
  ];
  for (const [voters, votes, role] of table) {
    const node = candidate(voters);
    votes.forEach((granted, position) => {
      const from = voters[position + 1] ?? '';
      node.receive(vote(from, 1, granted));
    });
    assert.equal(node.role, role, `${voters.length} voters, votes ${votes}`);
  }
});

test('a duplicate vote counts once', () => {
  const node = candidate(five);
  for (let i = 0; i < 5; i++) node.receive(vote('n2', 1));
  assert.equal(node.role, 'candidate');
  node.receive(vote('n3', 1));
  assert.equal(node.role, 'leader');
});

test('a vote from outside the membership does not count', () => {
  const node = candidate(five);
  node.receive(vote('n8', 1));
  node.receive(vote('n9', 1));
  assert.equal(node.role, 'candidate');
});

test('a delayed vote from an earlier election does not count', () => {
  const node = candidate(five);
  node.receive(vote('n2', 1));
  // No other voter answers, so the node tries again in term 2.
  node.tick(testSettings.electionTimeoutTicks.max);
  for (const voter of ['n2', 'n3']) {
    node.receive(
      message<PreVoteResponse>(voter, 'n1', {
        kind: 'preVoteResponse',
        term: asTerm(1),
        round: node.raft.state.preVoteRound,
        granted: true,
      }),
    );
  }
  assert.equal(node.term, 2);
  node.receive(vote('n3', 1));
  node.receive(vote('n4', 1));
  assert.equal(node.role, 'candidate');
  assert.deepEqual(
    node.take('drop').map((drop) => drop.reason),
    ['stale', 'stale'],
  );
});

for (const [term, role] of [
  [0, 'candidate'],
  [1, 'preCandidate'],
] as const) {
  test(`after delayed pre-votes from an earlier attempt in term ${term}, the node is a ${role}`, () => {
    const node = new TestNode('n1', five, { hardState: { term } });
    node.timeOut();
    const round = node.raft.state.preVoteRound;
    node.tick(testSettings.electionTimeoutTicks.max);
    assert.equal(node.role, 'preCandidate');
    for (const voter of ['n2', 'n3', 'n4', 'n5']) {
      const response = {
        kind: 'preVoteResponse',
        term: asTerm(term),
        round,
        granted: true,
      } as const;
      node.receive(message<PreVoteResponse>(voter, 'n1', response));
    }
    assert.equal(node.role, role);
  });
}

test("a candidate's own vote counts only once it is durable", () => {
  const node = new TestNode('n1', three, { instantDisk: false });
  node.timeOut();
  node.receive(
    message<PreVoteResponse>('n2', 'n1', {
      kind: 'preVoteResponse',
      term: asTerm(0),
      round: node.raft.state.preVoteRound,
      granted: true,
    }),
  );
  assert.equal(node.role, 'candidate');
  assert.deepEqual(
    node.takeSent('voteRequest'),
    [],
    'no votes are requested until its own is durable',
  );
  node.receive(vote('n2', 1));
  assert.equal(node.role, 'candidate', 'its own vote may still be lost');
  node.sync();
  assert.equal(node.role, 'leader');
});

test("a node votes for only one candidate per term, and grants that candidate's repeated requests (5.2)", () => {
  const node = new TestNode('n1', three);
  node.receive(voteRequest('n2', 'n1', 1, [0, 0]));
  node.receive(voteRequest('n3', 'n1', 1, [5, 1]));
  node.receive(voteRequest('n2', 'n1', 1, [0, 0]));
  assert.deepEqual(
    node.takeSent('voteResponse').map(({ to, granted }) => [to, granted]),
    [
      ['n2', true],
      ['n3', false],
      ['n2', true],
    ],
  );
  node.receive(voteRequest('n3', 'n1', 2, [0, 0]));
  assert.equal(
    node.takeSent('voteResponse')[0]?.granted,
    true,
    'the node may vote again in a new term',
  );
});

test('a vote is persisted before it is sent, and survives a restart', () => {
  const node = new TestNode('n1', three, { instantDisk: false });
  node.receive(voteRequest('n2', 'n1', 1, [0, 0]));
  assert.deepEqual(node.takeSent('voteResponse'), []);
  node.sync();
  assert.equal(node.takeSent('voteResponse')[0]?.granted, true);
  node.crash();
  node.receive(voteRequest('n3', 'n1', 1, [9, 1]));
  node.sync();
  assert.equal(node.takeSent('voteResponse')[0]?.granted, false);
});

test("a vote is granted only if the candidate's log is up to date, by term and then index (5.4.1)", () => {
  // The voter's log ends with term 3 at index 3.
  const table: [last: [index: number, term: number], granted: boolean][] = [
    [[3, 3], true],
    [[4, 3], true],
    [[2, 3], false],
    [[1, 4], true],
    [[3, 4], true],
    [[9, 2], false],
    [[0, 0], false],
  ];
  for (const [last, granted] of table) {
    const voter = new TestNode('n1', three, { hardState: { term: 4 }, log: [1, 2, 3] });
    voter.receive(voteRequest('n2', 'n1', 5, last));
    assert.equal(voter.takeSent('voteResponse')[0]?.granted, granted, `log ends at ${last}`);
  }
});

test('a pre-vote is granted under the same conditions as a vote, but changes no state', () => {
  const voter = new TestNode('n1', three, { hardState: { term: 4 }, log: [1, 2, 3] });
  const requestPreVote = (
    from: string,
    term: number,
    last: [number, number],
  ): boolean | undefined => {
    voter.receive(preVoteRequest(from, 'n1', term, last));
    return voter.takeSent('preVoteResponse')[0]?.granted;
  };
  assert.equal(requestPreVote('n2', 5, [2, 3]), false, 'a shorter log is rejected');
  assert.equal(requestPreVote('n2', 4, [3, 3]), false, 'a term that is not higher is rejected');
  assert.equal(requestPreVote('n2', 5, [3, 3]), true);
  assert.equal(
    requestPreVote('n3', 5, [3, 3]),
    true,
    'pre-votes for one term may go to several nodes',
  );
  assert.equal(voter.term, 4);
  assert.equal(voter.raft.status().votedFor, null);
});

test('a pre-candidate adopts the higher term in a pre-vote rejection', () => {
  const behind = new TestNode('n1', three, { hardState: { term: 2 }, log: [2] });
  const ahead = new TestNode('n2', three, { hardState: { term: 7 }, log: [1] });
  behind.timeOut();
  const [request] = behind.takeSent('preVoteRequest');
  assert.ok(request);
  ahead.receive(request);
  const [response] = ahead.takeSent('preVoteResponse');
  assert.ok(response);
  assert.equal(response.granted, false);
  behind.receive(response);
  assert.equal(behind.term, 7);
  // The node now requests pre-votes for term 8, and wins because its log is more up to date.
  behind.timeOut();
  const [again] = behind.takeSent('preVoteRequest');
  assert.ok(again);
  ahead.receive(again);
  assert.equal(ahead.takeSent('preVoteResponse')[0]?.granted, true);
});

test('a vote request resets the election timer only if the vote is granted', () => {
  const { max } = testSettings.electionTimeoutTicks;
  const refusing = new TestNode('n1', three, { hardState: { term: 3 }, log: [3] });
  const granting = new TestNode('n1', three, { hardState: { term: 3 }, log: [3] });
  for (let tick = 0, term = 4; tick < max; tick++) {
    refusing.receive(voteRequest('n2', 'n1', term, [9, 2]));
    granting.receive(voteRequest('n2', 'n1', term, [9, 3]));
    refusing.tick();
    granting.tick();
    term = 1 + Math.max(refusing.term, granting.term);
  }
  assert.notEqual(refusing.takeSent('preVoteRequest').length, 0);
  assert.equal(granting.takeSent('preVoteRequest').length, 0);
});

test('a node in any role adopts a higher term and becomes a follower (5.1)', () => {
  const follower = new TestNode('n1', three);
  const preCandidate = new TestNode('n1', three);
  preCandidate.timeOut();
  const candidateNode = candidate(three);
  const leader = candidate(three);
  leader.receive(vote('n2', 1));
  assert.equal(leader.role, 'leader');
  for (const node of [follower, preCandidate, candidateNode, leader]) {
    node.receive(heartbeat('n3', 'n1', 9));
    assert.equal(node.role, 'follower');
    assert.equal(node.term, 9);
    assert.equal(node.raft.status().leader, 'n3');
    assert.equal(node.durable.hardState.currentTerm, 9);
  }
});

test('a request from an older term is answered with the current term (5.1)', () => {
  const node = new TestNode('n1', three, { hardState: { term: 5 } });
  node.receive(voteRequest('n2', 'n1', 4, [9, 3]));
  node.receive(heartbeat('n2', 'n1', 4));
  node.receive(
    message<AppendRequest<string>>('n2', 'n1', {
      kind: 'appendRequest',
      term: asTerm(4),
      prevIndex: asLogIndex(0),
      prevTerm: asTerm(0),
      entries: [],
      commitIndex: asLogIndex(0),
      round: 3,
    }),
  );
  const replies = node.outgoing.splice(0);
  assert.deepEqual(
    replies.map((reply) => [reply.kind, reply.term]),
    [
      ['newerTerm', 5],
      ['newerTerm', 5],
      ['newerTerm', 5],
    ],
  );
  assert.equal(node.raft.status().leader, null);
});

test('a re-elected leader does not mistake the reply to an old-term request for a current response', () => {
  const cluster = TestCluster.of(three);
  const n1 = cluster.elect('n1');
  cluster.run(3 * testSettings.heartbeatTicks);
  n1.tick(testSettings.heartbeatTicks);
  const late = n1.takeSent('heartbeatRequest').find(({ to }) => to === 'n2');
  cluster.isolate('n1');
  cluster.run(3 * testSettings.electionTimeoutTicks.max);
  cluster.heal();
  cluster.run(3 * testSettings.heartbeatTicks);
  cluster.leaders[0]?.transfer('n1');
  cluster.settle();
  assert.equal(n1.role, 'leader', 'n1 is re-elected in a later term');
  cluster.node('n2').receive(late ?? assert.fail('no heartbeat was sent in the first term'));
  const [reply] = cluster.node('n2').outgoing.splice(0);
  assert.equal(
    reply?.kind,
    'newerTerm',
    'the reply cannot acknowledge a round of the current term',
  );
});

test('a candidate reverts to follower when it hears from the leader of its term (5.2)', () => {
  const node = candidate(three);
  node.receive(heartbeat('n3', 'n1', 1));
  assert.equal(node.role, 'follower');
  assert.equal(node.raft.status().leader, 'n3');
});

test('a follower with a live leader ignores vote requests and does not adopt their term (4.2.3)', () => {
  const cluster = TestCluster.of(three);
  cluster.elect('n1');
  const follower = cluster.node('n2');
  follower.outgoing.length = 0;
  follower.receive(voteRequest('n3', 'n2', 9, [99, 8]));
  assert.equal(follower.term, 1);
  assert.deepEqual(follower.takeSent('voteResponse'), []);
  assert.equal(follower.take('drop').at(-1)?.reason, 'leaderIsAlive');
  follower.receive(preVoteRequest('n3', 'n2', 2, [1, 1]));
  assert.equal(follower.takeSent('preVoteResponse')[0]?.granted, false);
  // After the minimum election timeout without leader contact, the follower grants votes again.
  follower.tick(testSettings.electionTimeoutTicks.min);
  follower.outgoing.length = 0;
  follower.receive(preVoteRequest('n3', 'n2', 2, [1, 1]));
  assert.equal(follower.takeSent('preVoteResponse')[0]?.granted, true);
  follower.receive(voteRequest('n3', 'n2', 9, [99, 8]));
  assert.equal(follower.term, 9);
  assert.equal(follower.takeSent('voteResponse')[0]?.granted, true);
});

test('a leader that loses contact with a quorum steps down without incrementing its term (6.2)', () => {
  const cluster = TestCluster.of(five);
  const leader = cluster.elect('n1');
  cluster.isolate('n4');
  cluster.isolate('n5');
  cluster.run(3 * testSettings.electionTimeoutTicks.max);
  assert.equal(leader.role, 'leader', 'two followers and itself are a quorum');
  cluster.isolate('n3');
  cluster.run(testSettings.electionTimeoutTicks.min);
  assert.equal(leader.role, 'follower');
  assert.equal(leader.term, 1);
  assert.equal(leader.take('roleChange').at(-1)?.reason, 'quorumLost');
  leader.outgoing.length = 0;
  leader.tick(1);
  assert.deepEqual(new Set(leader.outgoing.map(({ kind }) => kind)), new Set(['preVoteRequest']));
});

test('a leader that can send but not receive is replaced', () => {
  const cluster = TestCluster.of(three);
  const oldLeader = cluster.elect('n1');
  cluster.cut('n2', 'n1');
  cluster.cut('n3', 'n1');
  cluster.run(6 * testSettings.electionTimeoutTicks.max);
  assert.equal(oldLeader.role === 'leader', false);
  assert.equal(cluster.leaders.length, 1, 'the other two have elected a leader');
});

test('a node partitioned from only the leader does not disrupt the cluster', () => {
  const cluster = TestCluster.of(three);
  const leader = cluster.elect('n1');
  cluster.cut('n1', 'n3');
  cluster.run(10 * testSettings.electionTimeoutTicks.max);
  assert.equal(leader.role, 'leader');
  assert.equal(leader.term, 1);
});

test('a node that reaches both sides of a partition helps to replace a leader that has lost its quorum', () => {
  // Partition {n1, n2} from {n4, n5}, with n3 connected to both sides. Then cut the link between n1 and n3.
  const cluster = TestCluster.of(five);
  cluster.elect('n1');
  for (const left of ['n1', 'n2']) {
    for (const right of ['n4', 'n5']) {
      cluster.cut(left, right);
      cluster.cut(right, left);
    }
  }
  cluster.cut('n3', 'n1');
  cluster.cut('n1', 'n3');
  cluster.run(6 * testSettings.electionTimeoutTicks.max);
  const [leader] = cluster.leaders;
  assert.ok(
    leader !== undefined && leader.id !== 'n1',
    'a node that reaches a quorum becomes leader',
  );
});

test('a candidate retransmits unanswered vote requests', () => {
  const node = candidate(three);
  node.outgoing.length = 0;
  node.receive(vote('n2', 1, false));
  node.tick(testSettings.heartbeatTicks);
  assert.deepEqual(
    node.takeSent('voteRequest').map(({ to }) => to),
    ['n3'],
  );
});

test('a pre-candidate that votes for another node becomes a follower', () => {
  const node = new TestNode('n1', three, { hardState: { term: 3 } });
  node.timeOut();
  node.receive(voteRequest('n2', 'n1', 3, [0, 0]));
  assert.equal(node.role, 'follower');
  assert.equal(node.takeSent('voteResponse')[0]?.granted, true);
});

test('a message that no correct node could send is dropped and reported as impossible', () => {
  const node = candidate(three);
  node.receive(vote('n2', 1));
  node.effects.length = 0;
  node.receive(heartbeat('n3', 'n1', 1)); // a second leader of term 1
  node.receive(heartbeat('n1', 'n1', 1)); // from itself
  node.receive(heartbeat('n3', 'n2', 1)); // addressed to another node
  assert.deepEqual(
    node.take('drop').map((drop) => drop.reason),
    ['impossible', 'impossible', 'impossible'],
  );
  assert.equal(node.role, 'leader');
});
