/**
 * Delayed messages are not retransmitted, because that would burden a slow link or disk even more. Before a large
 * retransmission, the leader probes how many entries the follower has.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { asNodeId, type SnapshotRequest } from '../../src/raft/index.ts';
import { TestCluster, type TestNode, testSettings } from './cluster.ts';

const three = ['n1', 'n2', 'n3'];
const large = 100_000;

interface Fixture {
  readonly cluster: TestCluster;
  readonly leader: TestNode;
  readonly follower: TestNode;
  /** All entries sent to n2 so far, including retransmissions. */
  readonly sent: string[];
  /** Advances time and delivers messages. Messages to n2 are held while they satisfy `isLate`. */
  run(ticks: number, isLate?: () => boolean): void;
}

function setUp(): Fixture {
  const cluster = TestCluster.of(three);
  const leader = cluster.elect('n1');
  cluster.run(3);
  const sent: string[] = [];
  const late: Parameters<TestNode['receive']>[0][] = [];
  const follower = cluster.node('n2');
  const deliver = (isLate: () => boolean): void => {
    for (const message of leader.outgoing.splice(0)) {
      if (message.to !== 'n2') cluster.node(message.to).receive(message);
      else {
        late.push(message);
        if (message.kind !== 'appendRequest') continue;
        for (const entry of message.entries) {
          if (entry.kind === 'command') sent.push(entry.command);
        }
      }
    }
    if (!isLate()) for (const message of late.splice(0)) follower.receive(message);
    for (const id of ['n2', 'n3']) {
      for (const message of cluster.node(id).outgoing.splice(0)) {
        if (message.to === 'n1') leader.receive(message);
      }
    }
  };
  const run = (ticks: number, isLate = () => false): void => {
    for (let tick = 0; tick < ticks; tick++) {
      leader.tick();
      // Deliver requests, responses, and the messages that the responses trigger.
      for (let round = 0; round < 4; round++) deliver(isLate);
    }
  };
  return { cluster, leader, follower, sent, run };
}

const timeout = testSettings.electionTimeoutTicks.min;

test('entries in transit on a slow link are not retransmitted', () => {
  const { leader, follower, sent, run } = setUp();
  for (const command of ['a', 'b', 'c']) leader.propose(command, large);
  run(5 * timeout, () => true);
  run(2);
  assert.deepEqual(sent, ['a', 'b', 'c']);
  assert.equal(follower.commitIndex, leader.commitIndex);
  leader.propose('d');
  run(2);
  assert.deepEqual(sent, ['a', 'b', 'c', 'd'], 'later entries are sent normally');
});

test("entries waiting for a follower's slow disk are not retransmitted", () => {
  const { leader, follower, sent, run } = setUp();
  follower.instantDisk = false;
  for (const command of ['a', 'b', 'c']) leader.propose(command, large);
  run(5 * timeout);
  follower.instantDisk = true;
  follower.sync();
  run(2);
  assert.deepEqual(sent, ['a', 'b', 'c']);
  assert.equal(follower.commitIndex, leader.commitIndex);
});

test("a new leader does not retransmit entries that are waiting for a follower's slow disk", () => {
  const { cluster, leader, follower, sent, run } = setUp();
  cluster.isolate('n2');
  for (const command of ['a', 'b', 'c']) leader.propose(command, large);
  cluster.run(2);
  // n1 restarts and is elected by n3, so it starts by probing n2's log.
  leader.crash();
  leader.timeOut();
  cluster.settle();
  cluster.heal();
  follower.instantDisk = false;
  run(5 * timeout);
  follower.instantDisk = true;
  follower.sync();
  run(2);
  assert.equal(follower.commitIndex, leader.commitIndex);
  assert.ok(
    sent.length <= 6,
    `sent ${sent}; expected at most one retransmission, after n2 responded without the entries`,
  );
});

test('a leader retransmits only those in-flight entries that were lost', () => {
  const { leader, follower, sent, run } = setUp();
  leader.propose('a', large);
  run(0);
  const responses: Parameters<TestNode['receive']>[0][] = [];
  const [first] = leader.outgoing.splice(0).filter(({ to }) => to === 'n2');
  assert.ok(first?.kind === 'appendRequest');
  follower.receive(first);
  responses.push(...follower.outgoing.splice(0));
  assert.equal(responses.length, 1, 'n2 sends one response, which the test drops');
  for (const command of ['b', 'c']) leader.propose(command, large);
  leader.outgoing.splice(0);
  run(2 * timeout);
  assert.deepEqual(sent, ['b', 'c']);
  assert.equal(follower.raft.status().lastIndex, leader.raft.status().lastIndex);
});

test('a snapshot chunk in transit on a slow link is not retransmitted', () => {
  const settings = { ...testSettings, snapshotEntries: 3, trailingEntries: 0 };
  const cluster = TestCluster.of(three, { settings });
  const leader = cluster.elect('n1');
  cluster.isolate('n3');
  for (const command of ['a', 'b', 'c', 'd']) leader.propose(command);
  cluster.run(3);
  cluster.heal();
  const chunks: string[] = [];
  for (let tick = 0; tick < 8 * timeout; tick++) {
    leader.tick();
    for (const message of leader.outgoing.splice(0)) {
      if (message.to === 'n2') cluster.node('n2').receive(message);
      else if (message.kind === 'appendRequest') cluster.node('n3').receive(message);
      else if (message.kind === 'snapshotRequest') chunks.push(`from ${message.offset}`);
    }
    for (const message of [
      ...cluster.node('n2').outgoing.splice(0),
      ...cluster.node('n3').outgoing.splice(0),
    ]) {
      if (message.to === 'n1') leader.receive(message);
    }
  }
  assert.deepEqual(chunks, ['from 0']);
});

test('a probe append omits large entries, so that repeated probes do not send them twice', () => {
  const { cluster, leader, follower, sent, run } = setUp();
  cluster.isolate('n2');
  leader.propose('small');
  cluster.run(2 * timeout);
  leader.propose('a', large);
  cluster.run(timeout);
  cluster.heal();
  follower.instantDisk = false;
  run(3 * timeout);
  follower.instantDisk = true;
  follower.sync();
  run(3 * timeout);
  assert.deepEqual(
    sent.filter((command) => command === 'a'),
    ['a'],
  );
  assert.equal(follower.commitIndex, leader.commitIndex);
});

test('small entries are not retransmitted within the measured timeout of a high-latency link', () => {
  const copies = (ticks: number): number => {
    const { leader, follower, sent, run } = setUp();
    leader.step({ kind: 'linkMeasured', peer: asNodeId('n2'), ticks });
    leader.propose('a');
    run(4 * timeout, () => true);
    run(2);
    assert.equal(follower.commitIndex, leader.commitIndex);
    return sent.length;
  };
  assert.deepEqual([copies(0), copies(5 * timeout)], [2, 1]);
});

for (const delivery of ['late', 'lost'] as const) {
  test(`a large snapshot chunk that is ${delivery} is delivered only once`, () => {
    const settings = {
      ...testSettings,
      snapshotEntries: 3,
      trailingEntries: 0,
      maxSnapshotChunkBytes: large,
    };
    const cluster = TestCluster.of(three, { settings });
    const [leader, follower] = [cluster.elect('n1'), cluster.node('n3')];
    cluster.isolate('n3');
    for (const letter of 'abcd') leader.propose(letter.repeat(10_000));
    cluster.run(3);
    cluster.heal();
    const heldChunks: SnapshotRequest[] = [];
    let deliveredBytes = 0;
    for (let tick = 0; tick < 12 * timeout; tick++) {
      leader.tick();
      // Heartbeats overtake the snapshot chunks.
      for (const message of leader.outgoing.splice(0)) {
        if (message.kind === 'snapshotRequest') heldChunks.push(message);
        else cluster.node(message.to).receive(message);
      }
      if (tick === 8 * timeout && delivery === 'lost') heldChunks.shift();
      for (const chunk of tick >= 8 * timeout ? heldChunks.splice(0) : []) {
        deliveredBytes += chunk.data.length;
        follower.receive(chunk);
      }
      for (const node of [cluster.node('n2'), follower]) {
        for (const message of node.outgoing.splice(0))
          if (message.to === 'n1') leader.receive(message);
      }
    }
    const snapshotBytes = follower.durable.snapshot?.data.length ?? 0;
    assert.ok(
      snapshotBytes > 10_000 && deliveredBytes < snapshotBytes + 20,
      `${deliveredBytes} bytes delivered`,
    );
    assert.equal(follower.commitIndex, leader.commitIndex);
  });
}

test('the in-flight window starts small and grows only as appends are accepted', () => {
  const { leader, sent, run } = setUp();
  const sentWithoutAck = (count: number): number => {
    sent.length = 0;
    for (let made = 0; made < count; made++) leader.propose('a', large);
    run(2, () => true);
    const atOnce = sent.length;
    run(timeout - 3);
    assert.equal(sent.length, count);
    return atOnce;
  };
  assert.deepEqual([sentWithoutAck(10), sentWithoutAck(10)], [3, 10]);
});
