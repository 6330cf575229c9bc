/** Tests request timeouts and routing on links that are slow but working. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RelayNetwork } from '../../replica/relay-network.ts';
import {
  add,
  leaderAndFollower,
  resultOf,
  watch,
  withLeader,
} from '../../replica/replica-cluster.ts';
import { ScriptedFollower } from '../../replica/scripted-follower.ts';

async function follower(): Promise<ScriptedFollower> {
  const node = await ScriptedFollower.start(1);
  await node.openSession(7);
  node.forwarded.length = 0;
  return node;
}

test('a command is not retried until a large transfer on the link to the leader has finished', async () => {
  const node = await follower();
  await node.submit(add(1), 60_000);
  await node.simulateLargeTransfer(10_000);
  assert.equal(node.forwarded.length, 1);
  await node.clock.advance(2000);
  assert.ok(node.forwarded.length > 1);
});

test("a large transfer in progress extends a request's timeout, so that a late response is accepted", async () => {
  const node = await follower();
  const outcome = await node.submit(add(1), 1000, 60_000);
  await node.simulateLargeTransfer(20_000);
  await node.respondDone(node.forwarded[0], { kind: 'applied', result: 1 });
  assert.equal(resultOf(outcome()), 1);
  assert.equal(node.forwarded[0]?.timeoutMs, 60_000, 'the leader is sent the extended timeout');
});

test("a request's timeout is extended only up to limitMs, and only while a large transfer is in progress", async () => {
  const node = await follower();
  const onQuietLink = await node.submit(add(1), 1000, 60_000);
  await node.clock.advance(1100);
  assert.deepEqual(onQuietLink(), { kind: 'unknown', reason: 'timedOut' });
  const plain = await node.submit(add(2), 1000);
  const limited = await node.submit(add(3), 1000, 3000);
  await node.simulateLargeTransfer(1100);
  assert.deepEqual([plain()?.kind, limited()?.kind], ['unknown', undefined]);
  await node.simulateLargeTransfer(2000);
  assert.equal(limited()?.kind, 'unknown');
});

test('the timeout of a large command is extended while its entry has not yet reached a quorum', async () => {
  const cluster = await withLeader(5);
  const { leader, follower } = leaderAndFollower(cluster);
  cluster.shouldDrop = ({ kind, to }) => kind === 'appendRequest' && to !== follower.id;
  const small = watch(follower.replica.submit(add(1), 1000, 8, 60_000));
  await cluster.clock.advance(1100);
  assert.equal(small()?.kind, 'unknown');
  const large = watch(follower.replica.submit(add(2), 1000, 900_000, 60_000));
  await cluster.clock.advance(10_000);
  cluster.shouldDrop = () => false;
  await cluster.clock.advance(2000);
  assert.deepEqual([resultOf(large()), follower.replica.leader], [3, leader.id]);
});

test('a request queued behind a large entry does not time out right after the large entry commits', async () => {
  const cluster = await withLeader(5);
  const { leader, follower } = leaderAndFollower(cluster);
  cluster.shouldDrop = ({ kind, to }) => kind === 'appendRequest' && to !== follower.id;
  void leader.replica.submit(add(1), 60_000, 900_000);
  await cluster.clock.advance(100);
  const largeIndex = leader.replica.status().lastIndex;
  cluster.shouldDrop = ({ kind }) => kind === 'appendRequest' || kind === 'forwardRequest';
  const small = watch(follower.replica.submit(add(2), 1000, 8, 60_000));
  await cluster.clock.advance(5000);
  cluster.shouldDrop = ({ kind }) => kind === 'forwardRequest';
  await cluster.clock.advance(3000);
  assert.equal(follower.replica.status().commitIndex, largeIndex);
  cluster.shouldDrop = () => false;
  await cluster.clock.advance(2000);
  assert.equal(resultOf(small()), 3);
});

test('without link measurements, the timeout for any node is the election timeout', async () => {
  const { leader, follower } = leaderAndFollower(await withLeader(3));
  for (const { replica } of [leader, follower]) {
    assert.equal(replica.responseTimeoutMs(), 10 * replica.status().electionTicks);
  }
});

/** Triggers a link probe by delaying a response from n1, whose direct link is slower than the route through n2. */
async function probeHighLatencyLink(responseTimeoutMs: number): Promise<RelayNetwork> {
  const network = new RelayNetwork(3);
  network.responseTimeoutMs = responseTimeoutMs;
  await network.sendRequests(0, 200);
  network.extraMs.set('n0>n1', 300).set('n1>n0', 300);
  network.down.add(network.node(2));
  await network.sendRequests(0, responseTimeoutMs + 20);
  network.down.clear();
  network.lost.length = 0;
  await network.sendRequests(0, 3000);
  return network;
}

test('a high-latency link stays in use even if a link probe finds a relay route first', async () => {
  const changes = async (responseTimeoutMs: number): Promise<number> =>
    (await probeHighLatencyLink(responseTimeoutMs)).lost.filter(
      ({ at, peer }) => at === 'n0' && peer === 'n1',
    ).length;
  assert.ok((await changes(0)) > 0, 'without link measurements, the route changes');
  assert.equal(await changes(1200), 0);
});

test('a direct link that delivers responses stays in use, even if a link probe confirms only a relay route', async () => {
  const network = new RelayNetwork(3);
  network.responseTimeoutMs = 1200;
  const [n0, n1, n2] = [network.node(0), network.node(1), network.node(2)];
  // The probe never learns more than this, because the other nodes' probe messages are lost.
  for (const node of [n1, n2]) {
    const transport = network.transports.get(node);
    assert.ok(transport);
    const receive = transport.receive.bind(transport);
    transport.receive = (from, packet) => void (packet.kind === 'probe' || receive(from, packet));
  }
  const probe = { number: 1, heard: { n2: [n0], n1: [n2] } };
  network.transports.get(n0)?.receive(n2, { kind: 'probe', probe });
  await network.sendRequests(0, 1300);
  network.down.add(n2);
  network.resetCounts();
  await network.sendRequests(0, 200);
  assert.equal(network.responsesFrom(1), 20);
});

test('a broken link with a long timeout is still bypassed through a relay', async () => {
  const network = new RelayNetwork(3);
  network.responseTimeoutMs = 1200;
  await network.sendRequests(0, 200);
  network.cutLink(0, 1);
  await network.sendRequests(0, 3000);
  network.resetCounts();
  await network.sendRequests(0, 200);
  await network.clock.advance(5);
  assert.equal(network.responsesFrom(1), 20);
});

test('a peer is not suspected of failure while a large transfer is making progress', async () => {
  const network = new RelayNetwork(3);
  network.responseTimeoutMs = 100;
  network.responseDelayMs = 5000;
  const [n0, n1] = [network.node(0), network.node(1)];
  network.send({ kind: 'appendRequest', from: n0, to: n1, text: 'long' });
  network.clock.every(50, () => network.transports.get(n0)?.noteAlive(n1));
  await network.clock.advance(6000);
  assert.deepEqual([network.probePackets, network.responsesFrom(1)], [0, 1]);
});

/** The number of packets for a request from n0 to n1 and its response: two if both use the direct link. */
async function packetsOfExchange(network: RelayNetwork): Promise<number> {
  network.resetCounts();
  network.send({
    kind: 'appendRequest',
    from: network.node(0),
    to: network.node(1),
    text: 'short',
  });
  await network.clock.advance(700);
  assert.equal(network.responsesFrom(1), 1);
  return network.packets;
}

test('relaying ends when the direct link recovers, even during a large transfer on that link', async () => {
  const network = new RelayNetwork(3);
  network.responseTimeoutMs = 1200;
  await network.sendRequests(0, 200);
  network.cutLink(0, 1);
  await network.sendRequests(0, 3000);
  network.cut.clear();
  network.clock.every(50, () =>
    network.transports.get(network.node(0))?.noteAlive(network.node(1)),
  );
  await network.sendRequests(0, 5000);
  await network.clock.advance(5000);
  assert.equal(await packetsOfExchange(network), 2);
});

test('a high-latency direct link stays in use if a large message is sent on it during a link probe', async () => {
  const network = new RelayNetwork(3);
  network.responseTimeoutMs = 1200;
  network.extraMs.set('n0>n1', 300).set('n1>n0', 300);
  const probe = { number: 1, heard: {} };
  network.transports.get(network.node(2))?.receive(network.node(0), { kind: 'probe', probe });
  await network.clock.advance(100);
  network.transports.get(network.node(0))?.noteBytes(network.node(1), 1_000_000);
  await network.clock.advance(5000);
  assert.equal(await packetsOfExchange(network), 2);
});
