/** Membership changes and leadership transfers can be requested on any node. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeControl, parseControl } from '../../src/library/admin/control-request.ts';
import { LocalNetwork } from '../../src/library/index.ts';
import {
  advanceUntilSettled,
  leaderOf,
  type SumCluster,
  type SumNode,
  startSumCluster,
} from './cluster.ts';

interface ClusterWithLeader extends SumCluster {
  readonly leader: SumNode;
  readonly follower: SumNode;
  readonly other: SumNode;
}

/** A cluster with a leader that all nodes know. */
async function startWithLeader(
  changes: Parameters<typeof startSumCluster>[0] = {},
): Promise<ClusterWithLeader> {
  const cluster = await startSumCluster(changes);
  for (const node of cluster.nodes) await advanceUntilSettled(cluster.clock, node.command(1));
  const leader = leaderOf(cluster);
  const [follower, other] = cluster.nodes.filter((node) => node !== leader);
  assert.ok(follower !== undefined && other !== undefined);
  return { ...cluster, leader, follower, other };
}

const votersOf = (node: SumNode): string[] => [...node.status().membership.voters].sort();

test('a follower forwards changeMembership to the leader', async () => {
  const { clock, leader, follower, start } = await startWithLeader();
  const d = await start('d', { isJoining: true });
  await advanceUntilSettled(clock, follower.changeMembership(['a', 'b', 'c', 'd']));
  assert.deepEqual(votersOf(leader), ['a', 'b', 'c', 'd']);
  assert.equal(await advanceUntilSettled(clock, d.query('sum')), 3);
  await advanceUntilSettled(clock, d.changeMembership(['a', 'b', 'c'], ['d']));
  assert.deepEqual(leader.status().membership.learners, ['d']);
});

test('a follower forwards transferLeadership to the leader, and can be the target itself', async () => {
  const { clock, leader, follower, other } = await startWithLeader();
  await advanceUntilSettled(clock, follower.transferLeadership(follower.id));
  await clock.advance(100);
  assert.equal(follower.status().role, 'leader');
  await advanceUntilSettled(clock, leader.transferLeadership(other.id));
  await clock.advance(100);
  assert.equal(other.status().role, 'leader');
  await advanceUntilSettled(clock, follower.transferLeadership());
  assert.notEqual(other.status().role, 'leader');
});

test("the leader's rejection of a forwarded admin request reaches the caller unchanged", async () => {
  const { clock, leader, follower } = await startWithLeader();
  for (const node of [leader, follower]) {
    await assert.rejects(advanceUntilSettled(clock, node.changeMembership(['a', 'b', 'dd'])), {
      name: 'OperationError',
      reason: 'invalid',
      mayHaveHappened: false,
      message:
        `node ${leader.id}: the network of ${leader.id} has no address for dd: start dd first, ` +
        'and over TCP also give every node its address, with network.addNode(). The operation ' +
        'has had no effect, and will have none.',
    });
    await assert.rejects(advanceUntilSettled(clock, node.transferLeadership('dd')), {
      reason: 'invalid',
      mayHaveHappened: false,
    });
  }
  assert.deepEqual(votersOf(leader), ['a', 'b', 'c']);
});

test('a forwarded admin request is retransmitted if responses are lost, and executed only once', async () => {
  const { clock, network, leader, follower, other } = await startWithLeader();
  const request = follower.transferLeadership(other.id);
  // Isolate the follower after it has sent the request, so that the response is lost.
  await clock.advance(1);
  network.isolate(follower.id);
  await clock.advance(1000);
  assert.equal(other.status().role, 'leader');
  await advanceUntilSettled(clock, other.transferLeadership(leader.id));
  await clock.advance(100);
  assert.equal(leader.status().role, 'leader', 'the original leader leads again, in a later term');
  const { currentTerm } = leader.status();
  network.heal();
  await advanceUntilSettled(clock, request);
  await clock.advance(1000);
  const { role, currentTerm: later } = leader.status();
  assert.deepEqual([role, later], ['leader', currentTerm], 'the transfer is not executed twice');
});

test('an admin request sent to a deposed leader is retried on the next leader', async () => {
  const { clock, network, leader, follower, other } = await startWithLeader();
  network.isolate(follower.id);
  await advanceUntilSettled(clock, leader.transferLeadership(other.id));
  network.heal();
  assert.equal(follower.leader, leader.id, 'the follower does not know the new leader yet');
  await advanceUntilSettled(clock, follower.changeMembership([other.id, follower.id]));
  assert.deepEqual(votersOf(other), [other.id, follower.id].sort());
});

test('a forwarded admin request has an unknown outcome if the leader stops responding', async () => {
  const { clock, leader, follower } = await startWithLeader({ timeoutMs: 1000 });
  const request = follower.changeMembership(['a', 'b']);
  await clock.advance(0);
  const stopping = leader.stop();
  await assert.rejects(advanceUntilSettled(clock, request), {
    reason: 'leadershipLost',
    mayHaveHappened: true,
    message: new RegExp(
      `node ${follower.id}: the request was sent to leader ${leader.id}, which has stopped responding`,
    ),
  });
  await stopping;
});

test('an admin request fails with mayHaveHappened false if there is no leader', async () => {
  const { clock, leader, follower, other } = await startWithLeader({ timeoutMs: 1000 });
  await advanceUntilSettled(clock, Promise.all([leader.stop(), other.stop()]));
  await clock.advance(2000);
  await assert.rejects(advanceUntilSettled(clock, follower.changeMembership(['a', 'b'])), {
    reason: 'noLeader',
    mayHaveHappened: false,
  });
});

test('a stopping node fails its forwarded admin requests, and reports whether they may have run', async () => {
  const { clock, network, leader, follower } = await startWithLeader();
  const request = follower.changeMembership(['a', 'b', 'c']);
  network.isolate(leader.id);
  const rejected = assert.rejects(request, { reason: 'stopped', mayHaveHappened: true });
  await advanceUntilSettled(clock, follower.stop());
  await rejected;
  await assert.rejects(follower.transferLeadership(), {
    reason: 'stopped',
    mayHaveHappened: false,
  });
});

test('a node can request its own removal from the cluster', async () => {
  const { clock, leader, follower, other } = await startWithLeader();
  await advanceUntilSettled(clock, follower.changeMembership([leader.id, other.id]));
  assert.deepEqual(votersOf(leader), [leader.id, other.id].sort());
  await advanceUntilSettled(clock, follower.stop());
  assert.equal(await advanceUntilSettled(clock, other.command(1)), 4);
});

test('a malformed control message from a peer is rejected', () => {
  const attempt = { life: 1, number: 2 };
  const valid = {
    ...attempt,
    kind: 'ask',
    term: 3,
    oldest: 1,
    request: { kind: 'changeMembership', voters: ['a'], learners: [] },
  } as const;
  const parsed = parseControl(Buffer.from(JSON.stringify(valid)));
  assert.equal(parsed.incarnation, 1);
  assert.deepEqual(JSON.parse(Buffer.from(encodeControl(parsed)).toString()), valid);
  const malformed: readonly object[] = [
    { ...valid, term: -1 },
    { ...valid, life: 'x' },
    { ...valid, request: null },
    { ...valid, request: { kind: 'changeMembership', voters: 'a', learners: [] } },
    { ...valid, request: { kind: 'transferLeadership', target: 5 } },
    { ...valid, request: { kind: 'leave' } },
    { ...attempt, kind: 'ended', failure: { reason: 'invalid' } },
    { ...attempt, kind: 'other' },
    [],
  ];
  for (const message of malformed) {
    assert.throws(() => parseControl(Buffer.from(JSON.stringify(message))), {
      name: 'FieldFault',
    });
  }
  assert.throws(() => parseControl(Buffer.from('{')));
});

test('on a high-latency network, changeMembership succeeds right after a leadership transfer', async () => {
  const { clock, nodes } = await startSumCluster({ network: new LocalNetwork({ delayMs: 300 }) });
  await clock.advance(30_000);
  const [next, other] = nodes.filter(({ id, leader }) => id !== leader) as [SumNode, SumNode];
  await advanceUntilSettled(clock, other.transferLeadership(next.id));
  await advanceUntilSettled(clock, next.changeMembership([next.id, other.id]));
});

test('the default operation timeout scales with the election timeout, but an explicit one does not', async () => {
  const settings = { electionTimeoutTicks: { min: 500, max: 1000 } };
  const { clock, network, nodes } = await startSumCluster({ settings });
  await clock.advance(30_000);
  const leader = nodes.find(({ id, leader }) => id === leader) as SumNode;
  const follower = nodes.find((node) => node !== leader) as SumNode;
  network.isolate(leader.id);
  const exact = assert.rejects(follower.command(1, { timeoutMs: 3000 }));
  await advanceUntilSettled(clock, follower.command(2));
  await exact;
});
