/** State left over from an earlier snapshot, leader or write must not affect its replacement. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type AppendRequest,
  asLogIndex,
  asTerm,
  membershipOf,
  type SnapshotRequest,
} from '../../src/raft/index.ts';
import { entriesOf, message, TestCluster, TestNode, testSettings } from './cluster.ts';

const three = ['n1', 'n2', 'n3'];

/** A complete snapshot in a single chunk. */
function wholeSnapshot(index: number, term = 1): SnapshotRequest {
  const applied = Array.from({ length: index }, (_, at) => ({ index: at + 1, command: 'x' }));
  const voters = membershipOf(new TestNode('n1', three).voters);
  return message<SnapshotRequest>('n1', 'n3', {
    kind: 'snapshotRequest',
    term: asTerm(term),
    round: 1,
    snapshot: {
      index: asLogIndex(index),
      term: asTerm(1),
      membership: { index: asLogIndex(0), membership: voters },
    },
    offset: 0,
    data: new TextEncoder().encode(JSON.stringify(applied)),
    isLast: true,
  });
}

function append(from: string, term: number, terms: readonly number[]): AppendRequest<string> {
  return message<AppendRequest<string>>(from, 'n3', {
    kind: 'appendRequest',
    term: asTerm(term),
    prevIndex: asLogIndex(0),
    prevTerm: asTerm(0),
    entries: entriesOf(terms),
    commitIndex: asLogIndex(0),
    round: 1,
  });
}

test("a received snapshot is not restored when only an older snapshot's write has become durable", () => {
  const node = new TestNode('n3', three, { instantDisk: false });
  node.receive(wholeSnapshot(3));
  node.receive(wholeSnapshot(6));
  const restored = () => node.take('restore').map(({ snapshot }) => snapshot.index);
  node.sync(1);
  assert.deepEqual(restored(), []);
  node.sync();
  assert.deepEqual(restored(), [6]);
});

test('a node takes no snapshot while it is installing a received one', () => {
  const settings = { ...testSettings, snapshotEntries: 3 };
  const node = new TestNode('n3', three, { instantDisk: false, settings });
  node.receive({ ...append('n1', 1, [1, 1, 1, 1]), commitIndex: asLogIndex(4) });
  node.receive(wholeSnapshot(8));
  // The applied entries are now durable, so a snapshot would normally be due.
  node.sync(1);
  assert.deepEqual(node.take('takeSnapshot'), []);
  node.sync();
  assert.equal(node.applied.length, 8);
});

test('installing a snapshot cancels pending truncations and acknowledgements', () => {
  const node = new TestNode('n3', three, { log: [1, 1, 1, 1], hardState: { term: 1 } });
  // Before the next write, one leader overwrites some entries and the next leader replaces the whole log.
  node.raft.step({ kind: 'receive', message: append('n2', 2, [1, 1, 2, 2, 2, 2, 2, 2]) });
  node.raft.step({ kind: 'receive', message: wholeSnapshot(6, 3) });
  node.drain();
  const writes = node.take('persist');
  assert.deepEqual(
    writes.map(({ truncateFrom }) => truncateFrom),
    [null],
  );
  assert.deepEqual(
    writes[0]?.messages.map(({ kind }) => kind),
    ['snapshotResponse'],
  );
});

test('entries applied before a snapshot was installed do not count towards the next snapshot', () => {
  const settings = {
    ...testSettings,
    snapshotEntries: 10,
    snapshotBytes: 1000,
    trailingEntries: 0,
  };
  const cluster = TestCluster.of(three, { settings });
  const leader = cluster.elect('n1');
  const behind = cluster.node('n3');
  const propose = (count: number, bytes: number): void => {
    for (let at = 0; at < count; at++) leader.propose('x', bytes);
    cluster.run(4);
  };
  propose(1, 900);
  cluster.isolate('n3');
  propose(20, 10);
  cluster.heal();
  cluster.run(30);
  assert.equal(behind.take('restore').length, 1);
  propose(2, 100);
  assert.equal(behind.commitIndex, leader.commitIndex);
  assert.deepEqual(behind.take('takeSnapshot'), []);
});

test('a heartbeat response overtaken by an ack is not mistaken for a follower restart', () => {
  const cluster = TestCluster.of(three);
  const leader = cluster.elect('n1');
  const follower = cluster.node('n2');
  cluster.run(3);
  while (!leader.outgoing.some(({ kind }) => kind === 'heartbeatRequest')) leader.tick();
  for (const message of leader.outgoing.splice(0)) cluster.node(message.to).receive(message);
  const late = follower.outgoing.splice(0);
  assert.deepEqual(
    late.map(({ kind }) => kind),
    ['heartbeatResponse'],
  );
  leader.propose('a');
  cluster.settle();
  for (const message of late) leader.receive(message);
  assert.deepEqual(leader.takeSent('appendRequest'), []);
});
