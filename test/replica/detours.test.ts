/** Clusters of more than seven nodes route around broken links without link probes. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Town } from './town.ts';

/** The number of packets for one request to each other node, plus the responses. */
const round = (town: Town): number => 2 * (town.nodes.length - 1);

/** Sends ten requests to each other node, and returns the number of responses from each. */
async function answers(town: Town): Promise<number[]> {
  await town.clock.advance(10);
  town.forget();
  await town.ask(0, 100);
  return town.nodes.slice(1).map((_, position) => town.answersOf(position + 1));
}

const all = (town: Town): number[] => town.nodes.slice(1).map(() => 10);

test('in a large cluster, a broken link adds one hop to its own messages and no other traffic', async () => {
  for (const size of [8, 25]) {
    const town = new Town(size);
    await town.ask(0, 200);
    town.separate(0, 3);
    await town.ask(0, 1200);
    assert.equal(town.surveyPackets, 0);
    assert.deepEqual(await answers(town), all(town));
    // Each end may have checked the direct link once.
    assert.ok(town.packets <= 10 * (round(town) + 2) + 2, `${town.packets} packets`);
    assert.deepEqual(
      town.lost.filter(({ at }) => at === 'n0').map(({ peer }) => peer),
      ['n3'],
    );
  }
});

test('relay nodes are tried in turn until one reaches the peer', async () => {
  const town = new Town(9);
  await town.ask(0, 200);
  for (const other of [0, 1, 2, 4, 5, 7, 8]) town.separate(3, other);
  await town.ask(0, 2000);
  assert.deepEqual(await answers(town), all(town));
});

test('a node without direct links to a majority still finds relay routes', async () => {
  const town = new Town(9);
  await town.ask(0, 200);
  for (let other = 2; other < 9; other++) town.separate(0, other);
  await town.ask(0, 2000);
  assert.deepEqual(await answers(town), all(town));
});

test('in a large cluster, a one-way link failure loses few responses', async () => {
  for (const link of ['n0>n3', 'n3>n0']) {
    const town = new Town(9);
    await town.ask(0, 200);
    town.cut.add(link);
    await town.ask(0, 4000);
    town.forget();
    await town.ask(0, 8000);
    assert.ok(town.answersOf(3) > 0.9 * 800, `${link}: ${town.answersOf(3)} answers`);
  }
});

test('in a large cluster, both endpoints return to a direct link that has recovered', async () => {
  const town = new Town(9);
  town.delayMs = 4;
  town.separate(0, 3);
  await town.ask(0, 10_000);
  town.cut.clear();
  await town.ask(0, 4200);
  await answers(town);
  assert.equal(town.packets, 10 * round(town));
});

test('in a large cluster, a crashed node is reported unreachable until it responds again', async () => {
  const town = new Town(9);
  const reaches = (): unknown => town.transports.get(town.node(0))?.reaches(town.node(3));
  await town.ask(0, 200);
  town.down.add(town.node(3));
  await town.ask(0, 1000);
  assert.equal(reaches(), false);
  await answers(town);
  assert.ok(town.packets <= 10 * round(town) + 1, 'it costs no more than a node that answers');
  town.down.clear();
  await town.ask(0, 20);
  assert.equal(reaches(), true);
});

test('slow responses cause no retransmissions, and soon stop triggering relaying', async () => {
  const town = new Town(9);
  await town.ask(0, 500);
  town.delayMs = 150;
  await town.ask(0, 3000);
  town.forget();
  await town.ask(0, 1000);
  assert.equal(town.packets, 100 * round(town));
  assert.deepEqual(town.lost, []);
});

test('a broken direct link is tested with duplicate messages, but never with forwarded commands', async () => {
  const town = new Town(9);
  town.separate(0, 3);
  await town.ask(0, 1000);
  town.cut.clear();
  await town.clock.advance(5000);
  const ends = { from: town.node(0), to: town.node(3), text: '' };
  for (const [kind, packets] of [
    ['forwardRequest', 2],
    ['snapshotRequest', 2],
    ['commitHint', 3],
  ] as const) {
    town.forget();
    town.send({ kind, ...ends });
    await town.clock.advance(5);
    assert.deepEqual([town.packets, town.delivered.length], [packets, 1], kind);
  }
});

test('a large cluster joins link probes started by an older version, but starts none', async () => {
  const town = new Town(9);
  const word = { number: 1, heard: { n8: [] } };
  town.separate(0, 3);
  town.transports.get(town.node(0))?.receive(town.node(8), { kind: 'survey', word });
  await town.clock.advance(100);
  assert.ok(town.surveyPackets > 0);
  assert.deepEqual(await answers(town), all(town), 'its paths are used');
  await town.ask(0, 5000);
  assert.equal(town.surveyPackets, 0);
});

test('a cluster that shrinks to seven nodes clears suspicions and relay routes with a link probe', async () => {
  const town = new Town(8);
  town.separate(0, 3);
  town.down.add(town.node(2));
  await town.ask(0, 1000);
  town.cut.clear();
  town.down.clear();
  for (const transport of town.transports.values()) transport.remove(town.node(7));
  await town.clock.advance(100);
  assert.equal(town.transports.get(town.node(0))?.reaches(town.node(2)), true);
  town.forget();
  town.send({ kind: 'appendRequest', from: town.node(0), to: town.node(3), text: '' });
  await town.clock.advance(5);
  assert.equal(town.packets, 2);
});
