import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { VirtualClock } from '../../../src/lab/model/time/virtual-clock.ts';
import { Bandwidth } from './bandwidth.ts';

/** Sends bytes over a new throttled connection. Returns a function that gives the bytes received so far. */
function send(bandwidth: Bandwidth, bytes: Buffer): () => Promise<Buffer> {
  const arrived: Buffer[] = [];
  const stream = bandwidth.createStream();
  stream.on('data', (chunk: Buffer) => arrived.push(chunk));
  stream.write(bytes);
  return () => setImmediate().then(() => Buffer.concat(arrived));
}

test('the connections of a link share its bandwidth', async () => {
  const clock = new VirtualClock();
  const bandwidth = new Bandwidth(clock, () => 100_000);
  const connections = [1, 2].map(() => send(bandwidth, Buffer.alloc(1_000_000)));
  await clock.advance(1000);
  for (const arrived of connections) assert.equal((await arrived()).length, 50_000);
});

test('on a throttled link, a short message does not wait for a long one on another connection', async () => {
  const clock = new VirtualClock();
  const bandwidth = new Bandwidth(clock, () => 100_000);
  send(bandwidth, Buffer.alloc(1_000_000));
  const arrived = send(bandwidth, Buffer.from('heartbeat'));
  await clock.advance(11);
  assert.equal(String(await arrived()), 'heartbeat');
});

test('the remaining bytes arrive unchanged when a bandwidth limit is lifted', async () => {
  const clock = new VirtualClock();
  let limit: number | null = 1000;
  const bytes = Buffer.alloc(100_000, 'a value ');
  const arrived = send(new Bandwidth(clock, () => limit), bytes);
  await clock.advance(1000);
  limit = null;
  await clock.advance(10);
  assert.deepEqual(await arrived(), bytes);
});
