/** Leadership transfers in a cluster whose state machines lag behind their logs. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { asNodeId, type NodeId } from '../../../src/raft/index.ts';
import { parseMessage } from '../../../src/raft/parsing/parse-message.ts';
import { peerMessageFields } from '../../replica/message-fields.ts';
import {
  add,
  followersOf,
  isolate,
  leaderOf,
  type Member,
  type ReplicaCluster,
  resultOf,
  Sum,
  submit,
  withLeader,
} from '../../replica/replica-cluster.ts';

class SlowSum extends Sum {
  wait: ((commands: number) => Promise<void>) | null = null;

  prepare(commands: readonly number[]): Promise<void> | null {
    return this.wait?.(commands.length) ?? null;
  }
}

function slowDown({ machine, clock }: Member, msPerCommand: number): void {
  (machine as SlowSum).wait = (commands) =>
    new Promise((resolve) => clock.after(commands * msPerCommand, resolve));
}

const idOf = ({ id }: Member): NodeId => asNodeId(id);

/** Returns a cluster in which n1, and optionally more nodes, need 10 s to apply the entries that they have stored. */
async function withBacklog(priority: number, slowIds: readonly string[] = ['n1']) {
  const cluster = await withLeader(3, {
    machine: () => new SlowSum(),
    priorityOf: (id) => (id === 'n1' ? priority : 0),
  });
  const slow = cluster.members[0] ?? assert.fail();
  isolate(cluster, slow);
  await cluster.clock.advance(3000);
  const leader = leaderOf(cluster) ?? assert.fail();
  const other = followersOf(cluster).find((member) => member !== slow) ?? assert.fail();
  for (const member of [slow, other]) if (slowIds.includes(member.id)) slowDown(member, 10);
  for (let count = 0; count < 1000; count++) void leader.replica.submit(add(1), 60_000);
  await cluster.clock.advance(1500);
  cluster.shouldDrop = () => false;
  await cluster.clock.advance(500);
  assert.equal(slow.replica.status().lastIndex, leader.replica.status().lastIndex);
  return { cluster, slow, leader, other };
}

/** Submits a command every 20 ms. Returns the longest time that one of them took. */
async function longestWaitMs({ clock }: ReplicaCluster, at: Member, ms: number): Promise<number> {
  const waits: { startMs: number; endMs: number | null }[] = [];
  for (const untilMs = clock.now() + ms; clock.now() < untilMs; await clock.advance(20)) {
    const wait: (typeof waits)[number] = { startMs: clock.now(), endMs: null };
    waits.push(wait);
    void at.replica.submit(add(1), 60_000).then(() => {
      wait.endMs = clock.now();
    });
  }
  return Math.max(...waits.map(({ startMs, endMs }) => (endMs ?? clock.now()) - startMs));
}

test('a preferred node gets leadership only after it has applied its log, and commands never pause', async () => {
  const { cluster, slow, other } = await withBacklog(1);
  assert.ok((await longestWaitMs(cluster, other, 9000)) < 20);
  assert.notEqual(leaderOf(cluster), slow);
  assert.ok((await longestWaitMs(cluster, other, 15_000)) < 1000);
  assert.equal(leaderOf(cluster), slow);
});

test('a leaving leader passes over a preferred node that is still applying its log', async () => {
  const { cluster, leader, other } = await withBacklog(1);
  void leader.replica.leave();
  await cluster.clock.advance(30);
  assert.equal(leaderOf(cluster), other);
});

test('a transfer without a target passes over a node that is still applying its log', async () => {
  const { cluster, leader, other } = await withBacklog(0);
  void leader.replica.submit(add(1), 1000);
  void leader.replica.transferLeadership();
  await cluster.clock.advance(30);
  assert.equal(leaderOf(cluster), other);
});

test('a transfer to a node that is still applying its log times out without pausing commands', async () => {
  const { cluster, slow, leader, other } = await withBacklog(0);
  const transfer = leader.replica.transferLeadership(idOf(slow));
  assert.match(leader.replica.explain(), /transfer is waiting for n1 to apply its log/);
  assert.ok((await longestWaitMs(cluster, other, 1000)) < 20);
  const refusal = { kind: 'transferTimedOut', definite: false };
  assert.deepEqual(await transfer, { kind: 'refused', refusal });
  assert.equal(leaderOf(cluster), leader);

  await cluster.clock.advance(10_000);
  void leader.replica.transferLeadership(idOf(slow));
  await cluster.clock.advance(30);
  assert.equal(leaderOf(cluster), slow);
});

test('a node that is still applying its log answers TimeoutNow with isBehind, and starts no election', async () => {
  const { cluster, slow, leader } = await withBacklog(1);
  const { currentTerm: term } = leader.replica.status();
  const envelope = { from: idOf(leader), to: idOf(slow) };
  cluster.sent.length = 0;
  slow.replica.receive({ kind: 'timeoutNow', ...envelope, term });
  await cluster.clock.advance(0);
  const answer = cluster.sent.find(({ from }) => from === slow.id);
  assert.ok(answer?.kind === 'heartbeatResponse' && answer.isBehind);
  await cluster.clock.advance(100);
  assert.equal(slow.replica.status().currentTerm, term);
});

test('both kinds of response keep isBehind when they are serialized', async () => {
  const { cluster } = await withBacklog(0);
  await cluster.clock.advance(1000);
  for (const kind of ['appendResponse', 'heartbeatResponse'] as const) {
    const message = cluster.sent.find((it) => it.kind === kind && 'isBehind' in it);
    assert.ok(message !== undefined);
    const { from, to } = message;
    const parsed = parseMessage(kind, from, to, peerMessageFields(message), {} as never);
    assert.deepEqual(parsed, { ok: true, message });
  }
});

test('nodes that are all still applying their logs elect a leader', async () => {
  const { cluster, leader, other } = await withBacklog(0, ['n1', 'n2', 'n3']);
  void leader.replica.leave();
  await cluster.clock.advance(2000);
  assert.ok(![undefined, leader].includes(leaderOf(cluster)));
  await cluster.clock.advance(10_000);
  assert.equal(resultOf(await submit(cluster, other, add(1))), 1001);
});

test('under a steady load, a follower that always lags by some entries can take over', async () => {
  const cluster = await withLeader(3, { machine: () => new SlowSum() });
  const leader = leaderOf(cluster) ?? assert.fail();
  const target = followersOf(cluster)[0] ?? assert.fail();
  slowDown(target, 20);
  for (let count = 0; count < 15; count++) void leader.replica.submit(add(1), 1000);
  await longestWaitMs(cluster, leader, 5000);
  const { appliedIndex, commitIndex } = target.replica.status();
  assert.ok(commitIndex - appliedIndex >= 10);
  void leader.replica.transferLeadership(idOf(target));
  await cluster.clock.advance(30);
  assert.equal(leaderOf(cluster), target);
});
