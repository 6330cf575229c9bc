/** Lost, duplicated, delayed and reordered messages in the harness's network. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Latency, randomLatencyMs } from '../../../../src/lab/model/network/latency.ts';
import {
  MaelstromNetwork,
  type NetworkFaults,
} from '../../../../src/lab/model/network/maelstrom-network.ts';
import { Rng } from '../../../../src/lab/model/rng.ts';
import { VirtualClock } from '../../../../src/lab/model/time/virtual-clock.ts';

const noFaults: NetworkFaults = {
  loss: 0,
  duplication: 0,
  isReordering: false,
  spikeChance: 0,
  spikeMs: 0,
};

/** Sends one numbered message per millisecond, and returns the order and times of their arrival. */
async function sendThrough(
  faults: Partial<NetworkFaults>,
  latency: Latency = { meanMs: 10, distribution: 'constant' },
  count = 1000,
) {
  const clock = new VirtualClock();
  const lost: number[] = [];
  const network = new MaelstromNetwork({
    clock,
    rng: new Rng(7),
    latency,
    onEvent: (event, { message }) => {
      if (event === 'lose') lost.push(Number(message.body['number']));
    },
    mayDuplicate: (body) => body.type !== 'once',
  });
  network.setFaults(latency, { ...noFaults, ...faults });
  const arrived: { number: number; atMs: number }[] = [];
  for (const [name, kind] of [
    ['n1', 'server'],
    ['n2', 'server'],
    ['c1', 'client'],
  ] as const) {
    network.add(name, kind, ({ message }) => {
      arrived.push({ number: Number(message.body['number']), atMs: clock.now() });
    });
  }
  for (let number = 0; number < count; number++) {
    network.send({
      src: 'n1',
      dest: 'n2',
      body: { type: number % 2 === 0 ? 'once' : 'often', number },
    });
    await clock.advance(1);
  }
  await clock.advance(100_000);
  return { network, arrived, lost, numbers: arrived.map(({ number }) => number) };
}

test('the network drops the configured share of messages, and reports the losses', async () => {
  const { numbers, lost } = await sendThrough({ loss: 0.3 });
  assert.ok(lost.length > 240 && lost.length < 360, `${lost.length} of 1000 lost`);
  assert.equal(numbers.length + lost.length, 1000);
});

test('the network duplicates the configured share of messages, except at-most-once messages', async () => {
  const { numbers } = await sendThrough({ duplication: 0.5 });
  const copies = numbers.length - new Set(numbers).size;
  assert.ok(copies > 190 && copies < 310, `${copies} of 500 duplicated`);
  const duplicated = numbers.filter((number, at) => numbers.indexOf(number) !== at);
  assert.ok(duplicated.every((number) => number % 2 === 1));
});

test('messages arrive out of order only if network reordering is enabled', async () => {
  const isOrdered = (numbers: readonly number[]): boolean =>
    numbers.every((number, at) => at === 0 || number > (numbers[at - 1] ?? 0));
  const slow: Latency = { meanMs: 20, distribution: 'uniform' };
  assert.equal(isOrdered((await sendThrough({ isReordering: true }, slow)).numbers), false);
  assert.equal(isOrdered((await sendThrough({ isReordering: true })).numbers), true);
});

test('a delayed message arrives later by the configured delay', async () => {
  const { arrived } = await sendThrough({
    isReordering: true,
    spikeChance: 0.1,
    spikeMs: 5000,
  });
  const delayed = arrived.filter(({ number, atMs }) => atMs - number > 4000);
  assert.ok(delayed.length > 60 && delayed.length < 150, `${delayed.length} of 1000 delayed`);
  for (const { number, atMs } of delayed) assert.equal(atMs - number, 5010);
});

test('network disturbances do not affect messages to clients', async () => {
  const { network, arrived } = await sendThrough({ loss: 1 }, undefined, 10);
  assert.deepEqual(arrived, []);
  network.send({ src: 'n1', dest: 'c1', body: { type: 'reply', number: 77 } });
  assert.deepEqual(
    arrived.map(({ number }) => number),
    [77],
  );
});

test('exponential delays have the configured mean and an exponential tail', () => {
  const rng = new Rng(3);
  const delays = Array.from({ length: 100_000 }, () =>
    randomLatencyMs({ meanMs: 10, distribution: 'exponential' }, rng),
  );
  const share = (holds: (delay: number) => boolean): number =>
    delays.filter(holds).length / delays.length;
  const mean = delays.reduce((sum, delay) => sum + delay, 0) / delays.length;
  assert.ok(Math.abs(mean - 10) < 0.15, `mean ${mean}`);
  // In an exponential distribution, 1/e of the values exceed the mean, and 1/e² exceed twice the mean.
  assert.ok(Math.abs(share((delay) => delay > 10) - 0.3679) < 0.006);
  assert.ok(Math.abs(share((delay) => delay > 20) - 0.1353) < 0.005);
  assert.ok(Math.abs(share((delay) => delay < 1) - 0.0952) < 0.004);
});
