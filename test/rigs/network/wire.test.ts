import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Rng } from '../../../src/lab/model/rng.ts';
import { VirtualClock } from '../../../src/lab/model/time/virtual-clock.ts';
import { type Link, packetBytes, perfectLink, Wire } from './wire.ts';

/** Writes to the streams of a wire, and returns the arrival time of each write, in whole milliseconds. */
function arrivals(link: Partial<Link>, streams: readonly (readonly number[])[]): number[][] {
  const clock = new VirtualClock();
  const rng = new Rng(1);
  const wire = new Wire({ clock, rng, link: { ...perfectLink, ...link }, jitterMs: 0 });
  const times = streams.map((writes) => {
    const stream = wire.open(clock);
    const streamTimes: number[] = [];
    for (const [at, bytes] of writes.entries()) {
      stream.write(bytes, (_, isLast) => {
        assert.equal(streamTimes.length, at, 'a stream delivers in order');
        if (isLast) streamTimes.push(Math.round(clock.now()));
      });
    }
    return streamTimes;
  });
  while (clock.runNext(Number.POSITIVE_INFINITY));
  return times;
}

test('a write on a simulated link arrives after half a round trip plus its transmission time', () => {
  const link = { roundTripMs: 600, bitsPerSecond: 1e6 };
  assert.deepEqual(arrivals(link, [[125_000, 125]]), [[1300, 1301]]);
});

test('on a shared link, a short write is delayed by at most two packets of another stream', () => {
  assert.deepEqual(arrivals({ bitsPerSecond: 1e6 }, [[125_000], [125]]), [[1001], [24]]);
});

test('two streams on a simulated link share its bandwidth', () => {
  const [[one = 0] = [], other] = arrivals({ bitsPerSecond: 1e6 }, [[125_000], [250_000]]);
  assert.ok(Math.abs(one - 2000) < 20, `${one}`);
  assert.deepEqual(other, [3000]);
});

test('a lost packet blocks its stream until the TCP retransmission timeout', () => {
  const link = { roundTripMs: 100, bitsPerSecond: 1e12 };
  assert.deepEqual(arrivals({ ...link, loss: 1 }, [[100]]), [[350]]);
  const [times = []] = arrivals({ ...link, loss: 0.02 }, [Array(300).fill(100)]);
  assert.deepEqual([...new Set(times)], [50, 350]);
});

test('losing a packet in the middle of a long write delays the write by one round trip', () => {
  const link = { roundTripMs: 100, bitsPerSecond: 1e12, loss: 0.02 };
  assert.deepEqual(arrivals(link, [[300 * packetBytes]]), [[150]]);
});
