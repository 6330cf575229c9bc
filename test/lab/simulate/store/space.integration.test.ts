/** The rules for disk space. Each must notice a defect that breaks it. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LifeCycle } from '../../../../src/startup/life-cycle.ts';
import { Keyspace } from '../../../../src/store/mvcc/keyspace.ts';
import { SpaceReports, verdicts } from '../../../../src/store/server/space/reports.ts';
import { Volume } from '../../../../src/store/server/space/volume.ts';
import { brokenBy, type Direction, filling, oneSmaller, repeat } from './directed.ts';

const alone: Direction = { ...filling, founders: 1 };

test('a member that admits every write is found', async (t) => {
  t.mock.method(SpaceReports.prototype, 'ask', () => verdicts.pass);
  assert.match(await brokenBy(alone, 5), /^a member does not fill its disk/);
});

test('a member that exits for lack of space is found', async (t) => {
  const { run } = LifeCycle.prototype;
  let exit = (_: Error): void => {};
  t.mock.method(LifeCycle.prototype, 'run', function (this: LifeCycle) {
    return new Promise<void>((resolve, reject) => {
      exit = reject;
      run.call(this).then(resolve, reject);
    });
  });
  t.mock.method(Volume.prototype, 'makeRoom', () => new Promise(() => exit(new Error('ENOSPC'))));
  const direction = { founders: 1, steps: repeat(10, 'breakDisk', 'fill', 'fill') };
  assert.match(await brokenBy(direction, 30), /^no member exits for lack of space/);
});

test('a refusal on a disk with room is found', async (t) => {
  const { roomFor } = Volume.prototype;
  const timid: typeof roomFor = function (this: Volume, work) {
    return roomFor.call(this, work) - (work === 'puts' ? this.totalBytes / 4 : 0);
  };
  t.mock.method(Volume.prototype, 'roomFor', timid);
  assert.match(await brokenBy(alone, 5), /^a refusal for space was needed/);
});

test('a full member that stops the puts of two others is found', async (t) => {
  const ofAll: SpaceReports['ofQuorum'] = function (this: SpaceReports, valueIn) {
    return Math.min(...Array.from(this.known.values(), valueIn));
  };
  t.mock.method(SpaceReports.prototype, 'ofQuorum', ofAll);
  // A start counts as a fault for some seconds.
  const direction: Direction = { ...oneSmaller, steps: ['put', 'flood'], gapMs: 6000 };
  assert.match(await brokenBy(direction, 5), /^a minority never stops the others/);
});

test('a price without the copies of a low level is found', async (t) => {
  const direction = { firstLevel: 0, steps: repeat(5, 'fill'), weighedWrites: 20 };
  assert.equal(await brokenBy(direction, 2), 'nothing');
  t.mock.getter(Keyspace.prototype, 'copyBytes', () => 0);
  assert.match(await brokenBy(direction, 5), /^a write takes no more than was set aside/);
});

test('members recover from failing and full disks', async () => {
  const direction = {
    gapMs: 150,
    flags: ['--snapshot-count=10'],
    thresholds: { memtableBytes: 4000 },
    steps: repeat(12, 'fill', 'transact', 'breakDisk'),
  };
  assert.equal(await brokenBy(direction, 25), 'nothing');
});
