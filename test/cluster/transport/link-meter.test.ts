/** Link measurements from pings and pongs, and delta encoding of handshakes. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HandshakeDeltas } from '../../../src/cluster/transport/handshake-deltas.ts';
import { ReceivingMeter } from '../../../src/cluster/transport/lane-meter.ts';
import { LinkMeter } from '../../../src/cluster/transport/link-meter.ts';
import { maxHelloBytes } from '../../../src/cluster/transport/tcp/hello.ts';

function meterAfter(...roundTrips: number[]): { meter: LinkMeter; time: { ms: number } } {
  const time = { ms: 0 };
  const meter = new LinkMeter({ now: () => time.ms });
  for (const ms of roundTrips) {
    time.ms += 500;
    meter.recordRoundTrip(ms);
  }
  time.ms = 0;
  return { meter, time };
}

const times = (count: number, ms: number): number[] => Array.from({ length: count }, () => ms);

test('on a high-latency link, the response timeout is twice the RTT, and the dead-peer timeout also grows', () => {
  assert.equal(meterAfter().meter.measures, null);
  const { meter } = meterAfter(600, 600);
  assert.deepEqual([meter.measures?.roundTripMs, meter.measures?.responseTimeoutMs], [600, 1200]);
  assert.deepEqual([meter.isPeerDead(3500, 3500), meter.isPeerDead(4000, 4000)], [false, true]);
});

test("a link's timeout ignores one RTT spike, adapts to two, and recovers after a minute", () => {
  const { meter } = meterAfter(...times(20, 1), 240, 1);
  assert.deepEqual([meter.measures?.roundTripMs, meter.measures?.responseTimeoutMs], [1, 2]);
  meter.recordRoundTrip(210);
  assert.deepEqual([meter.measures?.roundTripMs, meter.measures?.responseTimeoutMs], [1, 420]);
  for (const ms of times(120, 1)) meter.recordRoundTrip(ms);
  assert.equal(meter.measures?.responseTimeoutMs, 2);
});

test("outages do not lengthen a link's timeout, however frequent they are", () => {
  const { meter, time } = meterAfter(...times(20, 1));
  const { bulk } = meter.lanes;
  for (let outage = 0; outage < 5; outage++) {
    for (let ping = 0; ping < 4; ping++, time.ms += 500) {
      bulk.recordWritten(100_000);
      bulk.recordPing(time.ms);
    }
    // The delayed pongs arrive together.
    for (const ms of [1700, 1200, 700, 200]) {
      meter.recordRoundTrip(ms);
      meter.recordPong('bulk', { receivedBytes: bulk.receivedBytes + 100_000, isSlow: false });
    }
    assert.equal(meter.measures?.responseTimeoutMs, 2);
    for (const ms of times(7, 1)) {
      time.ms += 500;
      meter.recordRoundTrip(ms);
    }
  }
});

test("a link's timeout adapts to a longer latency after four round trips", () => {
  const { meter } = meterAfter(...times(20, 1), ...times(4, 600));
  assert.equal(meter.measures?.responseTimeoutMs, 1200);
});

test('after a reconnect, a link keeps its timeout until it has new RTT samples', () => {
  const { meter } = meterAfter(600, 600);
  meter.restart();
  assert.equal(meter.measures?.responseTimeoutMs, 1200);
  meter.recordRoundTrip(1);
  assert.equal(meter.measures?.responseTimeoutMs, 2);
});

test('the dead-peer timeout is longer if only one of the two connections to a peer is silent', () => {
  const { meter } = meterAfter(1, 1);
  const verdicts = [
    meter.isPeerDead(2000, 2000),
    meter.isPeerDead(0, 9500),
    meter.isPeerDead(0, 10_000),
    meter.isPeerDead(10_000, 0),
  ];
  assert.deepEqual(verdicts, [true, false, true, true]);
});

test('a backlog of small messages marks a link as slow, and yields a throughput estimate', () => {
  const { meter, time } = meterAfter(20, 20);
  const { bulk } = meter.lanes;
  bulk.recordWritten(1_000_000);
  bulk.recordPing(time.ms);
  const verdicts: boolean[] = [];
  for (time.ms = 250; time.ms <= 2000; time.ms += 250) {
    verdicts.push(meter.recordPong('bulk', { receivedBytes: 125 * time.ms, isSlow: false }));
  }
  time.ms = 2000;
  assert.deepEqual(verdicts, [false, false, false, true, true, true, true, true]);
  const { bytesPerSecond, ...others } = meter.measures ?? {};
  assert.equal(Math.round(bytesPerSecond ?? 0), 125_000);
  assert.deepEqual(others, {
    roundTripMs: 20,
    responseTimeoutMs: 1000,
    waitingBytes: 750_000,
    backlogMs: 1980,
  });
  assert.equal(meter.recordPong('bulk', { receivedBytes: 1_000_000, isSlow: false }), false);
  time.ms += 10_000;
  assert.deepEqual([meter.measures?.responseTimeoutMs, meter.measures?.backlogMs], [40, 0]);
});

/** Whether any pong reports a slow message, if its pieces arrive at these times. */
function isSlow(arrivalsMs: readonly number[], hasEnd = false): boolean {
  const meter = new ReceivingMeter(0);
  const piece = { bytes: 1000, hasPing: false, hasEnd, isUnfinished: true };
  return arrivalsMs.some((ms) => meter.recordArrival(piece, ms)?.isSlow);
}

test('a link counts as slow if one message trickles in, but a process pause or many small messages do not make it slow', () => {
  assert.equal(isSlow([0, 20, 40, 60]), true);
  assert.equal(isSlow([0, 1, 2, 3, 4, 900, 901, 902, 903]), false);
  assert.equal(isSlow([0, 100, 200, 300, 400, 500], true), false);
});

test('a handshake in which only numbers changed is delta-encoded in a few bytes', () => {
  const [sender, receiver] = [new HandshakeDeltas(), new HandshakeDeltas()];
  const ids = Array.from({ length: 100 }, (_, at) => Math.sin(at).toString(36));
  const sizes = [1000, 1007, 1020].map((mark) => {
    const handshake = JSON.stringify({ ids, mark });
    const change = sender.encode(handshake);
    assert.equal(receiver.decode(change), handshake);
    return change.length;
  });
  assert.ok(Math.max(...sizes.slice(1)) < 50, `${sizes}`);
});

test('a handshake delta that is malformed or inflates beyond the limit is rejected', () => {
  assert.throws(() => new HandshakeDeltas().decode(Buffer.from('no deflate')));
  const long = new HandshakeDeltas().encode(' '.repeat(maxHelloBytes + 1));
  assert.throws(() => new HandshakeDeltas().decode(long), RangeError);
});

test('the bulk connection is stuck only if data waits on it in silence while the main connection responds', () => {
  const { meter, time } = meterAfter(1, 1);
  assert.equal(meter.isBulkStuck(0, 2500), false, 'an idle connection');
  meter.lanes.bulk.recordWritten(3000);
  meter.lanes.bulk.recordPing(time.ms);
  time.ms += 5000;
  assert.equal(meter.isBulkStuck(0, 500), false, 'a thin link, on which bytes still arrive');
  assert.equal(meter.isBulkStuck(5000, 5000), false, 'a partition');
  assert.equal(meter.isBulkStuck(0, 5000), true);
});
