import assert from 'node:assert/strict';
import { test } from 'node:test';
import { asLogIndex, asNodeId, asTerm, type SnapshotResponse } from '../../src/raft/index.ts';
import { message, TestCluster, type TestNode, testSettings } from './cluster.ts';

const three = ['n1', 'n2', 'n3'];
const settings = {
  ...testSettings,
  snapshotEntries: 10,
  trailingEntries: 2,
  maxSnapshotChunkBytes: 64,
};
const { max } = settings.electionTimeoutTicks;

/** Returns a cluster in which n3 was partitioned while the other nodes committed entries and compacted their logs. */
function clusterWithLaggingNode(): { cluster: TestCluster; leader: TestNode; behind: TestNode } {
  const cluster = TestCluster.of(three, { settings });
  const leader = cluster.elect('n1');
  cluster.isolate('n3');
  for (let i = 0; i < 25; i++) {
    leader.propose(`c${i}`);
    cluster.run(1);
  }
  cluster.heal();
  return { cluster, leader, behind: cluster.node('n3') };
}

const commandsOf = (node: TestNode) => node.applied.map(({ command }) => command);

test('reaching snapshotEntries triggers a snapshot, and compaction keeps the trailing entries', () => {
  const { leader } = clusterWithLaggingNode();
  const { snapshotIndex, firstIndex, appliedIndex } = leader.raft.status();
  assert.ok(appliedIndex - snapshotIndex < 10);
  assert.equal(firstIndex, snapshotIndex - settings.trailingEntries + 1);
});

test('reaching snapshotBytes triggers a snapshot, even with few entries', () => {
  const sizeLimited = { ...settings, snapshotEntries: 1000, snapshotBytes: 100 };
  const cluster = TestCluster.of(three, { settings: sizeLimited });
  const leader = cluster.elect('n1');
  leader.propose('x', 60);
  leader.propose('y', 60);
  cluster.run(3);
  assert.equal(leader.raft.status().snapshotIndex, 3);
});

test('a manually requested snapshot waits until at least one new entry has been applied', () => {
  const leader = TestCluster.of(['n1'], { settings }).elect('n1');
  const latestSnapshotIndex = (): number => leader.raft.status().snapshotIndex;
  leader.step({ kind: 'snapshotWanted' });
  assert.equal(latestSnapshotIndex(), 1);
  leader.step({ kind: 'snapshotWanted' });
  assert.equal(latestSnapshotIndex(), 1);
  for (const command of ['x', 'y']) leader.propose(command);
  assert.equal(latestSnapshotIndex(), 2);
});

test('trailingBytes limits the size of the entries that stay in the log after a snapshot covers them', () => {
  const kept = [undefined, 1000].map((trailingBytes) => {
    const sizeLimited = {
      ...settings,
      snapshotBytes: 100,
      ...(trailingBytes && { trailingBytes }),
    };
    const leader = TestCluster.of(['n1'], { settings: sizeLimited }).elect('n1');
    leader.propose('x', 60);
    leader.propose('y', 60);
    const { snapshotIndex, firstIndex } = leader.raft.status();
    return snapshotIndex - firstIndex + 1;
  });
  assert.deepEqual(kept, [1, 2]);
});

test('a follower that needs compacted entries receives a chunked snapshot, then later entries', () => {
  const { cluster, leader, behind } = clusterWithLaggingNode();
  cluster.run(3 * max);
  assert.ok(behind.effects.some(({ kind }) => kind === 'restore'));
  assert.deepEqual(commandsOf(behind), commandsOf(leader));
  const chunks = behind.effects.filter((it) => it.kind === 'persist' && it.snapshotChunk !== null);
  assert.ok(chunks.length > 2, `${chunks.length} chunks`);
});

test('heartbeats continue during a snapshot transfer, and lost chunks are retransmitted', () => {
  const { cluster, leader, behind } = clusterWithLaggingNode();
  let heartbeats = 0;
  for (let tick = 0; tick < 40 * max && behind.commitIndex < leader.commitIndex; tick++) {
    for (const node of cluster.nodes) node.tick();
    const lost = tick % 3 === 0 ? ['snapshotRequest'] : tick % 3 === 1 ? ['snapshotResponse'] : [];
    for (const node of cluster.nodes) {
      heartbeats += node.outgoing.filter(
        ({ kind, to }) => kind === 'heartbeatRequest' && to === 'n3',
      ).length;
      const kept = node.outgoing.filter(({ kind }) => !lost.includes(kind));
      node.outgoing.splice(0, node.outgoing.length, ...kept);
    }
    cluster.deliverRound();
  }
  assert.deepEqual(commandsOf(behind), commandsOf(leader));
  assert.ok(heartbeats > 10);
  assert.equal(leader.term, 1, 'no election took place');
});

test('a snapshot transfer restarts from the beginning after the follower crashes', () => {
  const { cluster, leader, behind } = clusterWithLaggingNode();
  for (let i = 0; i < 200 && behind.raft.save().snapshots.receiving === null; i++) cluster.run(0);
  for (let i = 0; i < 40 && behind.raft.save().snapshots.receiving === null; i++) {
    for (const node of cluster.nodes) node.tick();
    cluster.deliverRound();
  }
  assert.notEqual(behind.raft.save().snapshots.receiving, null);
  behind.crash();
  cluster.run(4 * max);
  assert.deepEqual(commandsOf(behind), commandsOf(leader));
});

test('a follower that receives a snapshot skips bytes it already has only at the next expected offset', () => {
  const { cluster, behind } = clusterWithLaggingNode();
  const receiving = () => behind.raft.save().snapshots.receiving;
  for (let i = 0; i < 40 && receiving() === null; i++) {
    for (const node of cluster.nodes) node.tick();
    cluster.deliverRound();
  }
  const { snapshot, nextOffset: from } = receiving() ?? assert.fail('no chunk has arrived');
  const known = { kind: 'snapshotKnown', index: snapshot.index, from, to: from + 9 } as const;
  behind.step({ ...known, from: from + 1 });
  behind.step({ ...known, index: asLogIndex(snapshot.index - 1) });
  assert.equal(receiving()?.nextOffset, from);
  behind.step(known);
  assert.equal(receiving()?.nextOffset, from + 9);
});

test('a follower restores its state machine from a received snapshot only once the snapshot is durable', () => {
  const { cluster, leader, behind } = clusterWithLaggingNode();
  behind.instantDisk = false;
  for (let i = 0; i < 200 * max; i++) {
    for (const node of cluster.nodes) node.tick();
    cluster.settle();
    if (behind.raft.save().snapshots.installing !== null) break;
    behind.sync(1);
  }
  assert.notEqual(
    behind.raft.save().snapshots.installing,
    null,
    'the snapshot is complete but not yet durable',
  );
  assert.ok(!behind.effects.some(({ kind }) => kind === 'restore'));
  behind.crash();
  assert.equal(behind.raft.status().snapshotIndex, 0, 'the unsynced snapshot is lost in the crash');
  behind.instantDisk = true;
  cluster.run(4 * max);
  assert.deepEqual(commandsOf(behind), commandsOf(leader));
});

test('a node restarts from its snapshot and the entries after it', () => {
  const { cluster, leader } = clusterWithLaggingNode();
  const before = commandsOf(leader);
  leader.crash();
  assert.deepEqual(commandsOf(leader), before.slice(0, leader.raft.status().snapshotIndex));
  cluster.run(4 * max);
  assert.deepEqual(commandsOf(leader).slice(0, before.length), before);
});

test('a proposal fails with outcomeUnknown if a received snapshot covers its index', () => {
  const cluster = TestCluster.of(three, { settings });
  const old = cluster.elect('n1');
  cluster.isolate('n1');
  const requestId = old.propose('lost');
  cluster.run(3 * max);
  const [leader] = cluster.leaders;
  assert.ok(leader !== undefined && leader !== old);
  for (let i = 0; i < 25; i++) {
    leader.propose(`c${i}`);
    cluster.run(1);
  }
  cluster.heal();
  cluster.run(3 * max);
  const refusal = old.take('refuse').find((it) => it.requestId === requestId)?.refusal;
  assert.deepEqual(refusal, { kind: 'outcomeUnknown', definite: false });
});

test('a chunk read from an old snapshot is not sent as part of a newer snapshot', () => {
  const { cluster, leader } = clusterWithLaggingNode();
  // The driver does not find the snapshot, and the leader continues waiting for it.
  leader.durable.snapshot = null;
  cluster.run(max);
  const readRequest = leader.take('readSnapshot').at(-1);
  assert.ok(readRequest !== undefined);
  const { peer, snapshotIndex, offset } = readRequest;
  const part = { offset, data: new TextEncoder().encode('old'), isLast: true };
  const older = { ...part, snapshotIndex: asLogIndex(snapshotIndex - 1) };
  leader.step({ kind: 'snapshotRead', peer, chunk: older });
  assert.equal(leader.takeSent('snapshotRequest').length, 0);
  leader.step({ kind: 'snapshotRead', peer, chunk: { ...part, snapshotIndex } });
  assert.equal(leader.takeSent('snapshotRequest').length, 1);

  // A response about the older snapshot does not advance the transfer either.
  leader.receive(
    message<SnapshotResponse>(peer, leader.id, {
      kind: 'snapshotResponse',
      term: asTerm(leader.term),
      round: 0,
      snapshotIndex: older.snapshotIndex,
      offset,
      result: { kind: 'expects', offset: 3 },
    }),
  );
  assert.equal(leader.take('drop').at(-1)?.reason, 'stale');
});

test('while a snapshot is being sent to a follower, a new snapshot request is deferred unless it is urgent', () => {
  const { cluster, leader, behind } = clusterWithLaggingNode();
  for (let i = 0; i < 40 && behind.raft.save().snapshots.receiving === null; i++) {
    for (const node of cluster.nodes) node.tick();
    cluster.deliverRound();
  }
  const { snapshotIndex } = leader.raft.status();
  cluster.isolate('n3');
  leader.propose('x');
  cluster.run(1);
  for (const isUrgent of [false, true]) {
    leader.step({ kind: 'snapshotWanted', isUrgent });
    assert.equal(leader.raft.status().snapshotIndex > snapshotIndex, isUrgent);
  }
});

test('after snapshotPreferred, the leader sends a snapshot instead of entries, unless the follower is already up to date', () => {
  const cluster = TestCluster.of(three, { settings: { ...settings, trailingEntries: 100 } });
  const leader = cluster.elect('n1');
  cluster.isolate('n3');
  for (let i = 0; i < 15; i++) {
    leader.propose(`c${i}`);
    cluster.run(1);
  }
  const { snapshotIndex, firstIndex } = leader.raft.status();
  assert.equal(firstIndex, 2, 'a snapshot compacts at least the first entry');
  for (const peer of ['n2', 'n3']) leader.step({ kind: 'snapshotPreferred', peer: asNodeId(peer) });
  cluster.heal();
  cluster.run(2 * max);
  const restored = (id: string) =>
    cluster
      .node(id)
      .take('restore')
      .map((it) => it.snapshot.index);
  assert.deepEqual([restored('n2'), restored('n3')], [[], [snapshotIndex]]);
  assert.equal(cluster.node('n3').raft.status().appliedIndex, leader.raft.status().appliedIndex);
});
