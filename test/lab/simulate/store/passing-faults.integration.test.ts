/** Transient faults. The store must recover from each, and each rule must notice a defect that breaks it. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Machine } from '../../../../src/lab/simulate/store/machine.ts';
import {
  type FaultKind,
  faults,
  type PassingFault,
} from '../../../../src/lab/simulate/store/passing-faults.ts';
import { Troubles } from '../../../../src/lab/simulate/store/troubles.ts';
import { Health } from '../../../../src/store/server/health/health.ts';
import { LogDisk } from '../../../../src/store/server/health/log-disk.ts';
import { StallDetector } from '../../../../src/store/server/health/stall-detector.ts';
import { Problems } from '../../../../src/store/server/log/problems.ts';
import { isDeep } from '../../../support/tiers.ts';
import { brokenBy, repeat } from './directed.ts';

/** The first rule that three members with some keys break, in several timings. */
function brokenWith(fault: PassingFault, timings = isDeep ? 10 : 1): Promise<string> {
  const direction = {
    thresholds: { memtableBytes: 4000, cacheBytes: 0 },
    flags: ['--rejoin', '--snapshot-count=30'],
    steps: repeat(5, 'fill'),
    passingFaults: [fault],
  };
  return brokenBy(direction, timings);
}

for (const kind of Object.keys(faults) as FaultKind[])
  for (const target of ['leader', 'follower', 'learner', 'all'] as const)
    test(`the cluster recovers from ${kind}, also at a start: ${target}`, async () => {
      for (const restarts of [false, true])
        assert.equal(await brokenWith({ kind, target, restarts }), 'nothing');
    });

for (const target of ['leader', 'follower'] as const)
  test(`the cluster recovers from a partition: ${target}`, async () => {
    assert.equal(await brokenWith({ kind: 'a partition', target, restarts: false }), 'nothing');
  });

for (const kind of ['a full disk', 'a frozen disk', 'a partition'] as const)
  test(`a follower that keeps its clients despite ${kind} is found`, async (t) => {
    t.mock.method(StallDetector.prototype, 'poll', () => {});
    const fault = { kind, target: 'follower', restarts: false } as const;
    assert.match(await brokenWith(fault, 30), /^a member serves, or sends its clients away/);
  });

test('members that all leave service for a shared fault are found', async (t) => {
  t.mock.method(StallDetector.prototype, 'receive', () => {});
  const fault = { kind: 'a slow disk', target: 'all', restarts: true } as const;
  assert.match(await brokenWith(fault, 30), /^a shared fault leaves members in service/);
});

const kind = 'a rolling replacement';

for (const keepsDisks of [true, false])
  for (const keepsAddresses of [true, false])
    test(`all members are replaced, with ${keepsDisks ? 'their' : 'empty'} disks and ${keepsAddresses ? 'their' : 'new'} addresses`, async () => {
      for (const isGraceful of [true, false])
        assert.equal(await brokenWith({ kind, isGraceful, keepsDisks, keepsAddresses }), 'nothing');
    });

test('a member that is ready before it votes is found', async (t) => {
  t.mock.method(Health.prototype, 'whenReady', async () => {});
  const fault = { kind, isGraceful: true, keepsDisks: false, keepsAddresses: true } as const;
  assert.match(await brokenWith(fault, 30), /^a rolling replacement keeps the majority/);
});

test('a condition that outlives its fault is found', async (t) => {
  const { set } = Problems.prototype;
  const neverEnding: typeof set = function (this: Problems, key, problem) {
    if (problem !== null) set.call(this, key, problem);
  };
  t.mock.method(Problems.prototype, 'set', neverEnding);
  const fault = { kind: 'a frozen disk', target: 'follower', restarts: false } as const;
  assert.match(await brokenWith(fault, 30), /^a fault that has passed leaves nothing: .* slow/);
});

test('a leader that hands over to an equally slow member is found', async (t) => {
  t.mock.method(Troubles.prototype, 'has', () => true);
  t.mock.method(LogDisk.prototype, 'look', function (this: LogDisk) {
    this.isBehindMajority = this.slowness !== null;
  });
  const fault = { kind: 'a slow disk', target: 'all', restarts: false } as const;
  assert.match(await brokenWith(fault, 30), /^a shared fault causes no series of elections/);
});

test('a fault of a learner that stops the voters is found', async (t) => {
  const start = t.mock.method(Machine.prototype, 'start');
  t.mock.method(faults, 'a frozen disk', () => {
    for (const call of start.mock.calls) (call.this as Machine).volume.freeze();
    return () => {};
  });
  const fault = { kind: 'a frozen disk', target: 'learner', restarts: false } as const;
  assert.match(await brokenWith(fault, 30), /^a minority never stops the others/);
});
