/** Messages are relayed around broken links, on virtual time. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { asNodeId, type NodeId } from '../../src/raft/index.ts';
import { Survey } from '../../src/replica/relaying/survey.ts';
import { Town } from './town.ts';

/** Jepsen's majorities ring for three nodes: n0 receives only from n2, n1 from n0, and n2 from n1. */
function oneWayRing(town: Town): void {
  for (const link of ['n1>n0', 'n2>n1', 'n0>n2']) town.cut.add(link);
}

test('the relaying transport sends no extra packets while all peers respond', async () => {
  const town = new Town(3);
  await town.ask(0, 500);
  assert.equal(town.packets, 50 * 4);
  assert.deepEqual(town.lost, []);
});

test('in a ring of one-way links, relaying restores all responses within 60 ms', async () => {
  const town = new Town(3);
  await town.ask(0, 200);
  oneWayRing(town);
  await town.ask(0, 60);
  town.forget();
  await town.ask(0, 500);
  await town.clock.advance(5);
  assert.deepEqual([town.answersOf(1), town.answersOf(2)], [50, 50]);
  assert.ok(
    town.lost.some(({ at, peer }) => at === 'n0' && peer === 'n2'),
    'it is said',
  );
});

test('relaying uses at most twice as many packets as a healthy cluster', async () => {
  for (const size of [3, 5, 7]) {
    const town = new Town(size);
    await town.ask(0, 1000);
    const healthy = town.packets;
    // Each node receives only from its nearest neighbours on both sides. The others are two hops away.
    for (const from of town.nodes.keys()) {
      for (const to of town.nodes.keys()) {
        const distance = Math.min((from - to + size) % size, (to - from + size) % size);
        if (distance > (size > 5 ? 2 : 1)) town.cut.add(`n${from}>n${to}`);
      }
    }
    if (size === 3) oneWayRing(town);
    await town.ask(0, 1000);
    town.forget();
    await town.ask(0, 1000);
    assert.ok(town.packets <= 2 * healthy, `${size} nodes: ${town.packets} for ${healthy}`);
    for (let peer = 1; peer < size; peer++) assert.ok(town.answersOf(peer) >= 99);
  }
});

test('the relaying transport returns to a direct link that has recovered', async () => {
  const town = new Town(3);
  oneWayRing(town);
  await town.ask(0, 500);
  town.cut.clear();
  await town.ask(0, 2500);
  town.forget();
  await town.ask(0, 1000);
  assert.equal(town.packets, 100 * 4, 'nothing but questions and answers');
});

test('the relaying transport routes around successive link failures', async () => {
  const town = new Town(5);
  await town.ask(0, 200);
  for (let turn = 0; turn < 6; turn++) {
    town.cut.clear();
    const peer = 1 + (turn % 4);
    town.cut.add(turn % 2 === 0 ? `n0>n${peer}` : `n${peer}>n0`);
    await town.ask(0, 220);
    town.forget();
    await town.ask(0, 200);
    await town.clock.advance(5);
    assert.deepEqual(
      [1, 2, 3, 4].map((node) => town.answersOf(node)),
      [20, 20, 20, 20],
    );
  }
});

test('the relaying transport reroutes promptly when a ring of one-way links reverses', async () => {
  const town = new Town(3);
  await town.ask(0, 200);
  oneWayRing(town);
  await town.ask(0, 300);
  town.cut.clear();
  for (const link of ['n0>n1', 'n1>n2', 'n2>n0']) town.cut.add(link);
  await town.ask(0, 70);
  town.forget();
  await town.ask(0, 200);
  await town.clock.advance(5);
  assert.deepEqual([town.answersOf(1), town.answersOf(2)], [20, 20]);
});

test('requests lost before a route change do not make the new route suspect', async () => {
  const town = new Town(4);
  await town.ask(0, 500);
  await town.clock.advance(5);
  const [n0, n1, n2] = town.nodes as [NodeId, NodeId, NodeId];
  for (const link of ['n0>n1', 'n0>n2']) town.cut.add(link);
  town.send({ kind: 'appendRequest', from: n0, to: n1, text: 'lost' });
  await town.clock.advance(20);
  town.send({ kind: 'appendRequest', from: n0, to: n2, text: 'lost later' });
  await town.clock.advance(30);
  assert.deepEqual(
    town.lost.filter(({ at }) => at === n0).map(({ peer }) => peer),
    [n1, n2],
    'both are gone round to, for the doubt of one',
  );
  await town.clock.advance(30);
  assert.equal(town.transports.get(n0)?.reaches(n2), true);
});

test('a crashed peer is reported unreachable without a probe storm, and is detected when it returns', async () => {
  const town = new Town(3);
  await town.ask(0, 200);
  town.down.add(town.node(2));
  await town.ask(0, 100);
  const leader = town.transports.get(town.node(0));
  assert.equal(leader?.reaches(town.node(2)), false);
  assert.equal(leader?.reaches(town.node(1)), true);
  town.forget();
  await town.ask(0, 5000);
  assert.ok(town.packets < 500 * 3 + 5 * 12, `${town.packets} packets`);
  town.down.clear();
  town.lost.length = 0;
  await town.ask(0, 120);
  assert.equal(leader?.reaches(town.node(2)), true, 'its answers show it');
  assert.ok(
    town.lost.some(({ peer }) => peer === town.node(2)),
    'what it missed is sent again',
  );
});

test('uniformly high latency does not cause peers to be suspected', async () => {
  const town = new Town(3);
  town.delayMs = 100;
  await town.ask(0, 5000);
  assert.deepEqual(town.lost, []);
  assert.ok(town.packets <= 500 * 4);
});

test('a busy peer is suspected once or twice, after which its timeout has adapted', async () => {
  const town = new Town(3);
  await town.ask(0, 500);
  town.answerMs = 70;
  town.forget();
  await town.ask(0, 5000);
  const surveys = town.packets - 4 * 500;
  assert.ok(surveys <= 2 * 24, `${surveys} packets of surveys`);
  assert.ok(town.answersOf(1) > 480, 'all the while it answers');
});

test('a suspected peer that responds is reachable again without another link probe', async () => {
  const town = new Town(3);
  await town.ask(0, 500);
  const [from, to] = town.nodes as [NodeId, NodeId];
  const leader = town.transports.get(from);
  const ask = (answerMs: number): void => {
    town.answerMs = answerMs;
    town.send({ kind: 'appendRequest', from, to, text: `after ${answerMs} ms` });
  };
  ask(60);
  await town.clock.advance(70);
  assert.equal(leader?.reaches(to), true, 'a survey has found no fault');
  ask(150);
  await town.clock.advance(145);
  assert.equal(leader?.reaches(to), false, 'the next is not due yet');
  await town.clock.advance(15);
  assert.equal(leader?.reaches(to), true);
});

test('a duplicated relay packet is delivered once', async () => {
  const town = new Town(3);
  oneWayRing(town);
  await town.ask(0, 1000);
  town.copies = 2;
  town.forget();
  const letter = { kind: 'forwardRequest', from: town.node(0), to: town.node(2) } as const;
  town.send({ ...letter, text: 'once' });
  await town.clock.advance(5);
  assert.equal(town.delivered.filter(({ text }) => text === 'once').length, 1);
});

test('a relay forwards valid packets, and drops those with unknown nodes or loops in their path', () => {
  const town = new Town(3);
  const [n0, n1, n2] = town.nodes as [NodeId, NodeId, NodeId];
  const payload = { kind: 'commitHint', from: n0, to: n2, text: '' } as const;
  const packet = { kind: 'relayed', origin: n0, number: 1, payload } as const;
  town.transports.get(n1)?.receive(n0, { ...packet, path: [asNodeId('n9')] });
  town.transports.get(n1)?.receive(n0, { ...packet, path: [n0, n2] });
  town.transports.get(n1)?.receive(asNodeId('n9'), { ...packet, path: [n2] });
  town.transports.get(n1)?.receive(n0, { ...packet, path: [n2, n1, n2, n1, n2] });
  assert.equal(town.packets, 0, 'not to strangers, not back to where it came from, not for ever');
  town.transports.get(n1)?.receive(n0, { ...packet, path: [n2] });
  assert.equal(town.packets, 1);
});

test('link probe messages propagate links that the receiver cannot observe directly', () => {
  const nodes = ['n0', 'n1', 'n2'].map(asNodeId);
  const [n0, n1, n2] = nodes as [NodeId, NodeId, NodeId];
  const survey = new Survey(n0, nodes);
  survey.begin();
  assert.equal(survey.path(n0, n2), null, 'nothing is known at first');
  assert.equal(survey.take(n2, { number: 1, heard: { n1: [n0], n2: [n1] } }), 'more');
  assert.deepEqual(survey.path(n0, n2), [n1, n2]);
  assert.deepEqual(survey.path(n1, n0), [n2, n0], 'its own hearing counts');
  assert.equal(survey.isComplete, false);
  assert.equal(survey.take(n2, { number: 1, heard: { n2: [n1] } }), 'nothing');
  assert.equal(survey.take(n2, { number: 0, heard: {} }), 'old');
  assert.equal(survey.take(n2, { number: 5, heard: {} }), 'joined');
  assert.equal(survey.path(n0, n1), null, 'a later survey begins with nothing');
  assert.equal(survey.take(n1, { number: 5, heard: { n7: [n1], n1: [asNodeId('n7')] } }), 'more');
  assert.deepEqual(Object.keys(survey.word().heard).sort(), ['n0', 'n1', 'n2'].slice(0, 2));
});

test('a link probe sends no updates to a peer that already knows all links', () => {
  const nodes = ['n0', 'n1'].map(asNodeId);
  const [n0, n1] = nodes as [NodeId, NodeId];
  const [of0, of1] = [new Survey(n0, nodes), new Survey(n1, nodes)];
  of0.begin();
  assert.equal(of0.hasNoNewsFor(n1), false);
  assert.equal(of1.take(n0, of0.word()), 'joined');
  assert.equal(of1.hasNoNewsFor(n0), false, 'n0 does not know yet that it was heard');
  of0.take(n1, of1.word());
  assert.equal(of0.hasNoNewsFor(n1), false, 'n1 does not know yet that it was heard');
  of1.take(n0, of0.word());
  assert.equal(of1.hasNoNewsFor(n0), true);
  // A restarted node must prove its link again, even though its peer knows all other links.
  const restarted = new Survey(n0, nodes);
  restarted.take(n1, { number: 1, heard: { n0: [n1], n1: [] } });
  assert.equal(restarted.hasNoNewsFor(n1), false);
});

test('a link probe supports node IDs that are Object.prototype property names', () => {
  const nodes = ['constructor', '__proto__', 'n2'].map(asNodeId);
  const [first, second, third] = nodes as [NodeId, NodeId, NodeId];
  const surveys = nodes.map((node) => new Survey(node, nodes));
  for (const survey of surveys) survey.begin(1);
  const [of0, of1, of2] = surveys as [Survey, Survey, Survey];
  of2.take(second, JSON.parse(JSON.stringify(of1.word())));
  of2.take(first, of0.word());
  of1.take(third, JSON.parse(JSON.stringify(of2.word())));
  of1.take(first, of0.word());
  of2.take(second, JSON.parse(JSON.stringify(of1.word())));
  assert.equal(of2.works(first, second), true);
  assert.deepEqual(Object.keys(of2.word().heard).sort(), [...nodes].sort());
});

test('a link busy with a large message is neither suspected nor bypassed', async () => {
  const town = new Town(3);
  await town.ask(0, 500);
  await town.clock.advance(5);
  const [from, to] = town.nodes as [NodeId, NodeId];
  const transport = town.transports.get(from);
  // Messages to n1 take 800 ms, including those of link probes that other nodes start.
  const heldUp = 'n0>n1';
  town.cut.add(heldUp);
  transport?.noteBytes(to, 1_000_000);
  town.send({ kind: 'appendRequest', from, to, text: 'behind a long message' });
  town.transports.get(town.node(2))?.receive(from, {
    kind: 'survey',
    word: { number: 7, heard: {} },
  });
  await town.clock.advance(800);
  assert.equal(transport?.reaches(to), true);
  town.cut.delete(heldUp);
  town.forget();
  town.send({ kind: 'appendRequest', from, to, text: 'straight' });
  await town.clock.advance(2);
  assert.equal(town.delivered.length, 2, 'question and answer take a link each');
  // The grace period is bounded, because the link may really be broken.
  town.cut.add(heldUp);
  await town.ask(0, 1500);
  town.forget();
  await town.ask(0, 100);
  await town.clock.advance(5);
  assert.equal(town.answersOf(1), 10);
});

test('relayed messages from a restarted node are not mistaken for duplicates', async () => {
  const town = new Town(3);
  oneWayRing(town);
  await town.ask(0, 6000);
  for (const position of [0, 1, 2]) {
    town.restart(position);
    await town.ask(0, 1500);
    town.forget();
    await town.ask(0, 300);
    await town.clock.advance(5);
    assert.deepEqual([town.answersOf(1), town.answersOf(2)], [30, 30]);
  }
});

test('a restarted node learns the working links and joins the current link probe', async () => {
  const town = new Town(5);
  await town.ask(0, 200);
  town.cut.add('n0>n3');
  await town.ask(0, 100);
  // Many probes run meanwhile. The new incarnation starts counting them from zero.
  await town.clock.advance(20_000);
  town.restart(0);
  await town.ask(0, 1500);
  town.forget();
  await town.ask(0, 200);
  await town.clock.advance(5);
  assert.deepEqual(
    [1, 2, 3, 4].map((node) => town.answersOf(node)),
    [20, 20, 20, 20],
  );
});

test('a stopped relaying transport sends nothing, even with timers pending', async () => {
  // Stop it during a suspicion, during a probe, and while it is batching probe updates.
  for (const ms of [200, 252, 254, 256, 700]) {
    const town = new Town(3);
    town.cut.add('n1>n0');
    await town.ask(0, 10);
    await town.clock.advance(ms);
    for (const transport of town.transports.values()) transport.stop();
    town.forget();
    await town.clock.advance(5000);
    assert.equal(town.packets, 0, `stopped after ${ms} ms`);
  }
});

test('link probes back off while their result is unchanged, but a returning node is detected promptly', async () => {
  const town = new Town(5);
  await town.ask(0, 200);
  town.down.add(town.node(4));
  await town.ask(0, 4000);
  const atFirst = town.surveyPackets / 4;
  await town.ask(0, 16_000);
  town.forget();
  await town.ask(0, 16_000);
  assert.ok(town.surveyPackets / 16 < atFirst / 8, `${atFirst}, then ${town.surveyPackets / 16}`);
  town.down.clear();
  await town.ask(0, 30);
  assert.equal(town.transports.get(town.node(0))?.reaches(town.node(4)), true);
});

test('a link that recovers after a long outage is used before the next scheduled probe', async () => {
  const town = new Town(3);
  town.separate(0, 2);
  await town.ask(0, 21_000);
  town.cut.clear();
  await town.ask(0, 4100);
  town.forget();
  await town.ask(0, 100);
  assert.equal(town.packets, 10 * 4);
});

test('slow link probes back off until they no longer overlap', async () => {
  const town = new Town(7);
  await town.ask(0, 500);
  town.delayMs = 3000;
  await town.ask(0, 20_000);
  town.forget();
  await town.ask(0, 10_000);
  assert.ok(town.surveyPackets < 600, `${town.surveyPackets} packets`);
});

test('a node respects its probe message rate limit, however many probes its peers start', async () => {
  const town = new Town(7);
  for (let peer = 1; peer < 7; peer++) town.down.add(town.node(peer));
  for (let number = 1; number <= 1000; number++) {
    const word = { number, heard: {} };
    town.transports.get(town.node(0))?.receive(town.node(1), { kind: 'survey', word });
    await town.clock.advance(10);
  }
  // The budget for ten seconds, a two-second burst, and the rest of one batch.
  assert.ok(town.surveyPackets <= 12 * 50 + 6, `${town.surveyPackets} packets`);
  assert.ok(town.surveyPackets >= 10 * 50, 'it still takes part');
});

test('backlogged packets do not each trigger a link probe', async () => {
  const town = new Town(3);
  await town.ask(0, 500);
  town.down.add(town.node(2));
  await town.ask(0, 2000);
  town.forget();
  // The packets of node 2 arrive, but its probe messages are far behind them.
  const [to, , from] = town.nodes as [NodeId, NodeId, NodeId];
  for (let count = 0; count < 500; count++) {
    const payload = { kind: 'commitHint', from, to, text: 'late' } as const;
    town.transports.get(to)?.receive(from, { kind: 'direct', payload });
    await town.clock.advance(10);
  }
  assert.ok(town.surveyPackets < 150, `${town.surveyPackets} packets`);
});

test('after a long overload, the transport routes around a broken link within seconds', async () => {
  const town = new Town(5);
  await town.ask(0, 500);
  town.delayMs = 6000;
  town.separate(0, 1);
  await town.ask(0, 60_000);
  town.delayMs = 1;
  town.cut.clear();
  town.separate(0, 2);
  await town.ask(0, 7000);
  town.forget();
  await town.ask(0, 100);
  assert.deepEqual([town.answersOf(1), town.answersOf(2)], [10, 10]);
});
