/** Clusters of more than seven nodes route around broken links without link probes. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RelayNetwork } from './relay-network.ts';

/** The number of packets for one request to each other node, plus the responses. */
const packetsPerRound = (network: RelayNetwork): number => 2 * (network.nodes.length - 1);

/** Sends ten requests to each other node, and returns the number of responses from each. */
async function responseCounts(network: RelayNetwork): Promise<number[]> {
  await network.clock.advance(10);
  network.resetCounts();
  await network.sendRequests(0, 100);
  return network.nodes.slice(1).map((_, position) => network.responsesFrom(position + 1));
}

const allResponses = (network: RelayNetwork): number[] => network.nodes.slice(1).map(() => 10);

test('in a large cluster, routing around a broken link costs one extra hop per message and no other traffic', async () => {
  for (const size of [8, 25]) {
    const network = new RelayNetwork(size);
    await network.sendRequests(0, 200);
    network.cutLink(0, 3);
    await network.sendRequests(0, 1200);
    assert.equal(network.probePackets, 0);
    assert.deepEqual(await responseCounts(network), allResponses(network));
    // Allow one extra packet per endpoint, for testing whether the direct link has recovered.
    assert.ok(
      network.packets <= 10 * (packetsPerRound(network) + 2) + 2,
      `${network.packets} packets`,
    );
    assert.deepEqual(
      network.lost.filter(({ at }) => at === 'n0').map(({ peer }) => peer),
      ['n3'],
    );
  }
});

test('relay nodes are tried in turn until one reaches the peer', async () => {
  const network = new RelayNetwork(9);
  await network.sendRequests(0, 200);
  for (const other of [0, 1, 2, 4, 5, 7, 8]) network.cutLink(3, other);
  await network.sendRequests(0, 2000);
  assert.deepEqual(await responseCounts(network), allResponses(network));
});

test('a node without direct links to a majority still finds relay routes', async () => {
  const network = new RelayNetwork(9);
  await network.sendRequests(0, 200);
  for (let other = 2; other < 9; other++) network.cutLink(0, other);
  await network.sendRequests(0, 2000);
  assert.deepEqual(await responseCounts(network), allResponses(network));
});

test('in a large cluster, a one-way link failure loses few responses', async () => {
  for (const link of ['n0>n3', 'n3>n0']) {
    const network = new RelayNetwork(9);
    await network.sendRequests(0, 200);
    network.cut.add(link);
    await network.sendRequests(0, 4000);
    network.resetCounts();
    await network.sendRequests(0, 8000);
    assert.ok(
      network.responsesFrom(3) > 0.9 * 800,
      `${link}: ${network.responsesFrom(3)} responses`,
    );
  }
});

test('in a large cluster, both endpoints return to a direct link that has recovered', async () => {
  const network = new RelayNetwork(9);
  network.delayMs = 4;
  network.cutLink(0, 3);
  await network.sendRequests(0, 10_000);
  network.cut.clear();
  await network.sendRequests(0, 4200);
  await responseCounts(network);
  assert.equal(network.packets, 10 * packetsPerRound(network));
});

test('in a large cluster, a crashed node is reported unreachable until it responds again', async () => {
  const network = new RelayNetwork(9);
  const reaches = (): unknown => network.transports.get(network.node(0))?.reaches(network.node(3));
  await network.sendRequests(0, 200);
  network.down.add(network.node(3));
  await network.sendRequests(0, 1000);
  assert.equal(reaches(), false);
  await responseCounts(network);
  assert.ok(
    network.packets <= 10 * packetsPerRound(network) + 1,
    'a crashed node causes no more traffic than a responsive one',
  );
  network.down.clear();
  await network.sendRequests(0, 20);
  assert.equal(reaches(), true);
});

test('a slow peer causes no retransmissions, and its messages soon stop being relayed', async () => {
  const network = new RelayNetwork(9);
  await network.sendRequests(0, 500);
  network.delayMs = 150;
  await network.sendRequests(0, 3000);
  network.resetCounts();
  await network.sendRequests(0, 1000);
  assert.equal(network.packets, 100 * packetsPerRound(network));
  assert.deepEqual(network.lost, []);
});

test('a broken direct link is retested with copies of relayed messages, but never of forwarded commands', async () => {
  const network = new RelayNetwork(9);
  network.cutLink(0, 3);
  await network.sendRequests(0, 1000);
  network.cut.clear();
  await network.clock.advance(5000);
  const endpoints = { from: network.node(0), to: network.node(3), text: '' };
  for (const [kind, packets] of [
    ['forwardRequest', 2],
    ['snapshotRequest', 2],
    ['commitHint', 3],
  ] as const) {
    network.resetCounts();
    network.send({ kind, ...endpoints });
    await network.clock.advance(5);
    assert.deepEqual([network.packets, network.delivered.length], [packets, 1], kind);
  }
});

test('a large cluster joins link probes started by an older version, but starts none', async () => {
  const network = new RelayNetwork(9);
  const probe = { number: 1, heard: { n8: [] } };
  network.cutLink(0, 3);
  network.transports.get(network.node(0))?.receive(network.node(8), { kind: 'probe', probe });
  await network.clock.advance(100);
  assert.ok(network.probePackets > 0);
  assert.deepEqual(
    await responseCounts(network),
    allResponses(network),
    "the probe's routes are used",
  );
  await network.sendRequests(0, 5000);
  assert.equal(network.probePackets, 0);
});

test('a cluster that shrinks to seven nodes starts a link probe to recheck suspected peers and relay routes', async () => {
  const network = new RelayNetwork(8);
  network.cutLink(0, 3);
  network.down.add(network.node(2));
  await network.sendRequests(0, 1000);
  network.cut.clear();
  network.down.clear();
  for (const transport of network.transports.values()) transport.remove(network.node(7));
  await network.clock.advance(100);
  assert.equal(network.transports.get(network.node(0))?.reaches(network.node(2)), true);
  network.resetCounts();
  network.send({ kind: 'appendRequest', from: network.node(0), to: network.node(3), text: '' });
  await network.clock.advance(5);
  assert.equal(network.packets, 2);
});
