/** Snapshots in the metrics: taken, sent, installed, abandoned. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defaultSettings } from '../../../src/raft/index.ts';
import { add, leaderAndFollower, SumMemoryStore, submit } from '../../replica/replica-cluster.ts';
import { type MeasuredCluster, startMeasuredCluster } from './measured-cluster.ts';

const settings = {
  ...defaultSettings,
  snapshotEntries: 20,
  trailingEntries: 2,
  maxSnapshotChunkBytes: 8,
};

/** A cluster in which a follower is so far behind that it needs a snapshot, and none is in flight. */
async function startWithLaggingFollower(
  options: Parameters<typeof startMeasuredCluster>[1] = {},
): Promise<{ cluster: MeasuredCluster } & ReturnType<typeof leaderAndFollower>> {
  const cluster = await startMeasuredCluster(3, { settings, ...options });
  const { leader, follower } = leaderAndFollower(cluster);
  cluster.shouldDrop = ({ from, to }) => from === follower.id || to === follower.id;
  for (let i = 0; i < 60; i++) await submit(cluster, leader, add(1), 20);
  return { cluster, leader, follower };
}

test('metrics: a node without a snapshot reports snapshot index 0 and no size', async () => {
  const cluster = await startMeasuredCluster(3);
  const scrape = cluster.scrape(leaderAndFollower(cluster).leader);
  assert.equal(scrape.value('raft_snapshot_last_index'), 0);
  assert.equal(scrape.value('raft_snapshot_size_bytes'), undefined);
});

test('metrics: taking a snapshot records its index, size and duration, and the log compaction', async () => {
  const { cluster, leader } = await startWithLaggingFollower();
  const scrape = cluster.scrape(leader);
  const last = scrape.value('raft_snapshot_last_index') ?? 0;
  assert.ok(last >= 60);
  assert.ok((scrape.value('raft_snapshot_size_bytes') ?? 0) > 0);
  assert.ok(scrape.histogram('raft_snapshot_create_duration_seconds').count >= 3);
  assert.equal(scrape.value('raft_log_compacted_entries_total'), last - settings.trailingEntries);
  assert.equal(scrape.value('raft_first_log_index'), last - settings.trailingEntries + 1);
  assert.equal(
    scrape.value('raft_log_entries'),
    (scrape.value('raft_last_log_index') ?? 0) - (scrape.value('raft_first_log_index') ?? 0) + 1,
  );
  assert.ok((scrape.value('raft_log_size_bytes') ?? 0) > 0);
});

test('metrics: an installed snapshot is counted on both the sender and the receiver', async () => {
  const { cluster, leader, follower } = await startWithLaggingFollower();
  const peer = follower.id;
  const abandoned = (): number | undefined =>
    cluster.scrape(leader).value('raft_snapshots_sent_total', { peer, result: 'abandoned' });
  // Count the snapshot transfers that were already abandoned because a newer snapshot replaced them.
  const before = abandoned();
  cluster.shouldDrop = () => false;
  const state = (): number | undefined =>
    cluster.scrape(leader).value('raft_peer_state', { peer, state: 'snapshot' });
  for (let i = 0; i < 200 && state() !== 1; i++) await cluster.clock.advance(1);
  assert.equal(state(), 1, 'the peer state is "snapshot" during the transfer');
  await cluster.clock.advance(2000);
  const sent = cluster.scrape(leader);
  assert.equal(sent.value('raft_snapshots_sent_total', { peer, result: 'installed' }), 1);
  assert.equal(abandoned(), before);
  const scrape = cluster.scrape(follower);
  const installed = (result: string) => scrape.value('raft_snapshots_installed_total', { result });
  assert.equal(installed('installed'), 1);
  assert.equal(installed('abandoned'), 0);
  const { count, sum } = scrape.histogram('raft_snapshot_install_duration_seconds');
  assert.equal(count, 1);
  const chunks = Math.ceil((scrape.value('raft_snapshot_size_bytes') ?? 0) / 8);
  assert.ok(
    chunks > 3 && sum >= (chunks - 1) * 0.002,
    `${chunks} chunks took ${sum} s; expected one round trip each`,
  );
  assert.equal(
    scrape.value('raft_snapshot_last_index'),
    sent.value('raft_snapshot_last_index'),
    "the follower's snapshot index equals the leader's",
  );
  // Entries that the leader's snapshot replaces do not count as compacted.
  assert.equal(scrape.value('raft_log_compacted_entries_total'), 0);
});

test('metrics: both sides count a snapshot as abandoned if the leader is isolated mid-transfer', async () => {
  const { cluster, leader, follower } = await startWithLaggingFollower();
  const peer = follower.id;
  const sent = (result: string): number =>
    cluster.scrape(leader).value('raft_snapshots_sent_total', { peer, result }) ?? 0;
  const before = sent('abandoned');
  cluster.shouldDrop = () => false;
  const sentBefore = cluster.sent.length;
  const chunks = (): number =>
    cluster.sent.slice(sentBefore).filter(({ kind }) => kind === 'snapshotRequest').length;
  for (let i = 0; i < 500 && chunks() < 3; i++) await cluster.clock.advance(1);
  assert.ok(chunks() >= 3);
  cluster.shouldDrop = ({ from, to }) => from === leader.id || to === leader.id;
  await cluster.clock.advance(5000);
  assert.equal(sent('abandoned') - before, 1);
  assert.equal(sent('installed'), 0);
  const result = (name: string) =>
    cluster.scrape(follower).value('raft_snapshots_installed_total', { result: name });
  assert.equal(result('abandoned'), 1);
  assert.equal(result('installed'), 1, "the next leader's snapshot is installed");
});

test('metrics: a received snapshot that the store has lost counts as failed', async () => {
  const { cluster, follower } = await startWithLaggingFollower({
    store: () => {
      const store = new SumMemoryStore();
      const read = store.readSnapshot.bind(store);
      store.readSnapshot = (index, offset, maxBytes, done) =>
        maxBytes === Number.POSITIVE_INFINITY ? done(null) : read(index, offset, maxBytes, done);
      return store;
    },
  });
  cluster.shouldDrop = () => false;
  await cluster.clock.advance(2000);
  const scrape = cluster.scrape(follower);
  assert.equal(scrape.value('raft_snapshots_installed_total', { result: 'failed' }), 1);
  assert.equal(scrape.histogram('raft_snapshot_install_duration_seconds').count, 0);
});

test('metrics: a node that starts from a snapshot reports its size', async () => {
  const stores = new Map<string, SumMemoryStore>();
  const store = (id: string): SumMemoryStore => {
    const kept = stores.get(id) ?? new SumMemoryStore();
    stores.set(id, kept);
    return kept;
  };
  const { cluster, leader } = await startWithLaggingFollower({ store });
  const before = cluster.scrape(leader);
  for (const { replica } of cluster.members) replica.stop();
  const again = await startMeasuredCluster(3, { settings, store });
  const same = again.members.find(({ id }) => id === leader.id);
  assert.ok(same !== undefined);
  const scrape = again.scrape(same);
  for (const name of ['raft_snapshot_size_bytes', 'raft_snapshot_last_index']) {
    assert.equal(scrape.value(name), before.value(name), name);
  }
  assert.equal(scrape.value('raft_log_compacted_entries_total'), 0);
});
