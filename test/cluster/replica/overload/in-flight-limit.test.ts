import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  InFlightLimit,
  type Sample,
} from '../../../../src/cluster/replica/overload/in-flight-limit.ts';

/** Returns the in-flight limit after ten round trips at full load. */
function convergedLimit(sampleOf: (bytes: number) => Partial<Sample>): number {
  const inFlight = new InFlightLimit(32 * 1024);
  for (let round = 0; round < 10; round++) {
    const { limit } = inFlight;
    inFlight.begin(limit)({
      latencyMs: 1,
      timeoutMs: 3000,
      load: { delayMs: 0, ownBytesPerMs: 0 },
      ...sampleOf(limit),
    });
  }
  return inFlight.limit;
}

test('the in-flight limit converges to the amount of data that the state machine applies in 100 ms', () => {
  for (const bytesPerMs of [20, 20_000]) {
    const ms =
      convergedLimit((bytes) => ({
        load: { delayMs: bytes / bytesPerMs, ownBytesPerMs: bytesPerMs },
      })) / bytesPerMs;
    assert.ok(ms >= 100 && ms < 120, `${ms} ms`);
  }
});

test('on a slow link or disk, the in-flight limit keeps latency at about a third of the timeout', () => {
  const ms = convergedLimit((bytes) => ({ latencyMs: bytes / 1000 })) / 1000;
  assert.ok(ms > 900 && ms < 1100, `${ms} ms`);
});

test('a long round trip alone does not limit the work in flight', () => {
  assert.ok(convergedLimit(() => ({ latencyMs: 2000 })) > 1e8);
});

test('the in-flight limit stays positive after requests time out or have a zero timeout', () => {
  for (const timeoutMs of [0, 3000])
    assert.equal(
      convergedLimit(() => ({ latencyMs: 3000, timeoutMs })),
      32 * 1024,
    );
});

test("slow commands from other nodes do not starve this node's fast commands", () => {
  assert.ok(convergedLimit(() => ({ load: { delayMs: 500, ownBytesPerMs: 10_000 } })) >= 32 * 1024);
});
