/** The background I/O limits, with two threads on virtual time. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AuxiliaryVolume } from '../../src/common/auxiliary-volume.ts';
import { BackgroundIo, dnsLane, newCells, shortTaskLane } from '../../src/common/background-io.ts';
import { VirtualClock } from '../../src/lab/model/time/virtual-clock.ts';

function twoThreads() {
  const [clock, cells] = [new VirtualClock(), newCells()];
  const [one, other] = [new BackgroundIo(clock, cells, 1), new BackgroundIo(clock, cells, 2)];
  const started: string[] = [];
  const work =
    (name: string, ms = 1e9) =>
    () => {
      started.push(name);
      return new Promise<void>((resolve) => clock.after(ms, resolve));
    };
  // In these tests, the start of a path identifies its device.
  const volume = (budget: BackgroundIo, path: string): AuxiliaryVolume =>
    new AuxiliaryVolume(path, { clock, budget, deviceOf: async () => Number(path[0]) });
  return { clock, one, other, begun: started, work, volume };
}

test('a hanging volume occupies one pool thread and delays no other background I/O', async () => {
  const { clock, one, other, begun: started, work, volume } = twoThreads();
  for (const budget of [one, other]) {
    for (const path of ['1/backups', '1/log']) void volume(budget, path).run(work('hung'));
    void budget.run(dnsLane, work('silent'));
  }
  await clock.advance(50);
  void volume(one, '2/log').run(work('log', 1));
  void other.run(shortTaskLane, work('password', 1));
  await clock.advance(50);
  assert.deepEqual(started.sort(), ['hung', 'log', 'password', 'silent']);
});

test('hanging volumes leave one background I/O slot free, and timeout errors distinguish hanging from blocked volumes', async () => {
  const { clock, one, begun: started, work, volume } = twoThreads();
  const volumes = ['1', '2', '3'].map((path) => volume(one, path));
  const errors = volumes.map((it) => it.call(work(it.path, 4000)).catch(String));
  await clock.advance(3000);
  void one.run(dnsLane, work('name', 1));
  void one.run(shortTaskLane, work('password', 1));
  await clock.advance(50);
  assert.deepEqual(started, ['1', '2', 'name', 'password']);
  assert.match(
    (await Promise.all(errors)).join(),
    /of 1 has not.*of 2 has not.*3 has been blocked by other/,
  );
  await clock.advance(1000);
  assert.equal(started.length, 4, 'a queued call does not start after its deadline');
  for (const it of volumes) void it.call(work('again', 1));
  await clock.advance(50);
  assert.equal(started.length, 7);
});

test('a busy thread yields a background I/O slot to a waiting thread', async () => {
  const { clock, one, other, begun: started, work } = twoThreads();
  for (let at = 0; at < 100; at++) void one.run(dnsLane, work('busy', 5));
  void other.run(dnsLane, work('other', 5));
  await clock.advance(20);
  assert.ok(started.includes('other'));
});

test('the background I/O slots of a terminated thread are released', async () => {
  const { clock, one, other, begun: started, work } = twoThreads();
  for (const budget of [one, one, one, other]) void budget.run(shortTaskLane, work('any'));
  await clock.advance(20);
  assert.equal(started.length, 3);
  other.releaseAll(1);
  await clock.advance(20);
  assert.equal(started.length, 4);
});
