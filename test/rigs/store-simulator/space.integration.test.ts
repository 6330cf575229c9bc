/** Each check for disk space must detect an injected bug. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LifeCycle } from '../../../src/cluster/startup/life-cycle.ts';
import { apiError } from '../../../src/store/api/errors.ts';
import { Keyspace } from '../../../src/store/mvcc/keyspace.ts';
import { Admission } from '../../../src/store/server/kv/admission.ts';
import { SpaceReports, verdicts } from '../../../src/store/server/space/reports.ts';
import { Volume } from '../../../src/store/server/space/volume.ts';
import { deepTest, isDeep } from '../../support/tiers.ts';
import {
  firstViolation,
  fullDiskPlan,
  oneSmallDiskPlan,
  type PlanOverrides,
  repeat,
} from './directed-plans.ts';
import { simulateStore } from './run.ts';
import { World } from './world.ts';

const singleMemberPlan: PlanOverrides = { ...fullDiskPlan, initialMembers: 1 };

test('the store simulator detects a member that keeps accepting writes until its disk is full', async (t) => {
  t.mock.method(SpaceReports.prototype, 'ask', () => verdicts.pass);
  assert.match(await firstViolation(singleMemberPlan, 5), /^a member does not fill its disk/);
});

test('the store simulator detects a member that exits on ENOSPC', async (t) => {
  const { run } = LifeCycle.prototype;
  let exit = (_: Error): void => {};
  t.mock.method(LifeCycle.prototype, 'run', function (this: LifeCycle) {
    return new Promise<void>((resolve, reject) => {
      exit = reject;
      run.call(this).then(resolve, reject);
    });
  });
  t.mock.method(
    Volume.prototype,
    'freeOrAwaitSpace',
    () => new Promise(() => exit(new Error('ENOSPC'))),
  );
  const overrides: PlanOverrides = {
    initialMembers: 1,
    steps: repeat(10, 'breakDisk', 'fill', 'fill'),
  };
  assert.match(await firstViolation(overrides, 30), /^no member exits for lack of space/);
});

test('the store simulator detects NOSPACE on a disk with enough free space', async (t) => {
  const { availableBytesFor } = Volume.prototype;
  const underreporting: typeof availableBytesFor = function (this: Volume, work) {
    return availableBytesFor.call(this, work) - (work === 'puts' ? this.totalBytes / 4 : 0);
  };
  t.mock.method(Volume.prototype, 'availableBytesFor', underreporting);
  assert.match(
    await firstViolation(singleMemberPlan, 5),
    /^NOSPACE is returned only when space is short/,
  );
});

test('the store simulator detects a write that times out waiting for space on a disk with enough free space', async (t) => {
  t.mock.method(SpaceReports.prototype, 'ask', () => verdicts.wait);
  assert.match(
    await firstViolation(singleMemberPlan, 1),
    /^a write waits for space only when space is short/,
  );
});

test('the store simulator reports a write that is shed after a long wait as a needless rejection, and does not blame disk space', async (t) => {
  const log = t.mock.method(World.prototype, 'log');
  const { admit } = Admission.prototype;
  let hasShed = false;
  const shedFirstTxn: typeof admit = function (this: Admission, request, call, write, next) {
    if (hasShed || !write.operation?.requestTxn)
      return admit.call(this, request, call, write, next);
    hasShed = true;
    const world = log.mock.calls[0]?.this as World;
    world.clock.after(3000, () => call.fail(apiError('tooManyRequests')));
  };
  t.mock.method(Admission.prototype, 'admit', shedFirstTxn);
  const overrides: PlanOverrides = { ...singleMemberPlan, steps: ['put', 'fill'], gapMs: 6000 };
  assert.match(await firstViolation(overrides, 1), /^a request is rejected only under overload/);
});

test('the store simulator detects puts being rejected when only one member has a full disk', async (t) => {
  const minOfAllMembers: SpaceReports['ofQuorum'] = function (this: SpaceReports, valueIn) {
    return Math.min(...Array.from(this.known.values(), valueIn));
  };
  t.mock.method(SpaceReports.prototype, 'ofQuorum', minOfAllMembers);
  // Delay the flood, because members count as faulty for a few seconds after starting, which would excuse NOSPACE.
  const overrides: PlanOverrides = { ...oneSmallDiskPlan, steps: ['put', 'flood'], gapMs: 6000 };
  assert.match(await firstViolation(overrides, 5), /^a faulty minority never blocks the majority/);
});

test('the store simulator detects a write that uses more disk space than was reserved', async (t) => {
  const overrides: PlanOverrides = {
    hasLateMember: true,
    steps: repeat(5, 'fill'),
    sizeCheckedWrites: 20,
  };
  assert.equal(await firstViolation(overrides, 2), 'nothing');
  t.mock.getter(Keyspace.prototype, 'copyBytes', () => 0);
  assert.match(await firstViolation(overrides, 5), /^a write uses no more space than was reserved/);
});

test('simulated members recover from failing and full disks', async () => {
  const overrides = {
    gapMs: 150,
    flags: ['--snapshot-count=10'],
    thresholds: { memtableBytes: 4000 },
    steps: repeat(12, 'fill', 'transact', 'breakDisk'),
  };
  assert.equal(await firstViolation(overrides, isDeep ? 25 : 8), 'nothing');
});

test('a cluster keeps working after it adds a member whose disk barely holds the data', async () => {
  const overrides: PlanOverrides = {
    ...singleMemberPlan,
    capacities: [2_250_000, 2_050_000],
    flags: [...(fullDiskPlan.flags ?? []), '--snapshot-count=3'],
    steps: ['addMember', 'flood'],
  };
  assert.equal(await firstViolation(overrides, 4), 'nothing');
});

deepTest(
  'a follower whose long keys slow it down and fill its disk catches up while an initial member is down',
  async () => {
    const { violation, exempted } = await simulateStore(17_100_064);
    assert.equal(violation, null);
    assert.ok(exempted.has('longKeys'));
  },
);

test('a flood leaves a voter its space for deletions while the voter with more space lags on a slow link', async () => {
  const slow = { roundTripMs: 0, bitsPerSecond: 1.5e6, loss: 0 };
  const overrides: PlanOverrides = {
    ...fullDiskPlan,
    capacities: [2_050_000, 2_100_000, 2_400_000],
    flags: [...(fullDiskPlan.flags ?? []), '--snapshot-count=10', '--preferred-leader=n3'],
    network: { links: new Map(['n1-n2', 'n2-n3'].map((name) => [name, slow])), electionMs: 0 },
    steps: ['put', 'flood'],
    gapMs: 2000,
  };
  assert.equal(await firstViolation(overrides, 2), 'nothing');
});

test('the store simulator detects puts that wait for one full member although the others have caught up', async (t) => {
  const { ask } = SpaceReports.prototype;
  const waitForAll: typeof ask = function (this: SpaceReports, ...args) {
    const isAnyFull = this.known.values().some(({ putBytes }) => putBytes <= 0);
    return isAnyFull ? verdicts.wait : ask.apply(this, args);
  };
  t.mock.method(SpaceReports.prototype, 'ask', waitForAll);
  const overrides: PlanOverrides = {
    ...fullDiskPlan,
    capacities: [2_050_000, 8_000_000, 8_000_000],
    flags: [...(fullDiskPlan.flags ?? []), '--preferred-leader=n3'],
    steps: ['put', 'flood'],
    gapMs: 6000,
  };
  assert.match(
    await firstViolation(overrides, 1),
    /^a write waits for space only when space is short/,
  );
});

deepTest(
  'a follower that a flood of writes has taken out of service catches up before the audit',
  async () => {
    const { violation, trace } = await simulateStore(19_100_088);
    assert.equal(violation, null);
    assert.ok(trace.some((line) => line.includes('the member is not keeping up with the log')));
  },
);
