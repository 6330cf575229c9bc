/** The measurement of CPU load. */

import assert from 'node:assert/strict';
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';
import { test } from 'node:test';
import { VirtualClock } from '../../src/lab/model/time/virtual-clock.ts';
import { measureCpuLoad } from '../../src/maelstrom/cpu-load.ts';

test('the CPU load is averaged over the last half second', async () => {
  const clock = new VirtualClock();
  const times = { idle: 5000, total: 90_000 };
  const load = measureCpuLoad(clock, () => ({ ...times }));
  const advance = async (ms: number, idle: number): Promise<void> => {
    times.idle += idle;
    times.total += 2 * ms;
    await clock.advance(ms);
  };
  assert.equal(load(), 0);
  await advance(500, 250);
  assert.equal(load(), 0.75);
  await advance(400, 800);
  assert.equal(load(), 0.75, 'the previous sample is reused within half a second');
  await advance(100, 200);
  assert.equal(load(), 0);
});

test('the CPU load is 0 if CPU times are unavailable', async () => {
  const clock = new VirtualClock();
  const load = measureCpuLoad(clock, () => ({ idle: 0, total: 0 }));
  await clock.advance(1000);
  assert.equal(load(), 0);
});

test('the CPU load includes all CPUs and all non-idle modes', async (t) => {
  const none = { user: 0, nice: 0, sys: 0, irq: 0, idle: 0 };
  let cpus = [none, none];
  t.mock.method(os, 'cpus', () => cpus.map((times) => ({ times })));
  syncBuiltinESMExports();
  t.after(() => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
  });
  const clock = new VirtualClock();
  const load = measureCpuLoad(clock);
  cpus = [
    { user: 400, nice: 200, sys: 100, irq: 50, idle: 250 },
    { ...none, idle: 1000 },
  ];
  await clock.advance(1000);
  assert.equal(load(), 750 / 2000);
});
