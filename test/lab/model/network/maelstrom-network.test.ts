import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Latency, randomLatencyMs } from '../../../../src/lab/model/network/latency.ts';
import {
  MaelstromNetwork,
  type NetworkEvent,
} from '../../../../src/lab/model/network/maelstrom-network.ts';
import { Rng } from '../../../../src/lab/model/rng.ts';
import { VirtualClock } from '../../../../src/lab/model/time/virtual-clock.ts';

interface Delivery {
  readonly to: string;
  readonly type: string;
  readonly atMs: number;
}

function start(latency: Latency = { meanMs: 10, distribution: 'constant' }) {
  const clock = new VirtualClock();
  const events: NetworkEvent[] = [];
  const deliveries: Delivery[] = [];
  const network = new MaelstromNetwork({
    clock,
    rng: new Rng(1),
    latency,
    onEvent: (event) => events.push(event),
  });
  const add = (name: string, kind: 'server' | 'client' | 'service'): void =>
    network.add(name, kind, ({ message }) => {
      deliveries.push({ to: name, type: message.body.type, atMs: clock.now() });
    });
  for (const name of ['n0', 'n1', 'n2']) add(name, 'server');
  add('c0', 'client');
  add('lin-kv', 'service');
  const send = (src: string, dest: string, type = 'x'): void =>
    network.send({ src, dest, body: { type } });
  return { clock, network, send, events, deliveries };
}

test('latency applies to messages between servers, but not to client messages', async () => {
  const { clock, send, deliveries } = start();
  send('n0', 'n1', 'servers');
  send('c0', 'n1', 'request');
  send('n1', 'c0', 'reply');
  send('n1', 'lin-kv', 'service');
  await clock.advance(20);
  assert.deepEqual(
    deliveries.map(({ type, atMs }) => [type, atMs]),
    [
      ['reply', 0],
      ['servers', 10],
      ['request', 10],
      ['service', 10],
    ],
    'the request waits behind the message at the head of the queue',
  );
});

test("a delayed message blocks only its own receiver's queue", async () => {
  const { clock, send, deliveries } = start();
  send('n0', 'n1', 'slow');
  await clock.advance(5);
  send('c0', 'n1', 'fast, but behind');
  send('c0', 'n2', 'fast');
  await clock.advance(20);
  assert.deepEqual(
    deliveries.map(({ type, atMs }) => [type, atMs]),
    [
      ['fast', 5],
      ['slow', 10],
      ['fast, but behind', 10],
    ],
  );
});

test('partitions are checked when a message is dequeued, before its latency elapses', async () => {
  const { clock, network, send, events, deliveries } = start();
  const cutOff = new Map([['n1', new Set(['n0'])]]);
  send('n0', 'n1', 'waited for when it starts');
  send('n0', 'n1', 'still in the queue');
  await clock.advance(5);
  network.partition(cutOff);
  await clock.advance(10);
  assert.deepEqual(deliveries, [{ to: 'n1', type: 'waited for when it starts', atMs: 10 }]);
  send('n0', 'n1', 'sent during it, to one that waits for nothing');
  network.heal();
  await clock.advance(20);
  send('n2', 'n1', 'from somebody else');
  network.partition(cutOff);
  send('n0', 'n1', 'sent during it, and taken out after it');
  network.heal();
  await clock.advance(20);
  assert.deepEqual(
    deliveries.slice(1).map(({ type }) => type),
    ['from somebody else', 'sent during it, and taken out after it'],
  );
  assert.deepEqual(events, [
    ...['send', 'send', 'receive', 'lose'],
    ...['send', 'lose', 'send', 'send', 'receive', 'receive'],
  ]);
});

test('a simulated partition can block a single direction, and never blocks client messages', async () => {
  const { clock, network, send, deliveries } = start();
  network.partition(new Map([['n1', new Set(['n0', 'n2'])]]));
  send('n0', 'n1', 'not heard');
  send('n1', 'n0', 'heard');
  send('c0', 'n1', 'client');
  await clock.advance(20);
  assert.deepEqual(deliveries.map(({ type }) => type).sort(), ['client', 'heard']);
});

test('sending a message with an unknown sender or receiver throws', () => {
  const { send } = start();
  assert.throws(() => send('n0', 'n9'), /no such node in the network: n9/);
  assert.throws(() => send('n9', 'n0'), /no such node in the network: n9/);
});

test('latencies have the configured mean and distribution', () => {
  const rng = new Rng(5);
  const sample = (latency: Latency) =>
    Array.from({ length: 20_000 }, () => randomLatencyMs(latency, rng));
  const mean = (values: number[]) => values.reduce((sum, value) => sum + value, 0) / values.length;
  const constant = sample({ meanMs: 20, distribution: 'constant' });
  assert.ok(constant.every((ms) => ms === 20));
  const uniform = sample({ meanMs: 20, distribution: 'uniform' });
  assert.ok(uniform.every((ms) => ms >= 0 && ms < 40));
  assert.ok(Math.abs(mean(uniform) - 20) < 0.5);
  const exponential = sample({ meanMs: 20, distribution: 'exponential' });
  assert.ok(exponential.every((ms) => ms >= 0));
  assert.ok(Math.abs(mean(exponential) - 20) < 0.5);
  const beyondTwice = exponential.filter((ms) => ms > 40).length / exponential.length;
  assert.ok(Math.abs(beyondTwice - Math.exp(-2)) < 0.02);
});

test('the first ten messages to a stopped node are kept for its restart, and the rest are dropped', async () => {
  const { clock, network, send, events, deliveries } = start();
  network.takeDown('n1');
  for (let number = 0; number < 14; number++) send('n0', 'n1', `m${number}`);
  await clock.advance(100);
  assert.deepEqual(deliveries, []);
  assert.equal(events.filter((event) => event === 'lose').length, 4);
  const buffered = network.bringUp('n1');
  send('c0', 'n1', 'init');
  network.redeliver(buffered);
  assert.deepEqual(
    deliveries.map(({ type }) => type),
    ['init', ...Array.from({ length: 10 }, (_, number) => `m${number}`)],
  );
  assert.equal(events.filter((event) => event === 'receive').length, 11);
});

test('messages in flight to a killed node do not reach its next incarnation before init', async () => {
  const { clock, network, send, events, deliveries } = start();
  for (let number = 0; number < 13; number++) send('n0', 'n1', `m${number}`);
  network.takeDown('n1');
  const buffered = network.bringUp('n1');
  send('c0', 'n1', 'init');
  await clock.advance(100);
  assert.deepEqual(
    deliveries.map(({ type, atMs }) => [type, atMs]),
    [['init', 0]],
  );
  network.redeliver(buffered);
  await clock.advance(0);
  // The message that was already dequeued is lost, as are those beyond the buffer limit of ten.
  assert.deepEqual(
    deliveries.slice(1).map(({ type }) => type),
    Array.from({ length: 10 }, (_, number) => `m${number + 1}`),
  );
  assert.equal(events.filter((event) => event === 'lose').length, 3);
});

test('a partition also blocks the messages that were buffered while their receiver was down', async () => {
  const { clock, network, send, deliveries } = start();
  network.takeDown('n1');
  send('n0', 'n1', 'cut off');
  send('n2', 'n1', 'heard');
  await clock.advance(20);
  network.partition(new Map([['n1', new Set(['n0'])]]));
  network.redeliver(network.bringUp('n1'));
  assert.deepEqual(
    deliveries.map(({ type }) => type),
    ['heard'],
  );
});

test('messages are dropped when the receiver cannot accept more', async () => {
  const { clock, network, send, events } = start();
  let canAccept = true;
  const taken: string[] = [];
  network.add(
    'n9',
    'server',
    ({ message }) => taken.push(message.body.type),
    () => canAccept,
  );
  send('n0', 'n9', 'first');
  await clock.advance(20);
  canAccept = false;
  send('n0', 'n9', 'second');
  await clock.advance(20);
  assert.deepEqual(taken, ['first']);
  assert.deepEqual(events, ['send', 'receive', 'send', 'lose']);
});

test('the network throughput limit delays messages between servers, but not client messages', async () => {
  const { clock, network, send, deliveries } = start();
  network.limit(10);
  send('n0', 'n1', 'first');
  send('n1', 'n2', 'second');
  send('c0', 'n1', 'request');
  assert.deepEqual([network.congestion, network.sentAmongServers], [2, 2]);
  await clock.advance(1000);
  const arrivals = deliveries.map(({ type, atMs }) => `${type} ${atMs}`);
  assert.deepEqual(arrivals, ['request 0', 'first 110', 'second 210']);
  assert.equal(network.congestion, 0);
});

test('a new network capacity applies immediately, and queued messages stay in order', async () => {
  const { clock, network, send, deliveries } = start();
  for (const slow of [0, 1]) {
    network.limit(slow);
    send('n0', 'n1', 'first');
    await clock.advance(500);
    network.limit(Number.POSITIVE_INFINITY);
    send('n0', 'n1', 'second');
    await clock.advance(500);
  }
  const arrivals = deliveries.map(({ type, atMs }) => `${type} ${atMs}`);
  assert.deepEqual(arrivals, ['first 510', 'second 510', 'first 1510', 'second 1510']);
});
