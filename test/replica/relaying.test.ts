/** Messages are relayed around broken links, on virtual time. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { asNodeId, type NodeId } from '../../src/raft/index.ts';
import { LinkProbe } from '../../src/replica/relaying/link-probe.ts';
import { RelayNetwork } from './relay-network.ts';

/** Jepsen's majorities ring for three nodes: n0 receives only from n2, n1 from n0, and n2 from n1. */
function oneWayRing(network: RelayNetwork): void {
  for (const link of ['n1>n0', 'n2>n1', 'n0>n2']) network.cut.add(link);
}

test('the relaying transport sends no extra packets while all peers respond', async () => {
  const network = new RelayNetwork(3);
  await network.sendRequests(0, 500);
  assert.equal(network.packets, 50 * 4);
  assert.deepEqual(network.lost, []);
});

test('in a ring of one-way links, relaying restores all responses within 60 ms', async () => {
  const network = new RelayNetwork(3);
  await network.sendRequests(0, 200);
  oneWayRing(network);
  await network.sendRequests(0, 60);
  network.resetCounts();
  await network.sendRequests(0, 500);
  await network.clock.advance(5);
  assert.deepEqual([network.responsesFrom(1), network.responsesFrom(2)], [50, 50]);
  assert.ok(
    network.lost.some(({ at, peer }) => at === 'n0' && peer === 'n2'),
    'onLost reports the route change',
  );
});

test('relaying uses at most twice as many packets as a healthy cluster', async () => {
  for (const size of [3, 5, 7]) {
    const network = new RelayNetwork(size);
    await network.sendRequests(0, 1000);
    const healthy = network.packets;
    // Each node receives only from its nearest neighbours on both sides. The others are two hops away.
    for (const from of network.nodes.keys()) {
      for (const to of network.nodes.keys()) {
        const distance = Math.min((from - to + size) % size, (to - from + size) % size);
        if (distance > (size > 5 ? 2 : 1)) network.cut.add(`n${from}>n${to}`);
      }
    }
    if (size === 3) oneWayRing(network);
    await network.sendRequests(0, 1000);
    network.resetCounts();
    await network.sendRequests(0, 1000);
    assert.ok(
      network.packets <= 2 * healthy,
      `${size} nodes: ${network.packets} packets, ${healthy} when healthy`,
    );
    for (let peer = 1; peer < size; peer++) assert.ok(network.responsesFrom(peer) >= 99);
  }
});

test('the relaying transport returns to a direct link that has recovered', async () => {
  const network = new RelayNetwork(3);
  oneWayRing(network);
  await network.sendRequests(0, 500);
  network.cut.clear();
  await network.sendRequests(0, 2500);
  network.resetCounts();
  await network.sendRequests(0, 1000);
  assert.equal(network.packets, 100 * 4, 'only requests and responses are sent');
});

test('the relaying transport routes around successive link failures', async () => {
  const network = new RelayNetwork(5);
  await network.sendRequests(0, 200);
  for (let turn = 0; turn < 6; turn++) {
    network.cut.clear();
    const peer = 1 + (turn % 4);
    network.cut.add(turn % 2 === 0 ? `n0>n${peer}` : `n${peer}>n0`);
    await network.sendRequests(0, 220);
    network.resetCounts();
    await network.sendRequests(0, 200);
    await network.clock.advance(5);
    assert.deepEqual(
      [1, 2, 3, 4].map((node) => network.responsesFrom(node)),
      [20, 20, 20, 20],
    );
  }
});

test('the relaying transport reroutes promptly when a ring of one-way links reverses', async () => {
  const network = new RelayNetwork(3);
  await network.sendRequests(0, 200);
  oneWayRing(network);
  await network.sendRequests(0, 300);
  network.cut.clear();
  for (const link of ['n0>n1', 'n1>n2', 'n2>n0']) network.cut.add(link);
  await network.sendRequests(0, 70);
  network.resetCounts();
  await network.sendRequests(0, 200);
  await network.clock.advance(5);
  assert.deepEqual([network.responsesFrom(1), network.responsesFrom(2)], [20, 20]);
});

test('requests lost before a route change do not count as failures of the new route', async () => {
  const network = new RelayNetwork(4);
  await network.sendRequests(0, 500);
  await network.clock.advance(5);
  const [n0, n1, n2] = network.nodes as [NodeId, NodeId, NodeId];
  for (const link of ['n0>n1', 'n0>n2']) network.cut.add(link);
  network.send({ kind: 'appendRequest', from: n0, to: n1, text: 'lost' });
  await network.clock.advance(20);
  network.send({ kind: 'appendRequest', from: n0, to: n2, text: 'lost later' });
  await network.clock.advance(30);
  assert.deepEqual(
    network.lost.filter(({ at }) => at === n0).map(({ peer }) => peer),
    [n1, n2],
    'suspecting one peer reroutes the messages to both',
  );
  await network.clock.advance(30);
  assert.equal(network.transports.get(n0)?.reaches(n2), true);
});

test('a crashed peer is reported unreachable without a probe storm, and is detected when it returns', async () => {
  const network = new RelayNetwork(3);
  await network.sendRequests(0, 200);
  network.down.add(network.node(2));
  await network.sendRequests(0, 100);
  const leader = network.transports.get(network.node(0));
  assert.equal(leader?.reaches(network.node(2)), false);
  assert.equal(leader?.reaches(network.node(1)), true);
  network.resetCounts();
  await network.sendRequests(0, 5000);
  assert.ok(network.packets < 500 * 3 + 5 * 12, `${network.packets} packets`);
  network.down.clear();
  network.lost.length = 0;
  await network.sendRequests(0, 120);
  assert.equal(leader?.reaches(network.node(2)), true, 'a response marks the peer reachable');
  assert.ok(
    network.lost.some(({ peer }) => peer === network.node(2)),
    'onLost is called, so that missed messages are retransmitted',
  );
});

test('uniformly high latency does not cause peers to be suspected of failure', async () => {
  const network = new RelayNetwork(3);
  network.delayMs = 100;
  await network.sendRequests(0, 5000);
  assert.deepEqual(network.lost, []);
  assert.ok(network.packets <= 500 * 4);
});

test('a busy peer is wrongly suspected of failure at most twice before its timeout adapts', async () => {
  const network = new RelayNetwork(3);
  await network.sendRequests(0, 500);
  network.responseDelayMs = 70;
  network.resetCounts();
  await network.sendRequests(0, 5000);
  const probePackets = network.packets - 4 * 500;
  assert.ok(probePackets <= 2 * 24, `${probePackets} link probe packets`);
  assert.ok(network.responsesFrom(1) > 480, 'responses keep arriving throughout');
});

test('a peer suspected of failure is marked reachable when it responds, without another link probe', async () => {
  const network = new RelayNetwork(3);
  await network.sendRequests(0, 500);
  const [from, to] = network.nodes as [NodeId, NodeId];
  const leader = network.transports.get(from);
  const ask = (responseDelayMs: number): void => {
    network.responseDelayMs = responseDelayMs;
    network.send({ kind: 'appendRequest', from, to, text: `after ${responseDelayMs} ms` });
  };
  ask(60);
  await network.clock.advance(70);
  assert.equal(leader?.reaches(to), true, 'a link probe found the link working');
  ask(150);
  await network.clock.advance(145);
  assert.equal(leader?.reaches(to), false, 'the next link probe is not due yet');
  await network.clock.advance(15);
  assert.equal(leader?.reaches(to), true);
});

test('a duplicated relay packet is delivered once', async () => {
  const network = new RelayNetwork(3);
  oneWayRing(network);
  await network.sendRequests(0, 1000);
  network.copies = 2;
  network.resetCounts();
  const message = { kind: 'forwardRequest', from: network.node(0), to: network.node(2) } as const;
  network.send({ ...message, text: 'once' });
  await network.clock.advance(5);
  assert.equal(network.delivered.filter(({ text }) => text === 'once').length, 1);
});

test('a relay forwards valid packets, and drops those with unknown nodes or loops in their path', () => {
  const network = new RelayNetwork(3);
  const [n0, n1, n2] = network.nodes as [NodeId, NodeId, NodeId];
  const payload = { kind: 'commitHint', from: n0, to: n2, text: '' } as const;
  const packet = { kind: 'relayed', origin: n0, number: 1, payload } as const;
  network.transports.get(n1)?.receive(n0, { ...packet, path: [asNodeId('n9')] });
  network.transports.get(n1)?.receive(n0, { ...packet, path: [n0, n2] });
  network.transports.get(n1)?.receive(asNodeId('n9'), { ...packet, path: [n2] });
  network.transports.get(n1)?.receive(n0, { ...packet, path: [n2, n1, n2, n1, n2] });
  assert.equal(
    network.packets,
    0,
    'packets with unknown nodes, a hop back to the sender or an overlong path are dropped',
  );
  network.transports.get(n1)?.receive(n0, { ...packet, path: [n2] });
  assert.equal(network.packets, 1);
});

test('a node learns from link probe messages about links that it cannot observe directly', () => {
  const nodes = ['n0', 'n1', 'n2'].map(asNodeId);
  const [n0, n1, n2] = nodes as [NodeId, NodeId, NodeId];
  const probe = new LinkProbe(n0, nodes);
  probe.begin();
  assert.equal(probe.path(n0, n2), null, 'no links are known at first');
  assert.equal(probe.merge(n2, { number: 1, heard: { n1: [n0], n2: [n1] } }), 'more');
  assert.deepEqual(probe.path(n0, n2), [n1, n2]);
  assert.deepEqual(probe.path(n1, n0), [n2, n0], 'directly observed links count too');
  assert.equal(probe.isComplete, false);
  assert.equal(probe.merge(n2, { number: 1, heard: { n2: [n1] } }), 'nothing');
  assert.equal(probe.merge(n2, { number: 0, heard: {} }), 'old');
  assert.equal(probe.merge(n2, { number: 5, heard: {} }), 'joined');
  assert.equal(probe.path(n0, n1), null, 'a newer probe starts with no known links');
  assert.equal(probe.merge(n1, { number: 5, heard: { n7: [n1], n1: [asNodeId('n7')] } }), 'more');
  assert.deepEqual(Object.keys(probe.message().heard).sort(), ['n0', 'n1', 'n2'].slice(0, 2));
});

test('a link probe sends no updates to a peer that already knows all links', () => {
  const nodes = ['n0', 'n1'].map(asNodeId);
  const [n0, n1] = nodes as [NodeId, NodeId];
  const [probe0, probe1] = [new LinkProbe(n0, nodes), new LinkProbe(n1, nodes)];
  probe0.begin();
  assert.equal(probe0.isPeerUpToDate(n1), false);
  assert.equal(probe1.merge(n0, probe0.message()), 'joined');
  assert.equal(probe1.isPeerUpToDate(n0), false, 'n0 does not know yet that its message arrived');
  probe0.merge(n1, probe1.message());
  assert.equal(probe0.isPeerUpToDate(n1), false, 'n1 does not know yet that its message arrived');
  probe1.merge(n0, probe0.message());
  assert.equal(probe1.isPeerUpToDate(n0), true);
  // A restarted node must still send a probe message to confirm its own link, even if its peer knows all other links.
  const restarted = new LinkProbe(n0, nodes);
  restarted.merge(n1, { number: 1, heard: { n0: [n1], n1: [] } });
  assert.equal(restarted.isPeerUpToDate(n1), false);
});

test('a link probe supports node IDs that are Object.prototype property names', () => {
  const nodes = ['constructor', '__proto__', 'n2'].map(asNodeId);
  const [first, second, third] = nodes as [NodeId, NodeId, NodeId];
  const probes = nodes.map((node) => new LinkProbe(node, nodes));
  for (const probe of probes) probe.begin(1);
  const [probe0, probe1, probe2] = probes as [LinkProbe, LinkProbe, LinkProbe];
  probe2.merge(second, JSON.parse(JSON.stringify(probe1.message())));
  probe2.merge(first, probe0.message());
  probe1.merge(third, JSON.parse(JSON.stringify(probe2.message())));
  probe1.merge(first, probe0.message());
  probe2.merge(second, JSON.parse(JSON.stringify(probe1.message())));
  assert.equal(probe2.isLinkUp(first, second), true);
  assert.deepEqual(Object.keys(probe2.message().heard).sort(), [...nodes].sort());
});

test('a link that is busy with a large message is not treated as broken or routed around', async () => {
  const network = new RelayNetwork(3);
  await network.sendRequests(0, 500);
  await network.clock.advance(5);
  const [from, to] = network.nodes as [NodeId, NodeId];
  const transport = network.transports.get(from);
  // Messages to n1 take 800 ms, including those of link probes that other nodes start.
  const slowLink = 'n0>n1';
  network.cut.add(slowLink);
  transport?.noteBytes(to, 1_000_000);
  network.send({ kind: 'appendRequest', from, to, text: 'behind a long message' });
  network.transports.get(network.node(2))?.receive(from, {
    kind: 'probe',
    probe: { number: 7, heard: {} },
  });
  await network.clock.advance(800);
  assert.equal(transport?.reaches(to), true);
  network.cut.delete(slowLink);
  network.resetCounts();
  network.send({ kind: 'appendRequest', from, to, text: 'straight' });
  await network.clock.advance(2);
  assert.equal(network.delivered.length, 2, 'the request and the response each take one hop');
  // A large message postpones failure detection only for a limited time, because the link may really be broken.
  network.cut.add(slowLink);
  await network.sendRequests(0, 1500);
  network.resetCounts();
  await network.sendRequests(0, 100);
  await network.clock.advance(5);
  assert.equal(network.responsesFrom(1), 10);
});

test('relayed messages from a restarted node are not mistaken for duplicates', async () => {
  const network = new RelayNetwork(3);
  oneWayRing(network);
  await network.sendRequests(0, 6000);
  for (const position of [0, 1, 2]) {
    network.restart(position);
    await network.sendRequests(0, 1500);
    network.resetCounts();
    await network.sendRequests(0, 300);
    await network.clock.advance(5);
    assert.deepEqual([network.responsesFrom(1), network.responsesFrom(2)], [30, 30]);
  }
});

test('a restarted node learns the working links and joins the current link probe', async () => {
  const network = new RelayNetwork(5);
  await network.sendRequests(0, 200);
  network.cut.add('n0>n3');
  await network.sendRequests(0, 100);
  // Let many link probes run, so that the probe number is high. The restarted node starts again from zero.
  await network.clock.advance(20_000);
  network.restart(0);
  await network.sendRequests(0, 1500);
  network.resetCounts();
  await network.sendRequests(0, 200);
  await network.clock.advance(5);
  assert.deepEqual(
    [1, 2, 3, 4].map((node) => network.responsesFrom(node)),
    [20, 20, 20, 20],
  );
});

test('a stopped relaying transport sends nothing, even with timers pending', async () => {
  // Stop the transport at different moments: while a peer is suspected, during a probe, and while updates are batched.
  for (const ms of [200, 252, 254, 256, 700]) {
    const network = new RelayNetwork(3);
    network.cut.add('n1>n0');
    await network.sendRequests(0, 10);
    await network.clock.advance(ms);
    for (const transport of network.transports.values()) transport.stop();
    network.resetCounts();
    await network.clock.advance(5000);
    assert.equal(network.packets, 0, `stopped after ${ms} ms`);
  }
});

test('link probes back off while their result is unchanged, but a returning node is detected promptly', async () => {
  const network = new RelayNetwork(5);
  await network.sendRequests(0, 200);
  network.down.add(network.node(4));
  await network.sendRequests(0, 4000);
  const atFirst = network.probePackets / 4;
  await network.sendRequests(0, 16_000);
  network.resetCounts();
  await network.sendRequests(0, 16_000);
  assert.ok(
    network.probePackets / 16 < atFirst / 8,
    `${atFirst}, then ${network.probePackets / 16}`,
  );
  network.down.clear();
  await network.sendRequests(0, 30);
  assert.equal(network.transports.get(network.node(0))?.reaches(network.node(4)), true);
});

test('a link that recovers after a long outage is used before the next scheduled probe', async () => {
  const network = new RelayNetwork(3);
  network.cutLink(0, 2);
  await network.sendRequests(0, 21_000);
  network.cut.clear();
  await network.sendRequests(0, 4100);
  network.resetCounts();
  await network.sendRequests(0, 100);
  assert.equal(network.packets, 10 * 4);
});

test('on a slow network, link probes back off until consecutive probes no longer overlap', async () => {
  const network = new RelayNetwork(7);
  await network.sendRequests(0, 500);
  network.delayMs = 3000;
  await network.sendRequests(0, 20_000);
  network.resetCounts();
  await network.sendRequests(0, 10_000);
  assert.ok(network.probePackets < 600, `${network.probePackets} packets`);
});

test('a node respects its probe message rate limit, however many probes its peers start', async () => {
  const network = new RelayNetwork(7);
  for (let peer = 1; peer < 7; peer++) network.down.add(network.node(peer));
  for (let number = 1; number <= 1000; number++) {
    const probe = { number, heard: {} };
    network.transports.get(network.node(0))?.receive(network.node(1), { kind: 'probe', probe });
    await network.clock.advance(10);
  }
  // The rate limit allows ten seconds' worth of probe messages, a two-second burst, and the remainder of one batch.
  assert.ok(network.probePackets <= 12 * 50 + 6, `${network.probePackets} packets`);
  assert.ok(network.probePackets >= 10 * 50, 'the node still takes part in probes');
});

test('a burst of delayed packets does not trigger one link probe per packet', async () => {
  const network = new RelayNetwork(3);
  await network.sendRequests(0, 500);
  network.down.add(network.node(2));
  await network.sendRequests(0, 2000);
  network.resetCounts();
  // Node 2's regular packets arrive, but its probe messages are delayed much longer.
  const [to, , from] = network.nodes as [NodeId, NodeId, NodeId];
  for (let count = 0; count < 500; count++) {
    const payload = { kind: 'commitHint', from, to, text: 'late' } as const;
    network.transports.get(to)?.receive(from, { kind: 'direct', payload });
    await network.clock.advance(10);
  }
  assert.ok(network.probePackets < 150, `${network.probePackets} packets`);
});

test('after a long overload, the transport routes around a broken link within seconds', async () => {
  const network = new RelayNetwork(5);
  await network.sendRequests(0, 500);
  network.delayMs = 6000;
  network.cutLink(0, 1);
  await network.sendRequests(0, 60_000);
  network.delayMs = 1;
  network.cut.clear();
  network.cutLink(0, 2);
  await network.sendRequests(0, 7000);
  network.resetCounts();
  await network.sendRequests(0, 100);
  assert.deepEqual([network.responsesFrom(1), network.responsesFrom(2)], [10, 10]);
});
