/** Tests the `raft_*` metrics for proposals, reads, follower progress and messages. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { VirtualClock } from '../../../src/lab/model/time/virtual-clock.ts';
import {
  add,
  followersOf,
  isolate,
  leaderAndFollower,
  leaderOf,
  SumMemoryStore,
  submit,
  sum,
} from '../../replica/replica-cluster.ts';
import { startMeasuredCluster } from './measured-cluster.ts';

test('metrics: the commit duration is one round trip, and only the leader records it', async () => {
  const cluster = await startMeasuredCluster(3, { delayMs: 10 });
  const { leader, follower } = leaderAndFollower(cluster);
  const before = cluster.scrape(leader).histogram('raft_commit_duration_seconds');
  for (let i = 0; i < 10; i++) await submit(cluster, leader, add(1), 100);
  const scrape = cluster.scrape(leader);
  const after = scrape.histogram('raft_commit_duration_seconds');
  assert.equal(after.count - before.count, 10);
  assert.ok(
    Math.abs((after.sum - before.sum) / 10 - 0.02) < 1e-9,
    'the mean commit duration is one 20 ms round trip',
  );
  assert.equal(cluster.scrape(follower).histogram('raft_commit_duration_seconds').count, 0);
  assert.equal(scrape.value('raft_proposals_pending'), 0);
  assert.equal(
    scrape.histogram('raft_apply_batch_entries').sum,
    scrape.value('raft_applied_index'),
    'every entry was applied once',
  );
});

test('metrics: a forwarded command is counted on both the follower and the leader', async () => {
  const cluster = await startMeasuredCluster(3);
  const { leader, follower } = leaderAndFollower(cluster);
  const proposed = cluster.scrape(leader).value('raft_proposals_total') ?? 0;
  // The first forwarded request opened the follower's session.
  const done = () =>
    cluster.scrape(follower).value('raft_forwarded_requests_total', { result: 'done' }) ?? 0;
  const before = done();
  for (let i = 0; i < 5; i++) await submit(cluster, follower, add(1), 50);
  assert.equal(done() - before, 5);
  assert.equal((cluster.scrape(leader).value('raft_proposals_total') ?? 0) - proposed, 5);
  assert.equal(cluster.scrape(follower).value('raft_proposals_total'), 0);
});

test('metrics: a proposal overwritten by a new leader counts as failed, with its reason', async () => {
  const cluster = await startMeasuredCluster(3);
  const { leader } = leaderAndFollower(cluster);
  isolate(cluster, leader);
  void leader.replica.submit(add(1), 900);
  await cluster.clock.advance(50);
  assert.equal(cluster.scrape(leader).value('raft_proposals_pending'), 1);
  await cluster.clock.advance(5000);
  cluster.shouldDrop = () => false;
  await cluster.clock.advance(3000);
  const scrape = cluster.scrape(leader);
  assert.equal(scrape.value('raft_proposals_failed_total', { reason: 'superseded' }), 1);
  assert.equal(scrape.value('raft_proposals_pending'), 0);
});

test('metrics: a ReadIndex read takes one round trip on the leader and on a follower', async () => {
  const cluster = await startMeasuredCluster(3, { delayMs: 10 });
  const { leader, follower } = leaderAndFollower(cluster);
  await submit(cluster, leader, sum);
  await submit(cluster, follower, sum);
  const served = { mode: 'read_index', result: 'served' };
  for (const member of [leader, follower]) {
    assert.equal(cluster.scrape(member).value('raft_reads_total', served), 1);
    const { count, sum: seconds } = cluster
      .scrape(member)
      .histogram('raft_read_index_duration_seconds');
    assert.equal(count, 1);
    // The follower's request counts as its acknowledgement, which forms a majority together with the leader.
    assert.ok(Math.abs(seconds - 0.02) < 1e-9, `${member.id}: ${seconds}`);
  }
});

test('metrics: an unconfirmed read counts as rejected when leadership is lost', async () => {
  const cluster = await startMeasuredCluster(3);
  const { leader } = leaderAndFollower(cluster);
  isolate(cluster, leader);
  void leader.replica.submit(sum, 10_000);
  await cluster.clock.advance(5000);
  const lost = { mode: 'read_index', result: 'leadership_lost' };
  assert.ok((cluster.scrape(leader).value('raft_reads_total', lost) ?? 0) >= 1);
});

test('metrics: a slow follower raises its round-trip time and lag, but not the commit duration', async () => {
  let clock: VirtualClock | null = null;
  const slow = { id: '' };
  const cluster = await startMeasuredCluster(3, {
    store: (id) => {
      const store = new SumMemoryStore();
      const write = store.write.bind(store);
      store.write = (what, done) => {
        if (id === slow.id) clock?.after(300, () => write(what, done));
        else write(what, done);
      };
      return store;
    },
  });
  clock = cluster.clock;
  const { leader } = leaderAndFollower(cluster);
  const [slowFollower, fastFollower] = followersOf(cluster);
  assert.ok(slowFollower !== undefined && fastFollower !== undefined);
  const before = cluster.scrape(leader);
  slow.id = slowFollower.id;
  for (let i = 0; i < 20; i++) await submit(cluster, leader, add(1), 50);
  const after = cluster.scrape(leader);
  const meanRoundTrip = (peer: string): number => {
    const name = 'raft_peer_round_trip_time_seconds';
    const [first, last] = [before.histogram(name, { peer }), after.histogram(name, { peer })];
    return (last.sum - first.sum) / (last.count - first.count);
  };
  assert.ok(meanRoundTrip(slowFollower.id) > 0.25, `${meanRoundTrip(slowFollower.id)} s`);
  assert.ok(meanRoundTrip(fastFollower.id) < 0.01, `${meanRoundTrip(fastFollower.id)} s`);
  const lag = (peer: string): number =>
    (after.value('raft_last_log_index') ?? 0) -
    (after.value('raft_peer_match_index', { peer }) ?? 0);
  assert.ok(lag(slowFollower.id) >= 4);
  assert.equal(lag(fastFollower.id), 0);
  assert.ok((after.value('raft_peer_inflight_messages', { peer: slowFollower.id }) ?? 0) > 0);
  const { sum: seconds, count } = after.histogram('raft_commit_duration_seconds');
  assert.ok(seconds / count < 0.01, 'the fast follower completes the quorum');
});

test('metrics: a lost append causes a rejection of the next one, and no round-trip sample', async () => {
  const cluster = await startMeasuredCluster(3);
  const { leader, follower } = leaderAndFollower(cluster);
  const name = 'raft_append_rejections_total';
  const labels = { peer: follower.id };
  assert.equal(cluster.scrape(leader).value(name, labels), 0);
  let toLose = 1;
  cluster.shouldDrop = (message) =>
    message.kind === 'appendRequest' && message.to === follower.id && toLose-- > 0;
  void leader.replica.submit(add(1), 900);
  await cluster.clock.advance(3);
  void leader.replica.submit(add(1), 900);
  await cluster.clock.advance(2000);
  assert.equal(cluster.scrape(leader).value(name, labels), 1);
  const { count, sum: seconds } = cluster
    .scrape(leader)
    .histogram('raft_peer_round_trip_time_seconds', labels);
  assert.ok(count > 0 && seconds / count < 0.0021, `${seconds} s over ${count} samples`);
});

test('metrics: the last contact with a peer is a wall-clock timestamp, and absent if unknown', async (t) => {
  // Only the nodes' clock advances.
  let timeOfDay = 1.7e9;
  t.mock.method(Date, 'now', () => 1000 * timeOfDay);
  const cluster = await startMeasuredCluster(3);
  const { leader, follower } = leaderAndFollower(cluster);
  const ago = (seconds: number | undefined): number => timeOfDay - (seconds ?? 0);
  const lastHeard = (): number =>
    ago(cluster.scrape(follower).value('raft_leader_last_contact_timestamp_seconds'));
  const lastAck = (): number =>
    ago(cluster.scrape(leader).value('raft_quorum_last_ack_timestamp_seconds'));
  assert.ok(lastHeard() < 0.3, `${lastHeard()}`);
  timeOfDay += 3600; // the machine has slept, or its clock was set
  assert.ok(lastHeard() < 0.3, `${lastHeard()}`);
  assert.ok(lastAck() < 0.7, `${lastAck()}`);
  assert.equal(cluster.scrape(follower).value('raft_scrape_timestamp_seconds'), timeOfDay);
  const leaderContact = cluster.scrape(leader).value('raft_leader_last_contact_timestamp_seconds');
  assert.equal(leaderContact, undefined, 'a leader exports no last leader contact');
  const followerQuorumAck = cluster
    .scrape(follower)
    .value('raft_quorum_last_ack_timestamp_seconds');
  assert.equal(followerQuorumAck, undefined, 'a follower exports no last quorum ack');
  cluster.shouldDrop = () => true;
  await cluster.clock.advance(200);
  assert.ok(lastHeard() >= 0.2 - 1e-6, 'the timestamp ages while no message arrives');
  await cluster.clock.advance(20_000);
  assert.ok(lastHeard() > 20);
  const peer = cluster.scrape(leader).value('raft_peer_last_contact_timestamp_seconds', {
    peer: follower.id,
  });
  assert.ok(ago(peer) > 20);
});

test('metrics: both the sender and the receiver count messages by type', async () => {
  const cluster = await startMeasuredCluster(3);
  const { leader } = leaderAndFollower(cluster);
  await submit(cluster, leader, add(1), 900);
  const total = (name: string, type: string): number =>
    cluster.members.reduce(
      (total, member) => total + (cluster.scrape(member).value(name, { type }) ?? 0),
      0,
    );
  for (const type of ['append_request', 'append_response', 'vote_request', 'heartbeat_request']) {
    const sent = total('raft_messages_sent_total', type);
    assert.ok(sent > 0, type);
    assert.equal(total('raft_messages_received_total', type), sent, type);
  }
  const appends = cluster.scrape(leader).histogram('raft_append_batch_entries');
  assert.ok(
    appends.count > 0 && appends.sum >= appends.count,
    'appends without entries do not count',
  );
  assert.equal(leaderOf(cluster), leader);
});
