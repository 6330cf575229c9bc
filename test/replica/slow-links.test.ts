/** Requests and paths on links that are slow, but work. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LonelyFollower } from './lonely-follower.ts';
import { Town } from './town.ts';
import { add, leaderAndFollower, resultOf, watch, withLeader } from './world.ts';

async function follower(): Promise<LonelyFollower> {
  const node = await LonelyFollower.start(1);
  await node.open(7);
  node.forwarded.length = 0;
  return node;
}

test('a command is not retried during a slow transfer, but is retried afterwards', async () => {
  const node = await follower();
  await node.submit(add(1), 60_000);
  await node.trickle(10_000);
  assert.equal(node.forwarded.length, 1);
  await node.clock.advance(2000);
  assert.ok(node.forwarded.length > 1);
});

test("a slow transfer extends a request's timeout, so that a late response is accepted", async () => {
  const node = await follower();
  const outcome = await node.submit(add(1), 1000, 60_000);
  await node.trickle(20_000);
  await node.answer(node.forwarded[0], { kind: 'applied', result: 1 });
  assert.equal(resultOf(outcome()), 1);
  assert.equal(node.forwarded[0]?.timeoutMs, 60_000, 'the leader keeps it as long');
});

test("a request's timeout is extended only up to limitMs, and only during a slow transfer", async () => {
  const node = await follower();
  const onQuietLink = await node.submit(add(1), 1000, 60_000);
  await node.clock.advance(1100);
  assert.deepEqual(onQuietLink(), { kind: 'unknown', reason: 'timedOut' });
  const plain = await node.submit(add(2), 1000);
  const limited = await node.submit(add(3), 1000, 3000);
  await node.trickle(1100);
  assert.deepEqual([plain()?.kind, limited()?.kind], ['unknown', undefined]);
  await node.trickle(2000);
  assert.equal(limited()?.kind, 'unknown');
});

test('a request waits beyond its timeout while a large entry has not reached a quorum', async () => {
  const world = await withLeader(5);
  const { leader, follower } = leaderAndFollower(world);
  world.lose = ({ kind, to }) => kind === 'appendRequest' && to !== follower.id;
  const small = watch(follower.replica.submit(add(1), 1000, 8, 60_000));
  await world.clock.advance(1100);
  assert.equal(small()?.kind, 'unknown');
  const large = watch(follower.replica.submit(add(2), 1000, 900_000, 60_000));
  await world.clock.advance(10_000);
  world.lose = () => false;
  await world.clock.advance(2000);
  assert.deepEqual([resultOf(large()), follower.replica.leader], [3, leader.id]);
});

test('a request queued behind a large entry keeps its extended timeout until it commits', async () => {
  const world = await withLeader(5);
  const { leader, follower } = leaderAndFollower(world);
  world.lose = ({ kind, to }) => kind === 'appendRequest' && to !== follower.id;
  void leader.replica.submit(add(1), 60_000, 900_000);
  await world.clock.advance(100);
  const largeIndex = leader.replica.status().lastIndex;
  world.lose = ({ kind }) => kind === 'appendRequest' || kind === 'forwardRequest';
  const small = watch(follower.replica.submit(add(2), 1000, 8, 60_000));
  await world.clock.advance(5000);
  world.lose = ({ kind }) => kind === 'forwardRequest';
  await world.clock.advance(3000);
  assert.equal(follower.replica.status().commitIndex, largeIndex);
  world.lose = () => false;
  await world.clock.advance(2000);
  assert.equal(resultOf(small()), 3);
});

test('without link measurements, the timeout for any node is the election timeout', async () => {
  const { leader, follower } = leaderAndFollower(await withLeader(3));
  for (const { replica } of [leader, follower]) {
    assert.equal(replica.patienceMs(), 10 * replica.status().electionTicks);
  }
});

/** One response from n1 is late, and the direct link to it is slower than the route through n2. */
async function surveyFarLink(patienceMs: number): Promise<Town> {
  const town = new Town(3);
  town.patienceMs = patienceMs;
  await town.ask(0, 200);
  town.extraMs.set('n0>n1', 300).set('n1>n0', 300);
  town.down.add(town.node(2));
  await town.ask(0, patienceMs + 20);
  town.down.clear();
  town.lost.length = 0;
  await town.ask(0, 3000);
  return town;
}

test('a high-latency link stays in use even if a link probe finds a relay route first', async () => {
  const changes = async (patienceMs: number): Promise<number> =>
    (await surveyFarLink(patienceMs)).lost.filter(({ at, peer }) => at === 'n0' && peer === 'n1')
      .length;
  assert.ok((await changes(0)) > 0, 'without measures, the path changes');
  assert.equal(await changes(1200), 0);
});

test('a broken link with a long timeout is still bypassed through a relay', async () => {
  const town = new Town(3);
  town.patienceMs = 1200;
  await town.ask(0, 200);
  town.separate(0, 1);
  await town.ask(0, 3000);
  town.forget();
  await town.ask(0, 200);
  await town.clock.advance(5);
  assert.equal(town.answersOf(1), 20);
});

test('a peer is not suspected while a large transfer is making progress', async () => {
  const town = new Town(3);
  town.patienceMs = 100;
  town.answerMs = 5000;
  const [n0, n1] = [town.node(0), town.node(1)];
  town.send({ kind: 'appendRequest', from: n0, to: n1, text: 'long' });
  town.clock.every(50, () => town.transports.get(n0)?.noteAlive(n1));
  await town.clock.advance(6000);
  assert.deepEqual([town.surveyPackets, town.answersOf(1)], [0, 1]);
});

/** The number of packets for a request from n0 to n1 and its response: two if both use the direct link. */
async function packetsOfExchange(town: Town): Promise<number> {
  town.forget();
  town.send({ kind: 'appendRequest', from: town.node(0), to: town.node(1), text: 'short' });
  await town.clock.advance(700);
  assert.equal(town.answersOf(1), 1);
  return town.packets;
}

test('relaying ends when the direct link recovers, even during a large transfer on that link', async () => {
  const town = new Town(3);
  town.patienceMs = 1200;
  await town.ask(0, 200);
  town.separate(0, 1);
  await town.ask(0, 3000);
  town.cut.clear();
  town.clock.every(50, () => town.transports.get(town.node(0))?.noteAlive(town.node(1)));
  await town.ask(0, 5000);
  await town.clock.advance(5000);
  assert.equal(await packetsOfExchange(town), 2);
});

test('a high-latency link stays in use if a link probe confirms it just after a large message', async () => {
  const town = new Town(3);
  town.patienceMs = 1200;
  town.extraMs.set('n0>n1', 300).set('n1>n0', 300);
  const word = { number: 1, heard: {} };
  town.transports.get(town.node(2))?.receive(town.node(0), { kind: 'survey', word });
  await town.clock.advance(100);
  town.transports.get(town.node(0))?.noteBytes(town.node(1), 1_000_000);
  await town.clock.advance(5000);
  assert.equal(await packetsOfExchange(town), 2);
});
