/** Tests the `raft_*` metrics for elections and leader changes. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { asNodeId } from '../../../src/raft/index.ts';
import {
  add,
  followersOf,
  isolate,
  leaderAndFollower,
  leaderOf,
  type Member,
  SumMemoryStore,
  submit,
} from '../../replica/replica-cluster.ts';
import { type MeasuredCluster, startMeasuredCluster } from './measured-cluster.ts';

const stepDowns = (cluster: MeasuredCluster, member: Member, reason: string) =>
  cluster.scrape(member).value('raft_step_downs_total', { reason });

function required(member: Member | undefined): Member {
  assert.ok(member !== undefined);
  return member;
}

test('metrics: a new cluster counts one election', async () => {
  const cluster = await startMeasuredCluster(3);
  const { leader } = leaderAndFollower(cluster);
  const scrapes = cluster.members.map((member) => cluster.scrape(member));
  const sum = (name: string, labels = {}): number =>
    scrapes.reduce((total, scrape) => total + (scrape.value(name, labels) ?? 0), 0);
  assert.equal(sum('raft_elections_won_total'), 1);
  assert.equal(sum('raft_is_leader'), 1);
  assert.equal(sum('raft_has_leader'), 3);
  assert.equal(sum('raft_leader_changes_seen_total'), 3);
  assert.equal(sum('raft_state', { state: 'leader' }), 1);
  assert.equal(sum('raft_state', { state: 'follower' }), 2);
  assert.ok(sum('raft_vote_requests_total', { kind: 'vote', result: 'granted' }) >= 1);
  const leaderScrape = cluster.scrape(leader);
  assert.equal(leaderScrape.value('raft_elections_started_total', { kind: 'vote' }), 1);
  assert.equal(leaderScrape.value('raft_node_info', { node_id: leader.id, version: '1.2.3' }), 1);
  assert.equal(leaderScrape.value('raft_members', { role: 'voter' }), 3);
  const { count, sum: seconds } = leaderScrape.histogram('raft_election_duration_seconds');
  assert.equal(count, 1);
  assert.ok(
    seconds > 0 && seconds < 0.1,
    `expected two round trips of 2 ms (pre-vote and vote), got ${seconds} s`,
  );
  // The time without a leader runs from startup until the election is won.
  const leaderless = leaderScrape.value('raft_leaderless_seconds_total') ?? 0;
  assert.ok(leaderless > 0 && leaderless < 1.5, `${leaderless}`);
});

test('metrics: an isolated leader steps down and is leaderless until it reconnects', async () => {
  const cluster = await startMeasuredCluster(3);
  const old = required(leaderOf(cluster));
  const before = cluster.scrape(old).value('raft_leaderless_seconds_total') ?? 0;
  isolate(cluster, old);
  await cluster.clock.advance(5000);
  const during = cluster.scrape(old);
  assert.equal(stepDowns(cluster, old, 'quorum_lost'), 1);
  assert.equal(during.value('raft_is_leader'), 0);
  assert.equal(during.value('raft_has_leader'), 0);
  assert.ok((during.value('raft_elections_started_total', { kind: 'pre_vote' }) ?? 0) >= 1);
  assert.equal(during.value('raft_elections_won_total'), 1);

  // The time without a leader is counted while it lasts, to the millisecond.
  const seconds = (): number => cluster.scrape(old).value('raft_leaderless_seconds_total') ?? 0;
  const soFar = seconds();
  assert.ok(soFar > before + 3, `${before} before, ${soFar} now`);
  await cluster.clock.advance(1000);
  assert.ok(Math.abs(seconds() - soFar - 1) < 1e-9, 'the counter has grown by one second');

  cluster.shouldDrop = () => false;
  await cluster.clock.advance(2000);
  const after = seconds();
  await cluster.clock.advance(1000);
  assert.equal(seconds(), after);
  assert.equal(cluster.scrape(old).value('raft_leader_changes_seen_total'), 2);
});

test('metrics: after a failover, the remaining nodes count one leader change', async () => {
  const cluster = await startMeasuredCluster(3);
  const old = required(leaderOf(cluster));
  const rest = followersOf(cluster);
  isolate(cluster, old);
  await cluster.clock.advance(5000);
  const won = rest.map((member) => cluster.scrape(member).value('raft_elections_won_total'));
  assert.deepEqual(won.sort(), [0, 1]);
  for (const member of rest) {
    assert.equal(cluster.scrape(member).value('raft_leader_changes_seen_total'), 2);
    assert.equal(cluster.scrape(member).value('raft_has_leader'), 1);
  }
});

test('metrics: an isolated follower counts pre-votes and never raises its term', async () => {
  const cluster = await startMeasuredCluster(3);
  const { follower } = leaderAndFollower(cluster);
  const term = cluster.scrape(follower).value('raft_term');
  isolate(cluster, follower);
  await cluster.clock.advance(20_000);
  const scrape = cluster.scrape(follower);
  assert.ok((scrape.value('raft_elections_started_total', { kind: 'pre_vote' }) ?? 0) > 3);
  assert.equal(scrape.value('raft_elections_started_total', { kind: 'vote' }), 0);
  assert.equal(scrape.value('raft_term'), term);
  assert.equal(scrape.value('raft_state', { state: 'pre_candidate' }), 1);
  // Once the follower reconnects, all its pre-votes count as one election duration, timed from the first.
  cluster.shouldDrop = () => false;
  await cluster.clock.advance(2000);
  const { count, sum } = cluster.scrape(follower).histogram('raft_election_duration_seconds');
  assert.equal(count, 1);
  assert.ok(sum > 18, `${sum} seconds`);
});

test('metrics: a leadership transfer labels both the step-down and the election as "transfer"', async () => {
  const cluster = await startMeasuredCluster(3);
  const old = required(leaderOf(cluster));
  const target = required(followersOf(cluster)[0]);
  const third = required(followersOf(cluster)[1]);
  void old.replica.transferLeadership(asNodeId(target.id));
  await cluster.clock.advance(1000);
  assert.equal(leaderOf(cluster), target);
  assert.equal(stepDowns(cluster, old, 'transfer'), 1);
  assert.equal(stepDowns(cluster, old, 'higher_term'), 0);
  const transfers = (result: string) =>
    cluster.scrape(old).value('raft_leadership_transfers_total', { result });
  assert.equal(transfers('done'), 1);
  assert.equal(transfers('timed_out'), 0);
  const targetScrape = cluster.scrape(target);
  assert.equal(targetScrape.value('raft_elections_started_total', { kind: 'transfer' }), 1);
  assert.equal(targetScrape.value('raft_elections_started_total', { kind: 'vote' }), 0);
  const grantedLabels = { kind: 'transfer', result: 'granted' };
  assert.equal(cluster.scrape(third).value('raft_vote_requests_total', grantedLabels), 1);
});

test('metrics: a transfer to an unresponsive target times out, and the leader stays', async () => {
  const cluster = await startMeasuredCluster(3);
  const { leader, follower } = leaderAndFollower(cluster);
  cluster.shouldDrop = ({ kind }) => kind === 'timeoutNow';
  void leader.replica.transferLeadership(asNodeId(follower.id));
  await cluster.clock.advance(1000);
  const scrape = cluster.scrape(leader);
  assert.equal(scrape.value('raft_leadership_transfers_total', { result: 'timed_out' }), 1);
  assert.equal(scrape.value('raft_is_leader'), 1);
});

test('metrics: an invalid leadership transfer counts as refused, but other rejected requests do not', async () => {
  const cluster = await startMeasuredCluster(3);
  const { leader, follower } = leaderAndFollower(cluster);
  void leader.replica.transferLeadership(asNodeId('n9'));
  void follower.replica.transferLeadership();
  void follower.replica.changeMembership([asNodeId('n1')]);
  await cluster.clock.advance(100);
  const refused = (member: Member) =>
    cluster.scrape(member).value('raft_leadership_transfers_total', { result: 'refused' });
  assert.equal(refused(leader), 1);
  assert.equal(refused(follower), 1);
});

test('metrics: a removed leader counts a step-down with the reason "removed"', async () => {
  const cluster = await startMeasuredCluster(3);
  const leader = required(leaderOf(cluster));
  const rest = followersOf(cluster).map(({ id }) => asNodeId(id));
  void leader.replica.changeMembership(rest);
  await cluster.clock.advance(3000);
  assert.equal(stepDowns(cluster, leader, 'removed'), 1);
  const next = required(leaderOf(cluster));
  const scrape = cluster.scrape(next);
  assert.equal(scrape.value('raft_members', { role: 'voter' }), 2);
  // A removed member disappears from the metrics that are read at each scrape.
  const others = rest.filter((id) => id !== next.id);
  assert.deepEqual(scrape.labelValues('raft_peer_match_index', 'peer'), others);
  assert.deepEqual(scrape.labelValues('raft_peer_last_contact_timestamp_seconds', 'peer'), others);
});

test('metrics: a learner reports that it is a learner', async () => {
  const cluster = await startMeasuredCluster(3, { voters: 2 });
  const leader = required(leaderOf(cluster));
  const [voter, other] = followersOf(cluster);
  const learner = required([voter, other].find((member) => member?.id === 'n3'));
  const voters = cluster.members
    .filter((member) => member !== learner)
    .map(({ id }) => asNodeId(id));
  void leader.replica.changeMembership(voters, [asNodeId(learner.id)]);
  await cluster.clock.advance(2000);
  assert.equal(cluster.scrape(learner).value('raft_is_learner'), 1);
  assert.equal(cluster.scrape(leader).value('raft_is_learner'), 0);
  assert.equal(cluster.scrape(leader).value('raft_members', { role: 'learner' }), 1);
});

test('metrics: a leader whose store fails counts a step-down with the reason "storage"', async () => {
  let failing: string | null = null;
  const cluster = await startMeasuredCluster(3, {
    store: (id) => {
      const store = new SumMemoryStore();
      const write = store.write.bind(store);
      store.write = (what, done) => {
        if (failing === id) done(new Error('EIO: i/o error'));
        else write(what, done);
      };
      return store;
    },
  });
  const old = required(leaderOf(cluster));
  failing = old.id;
  await submit(cluster, old, add(1), 3000);
  const scrape = cluster.scrape(old);
  assert.equal(stepDowns(cluster, old, 'storage'), 1);
  assert.equal(scrape.value('raft_is_leader'), 0);
  assert.equal(scrape.value('raft_has_leader'), 0);
  for (const state of ['follower', 'pre_candidate', 'candidate', 'leader']) {
    assert.equal(scrape.value('raft_state', { state }), 0, state);
  }
  assert.deepEqual(scrape.labelValues('raft_peer_state', 'peer'), []);
  const leaderless = scrape.value('raft_leaderless_seconds_total') ?? 0;
  await cluster.clock.advance(1000);
  assert.ok((cluster.scrape(old).value('raft_leaderless_seconds_total') ?? 0) > leaderless + 0.99);
});

test('metrics: a state machine failure is not counted as a storage failure', async () => {
  const cluster = await startMeasuredCluster(3);
  const leader = required(leaderOf(cluster));
  await submit(cluster, leader, add(666), 100);
  assert.equal(stepDowns(cluster, leader, 'internal_error'), 1);
  assert.equal(stepDowns(cluster, leader, 'storage'), 0);
});

test('metrics: each election has a reason, and a new leader reports no lag that it does not know', async () => {
  const cluster = await startMeasuredCluster(3);
  const count = (reason: string): number =>
    cluster.members
      .map((member) => cluster.scrape(member).value('raft_election_reasons_total', { reason }) ?? 0)
      .reduce((a, b) => a + b);
  const old = required(leaderOf(cluster));
  const others = followersOf(cluster);
  assert.deepEqual([count('startup'), count('leader_silent')], [1, 0]);
  assert.equal(cluster.scrape(old).value('raft_election_timeout_seconds'), 0.25);
  isolate(cluster, old);
  await cluster.clock.advance(3000);
  assert.deepEqual([count('startup'), count('leader_silent')], [1, 1]);
  const leader = required(others.find(({ replica }) => replica.status().role === 'leader'));
  assert.equal(cluster.scrape(leader).value('raft_peer_match_index', { peer: old.id }), undefined);
});
