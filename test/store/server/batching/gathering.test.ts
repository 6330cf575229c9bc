/** When operations wait for others. */

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { test } from 'node:test';
import { VirtualClock } from '../../../../src/lab/testbed/virtual-clock.ts';
import { Gathering } from '../../../../src/store/server/batching/gathering.ts';
import {
  measureShortage,
  waitedMs,
} from '../../../../src/store/server/batching/processor-shortage.ts';

/** Each call of the result is a turn with so many operations, and tells how many have gone. */
function turnsOf(isShort: boolean): (operations: number, ms?: number) => Promise<number> {
  const clock = new VirtualClock();
  const gathering = new Gathering(clock, () => isShort);
  let gone = 0;
  return async (operations, ms = 1) => {
    gone = 0;
    for (let at = 0; at < operations; at++) gathering.add(1, () => gone++);
    await clock.advance(ms);
    return gone;
  };
}

test('nothing waits while processors are free', async () => {
  const turn = turnsOf(false);
  for (const operations of [20, 1, 3]) assert.equal(await turn(operations), operations);
});

test('one or two clients never wait', async () => {
  const turn = turnsOf(true);
  for (const operations of [1, 1, 2, 1, 2, 1]) assert.equal(await turn(operations), operations);
});

test('a round waits for three quarters of the largest one, and for no more than 32', async () => {
  const turn = turnsOf(true);
  for (const [largest, wanted] of [
    [20, 15],
    [1000, 32],
  ] as const) {
    assert.equal(await turn(largest), largest);
    for (let round = 0; round < 3; round++) {
      assert.equal(await turn(wanted - 1), 0);
      assert.equal(await turn(2), wanted + 1);
    }
  }
});

test('when the other clients have left, the last one waits once, for 10 ms', async () => {
  const turn = turnsOf(true);
  await turn(1000);
  assert.equal(await turn(1, 9), 0);
  assert.equal(await turn(0), 1);
  assert.equal(await turn(1), 1);
});

test('it is busy for a while after a round of many operations, if processors are short', async () => {
  for (const [isShort, operations, ms, expected] of [
    [true, 20, 10, true],
    [true, 20, 100, false],
    [true, 2, 10, false],
    [false, 20, 10, false],
  ] as const) {
    const clock = new VirtualClock();
    const gathering = new Gathering(clock, () => isShort);
    gathering.add(operations, () => {});
    await clock.advance(ms);
    assert.equal(gathering.isBusy, expected);
  }
});

test('processors are short while the process waits for them for a tenth of the time', async () => {
  const clock = new VirtualClock();
  let sumMs = 5000;
  const isShort = measureShortage(clock, () => sumMs);
  assert.equal(isShort(), false);
  for (const [moreMs, expected] of [
    [120, true],
    [80, false],
    [Number.NaN, false],
  ] as const) {
    sumMs += moreMs;
    await clock.advance(1000);
    assert.equal(isShort(), expected);
    assert.equal(isShort(), expected, 'the measurement holds for a while');
  }
});

test('Linux tells how long the process has waited', {
  skip: !existsSync('/proc/self/schedstat'),
}, () => {
  const ms = waitedMs();
  assert.ok(ms >= 0 && ms < 3_600_000, `${ms}`);
});
