/** Transient faults. The store must recover from each, and each check must detect an injected bug. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { codes } from '../../../src/store/rpc/grpc/status.ts';
import { userAgent } from '../../../src/store/rpc/grpc/user-agent.ts';
import { WriteBatches } from '../../../src/store/server/batching/write-batches.ts';
import { Health } from '../../../src/store/server/health/health.ts';
import { LogDiskMonitor } from '../../../src/store/server/health/log-disk-monitor.ts';
import { StallDetector } from '../../../src/store/server/health/stall-detector.ts';
import { Problems } from '../../../src/store/server/log/problems.ts';
import { deepTest, isDeep } from '../../support/tiers.ts';
import { ActiveFaults } from './active-faults.ts';
import { Connection } from './connection.ts';
import {
  directedPlan,
  firstViolation,
  identicalLinks,
  type PlanOverrides,
  repeat,
} from './directed-plans.ts';
import { Machine } from './machine.ts';
import { RejectionRules } from './rejections.ts';
import { simulatePlan, simulateStore } from './run.ts';
import { type FaultKind, faults, type TransientFault } from './transient-faults.ts';
import { Volume } from './volume.ts';

/** Injects the fault into a three-member cluster, with several timings, and returns the first violation. */
function firstViolationWith(fault: TransientFault, timings = isDeep ? 10 : 1): Promise<string> {
  const overrides: PlanOverrides = {
    thresholds: { memtableBytes: 4000, cacheBytes: 0 },
    flags: ['--rejoin', '--snapshot-count=30'],
    steps: repeat(5, 'fill'),
    transientFaults: [fault],
  };
  return firstViolation(overrides, timings);
}

for (const kind of Object.keys(faults) as FaultKind[])
  for (const target of ['leader', 'follower', 'learner', 'all'] as const)
    test(`the store recovers from ${kind}, with and without restarts (target: ${target})`, async () => {
      for (const restarts of [false, true])
        assert.equal(await firstViolationWith({ kind, target, restarts }), 'nothing');
    });

for (const target of ['leader', 'follower', 'all'] as const)
  test(`the store recovers from two partitions in a row (target: ${target})`, async () => {
    const fault = { kind: 'a partition', target, restarts: false, repeats: true } as const;
    assert.equal(await firstViolationWith(fault), 'nothing');
  });

test("the store simulator detects members that use up a client's retries in a total partition", async (t) => {
  const { call } = Connection.prototype;
  // Members reject this package's client at once, but the simulated client gives up like etcd's Go client.
  const callAsOwnClient: typeof call = function (this: Connection, ...args) {
    this.metadata = { 'user-agent': userAgent };
    return call.apply(this, args);
  };
  t.mock.method(Connection.prototype, 'call', callAsOwnClient);
  assert.match(
    await firstViolationWith({ kind: 'a partition', target: 'all', restarts: false }, 30),
    /^a call whose deadline outlasts the fault does not fail: a read fails after 100 attempts/,
  );
});

test('a member whose disk freezes twice serves again at once', async () => {
  const fault = {
    kind: 'a frozen disk',
    target: 'follower',
    restarts: false,
    repeats: true,
  } as const;
  assert.equal(await firstViolationWith(fault), 'nothing');
});

test('members that restart twice on full disks serve soon after space is free', async () => {
  const fault = { kind: 'a full disk', target: 'all', restarts: true, repeats: true } as const;
  assert.equal(await firstViolationWith(fault), 'nothing');
});

deepTest(
  'a put may time out waiting for space while the second of two voters has a full disk',
  async () => {
    const plan: PlanOverrides = {
      initialMembers: 2,
      flags: ['--snapshot-count=30', '--auto-compaction-mode=space'],
      thresholds: { memtableBytes: 12_000, reserveBytes: 44_000 },
      transientFaults: [{ kind: 'a full disk', target: 'follower', restarts: true }],
    };
    for (let variant = 1; variant <= 200; variant++) {
      const { violation, trace } = await simulatePlan(directedPlan(plan, variant));
      assert.equal(violation, null);
      if (trace.some((line) => /a retrying client .* too many requests/.test(line))) return;
    }
    assert.fail('no variant made a put wait for space');
  },
);

const burstsOnSlowDisks: PlanOverrides = {
  thresholds: { batchBytes: 1000 },
  transientFaults: [{ kind: 'a slow disk', target: 'all', restarts: false, burst: 60 }],
};

test('members that have shed bursts of puts on slow disks stop shedding when the disks recover', async () => {
  assert.equal(await firstViolation(burstsOnSlowDisks, 1), 'nothing');
});

test('the store simulator detects load shedding that outlasts its cause', async (t) => {
  const { add } = WriteBatches.prototype;
  let hasShed = false;
  const addOrShed: typeof add = function (this: WriteBatches, command, timeouts, call, done) {
    if (hasShed && timeouts.timeoutMs < 2000)
      return done({ kind: 'refused', reason: 'overloaded' });
    add.call(this, command, timeouts, call, (outcome) => {
      hasShed ||= outcome.kind === 'refused';
      done(outcome);
    });
  };
  t.mock.method(WriteBatches.prototype, 'add', addOrShed);
  // The check of each single rejection would find the bug before the steady load does.
  t.mock.method(RejectionRules.prototype, 'checkOverloaded', () => {});
  assert.match(
    await firstViolation(burstsOnSlowDisks, 30),
    /^soon after a fault, .* too many requests/,
  );
});

for (const kind of ['a full disk', 'a frozen disk', 'a partition'] as const)
  test(`the store simulator detects a follower that leaves its clients hanging during ${kind}`, async (t) => {
    t.mock.method(StallDetector.prototype, 'poll', () => {});
    const fault = { kind, target: 'follower', restarts: false } as const;
    assert.match(
      await firstViolationWith(fault, 30),
      /^a member that cannot serve returns an error/,
    );
  });

test('the store simulator detects members that all stop serving when every disk is slow', async (t) => {
  t.mock.method(StallDetector.prototype, 'receive', () => {});
  const fault = { kind: 'a slow disk', target: 'all', restarts: true } as const;
  assert.match(
    await firstViolationWith(fault, 30),
    /^a widespread fault never takes all members out of service/,
  );
});

/** Returns the first violation that a fault causes in a three-member cluster whose round trips all take 600 ms. */
function firstViolationOnSlowLinks(fault: TransientFault, electionMs: number): Promise<string> {
  const links = identicalLinks({ roundTripMs: 600 });
  const overrides = { network: { links, electionMs }, transientFaults: [fault] };
  return firstViolation(overrides, isDeep ? 3 : 1);
}

for (const electionMs of [0, 1000]) {
  const network = `a 600 ms round trip and ${electionMs === 0 ? 'an adaptive' : 'a fixed'} election timeout`;

  test(`a member with a frozen disk goes out of service, with ${network}`, async () => {
    const fault = { kind: 'a frozen disk', target: 'follower', restarts: false } as const;
    assert.equal(await firstViolationOnSlowLinks(fault, electionMs), 'nothing');
  });

  test(`the members stay in service if all their disks are slow, with ${network}`, async () => {
    const fault = { kind: 'a slow disk', target: 'all', restarts: false } as const;
    assert.equal(await firstViolationOnSlowLinks(fault, electionMs), 'nothing');
  });
}

const kind = 'a rolling replacement';

for (const keepsDisks of [true, false])
  for (const keepsAddresses of [true, false])
    test(`the store survives a rolling replacement of all members, with ${keepsDisks ? 'their' : 'empty'} disks and ${keepsAddresses ? 'their' : 'new'} addresses`, async () => {
      for (const isGraceful of [true, false])
        assert.equal(
          await firstViolationWith({ kind, isGraceful, keepsDisks, keepsAddresses }),
          'nothing',
        );
    });

test('the store simulator detects a rejoining member that reports ready before it is a voter', async (t) => {
  t.mock.method(Health.prototype, 'whenReady', async () => {});
  const fault = { kind, isGraceful: true, keepsDisks: false, keepsAddresses: true } as const;
  assert.match(await firstViolationWith(fault, 30), /^a rolling replacement keeps the majority/);
});

test('the store simulator detects a health problem that is still reported after its cause has ended', async (t) => {
  const { set } = Problems.prototype;
  const setWithoutClearing: typeof set = function (this: Problems, key, problem) {
    if (problem !== null) set.call(this, key, problem);
  };
  t.mock.method(Problems.prototype, 'set', setWithoutClearing);
  const fault = { kind: 'a frozen disk', target: 'follower', restarts: false } as const;
  assert.match(
    await firstViolationWith(fault, 30),
    /^the cluster recovers fully from a transient fault: .* slow/,
  );
});

test('the store simulator detects a disk of a supported size that stays nearly full after a fault', async (t) => {
  const plan: PlanOverrides = {
    capacities: [1e8, 1e8, 1e8],
    transientFaults: [{ kind: 'a full disk', target: 'follower', restarts: false }],
  };
  const { release } = Volume.prototype;
  t.mock.method(Volume.prototype, 'release', function (this: Volume) {
    // The fault leaks most of the disk.
    if (this.filledUntilMs === Number.POSITIVE_INFINITY)
      t.mock.getter(this, 'usedBytes', () => 95e6);
    release.call(this);
  });
  assert.match(await firstViolation(plan, 1), /^the cluster recovers fully .* nearly full/);
});

deepTest('the writes during a fault may nearly fill a disk below the supported size', async () => {
  const { violation, exempted } = await simulateStore(22_100_664);
  assert.equal(violation, null);
  assert.ok(exempted.has('tinyDiskGrows'));
});

test('the store simulator detects leadership transfers between equally slow members', async (t) => {
  t.mock.method(ActiveFaults.prototype, 'has', () => true);
  t.mock.method(LogDiskMonitor.prototype, 'poll', function (this: LogDiskMonitor) {
    this.isBehindMajority = this.slownessCause !== null;
  });
  const fault = { kind: 'a slow disk', target: 'all', restarts: false } as const;
  assert.match(
    await firstViolationWith(fault, 30),
    /^a fault on all members causes no election storm/,
  );
});

test("the store simulator detects a learner's fault that blocks the voters", async (t) => {
  const start = t.mock.method(Machine.prototype, 'start');
  t.mock.method(faults, 'a frozen disk', () => {
    for (const call of start.mock.calls) (call.this as Machine).volume.freeze();
    return () => {};
  });
  const fault = { kind: 'a frozen disk', target: 'learner', restarts: false } as const;
  assert.match(await firstViolationWith(fault, 30), /^a faulty minority never blocks the majority/);
});

test("the store simulator excuses read errors that use up a client's retries only while all disks fail", async (t) => {
  const planWith = (kind: FaultKind): PlanOverrides => ({
    initialMembers: 1,
    thresholds: { memtableBytes: 4000, cacheBytes: 0 },
    steps: repeat(5, 'fill'),
    transientFaults: [{ kind, target: 'all', restarts: false, repeats: true }],
  });
  assert.equal(await firstViolation(planWith('failing reads'), 3), 'nothing');
  const { call } = Connection.prototype;
  const failRetriedReads: typeof call = function (this: Connection, path, options) {
    if (!path.endsWith('/Range') || !('client-api-version' in this.metadata))
      return call.call(this, path, options);
    const error = { code: codes.unavailable, message: 'a table cannot be read: EIO' };
    return call.call(this, path, { ...options, onEnd: () => options.onEnd(error) });
  };
  t.mock.method(Connection.prototype, 'call', failRetriedReads);
  t.mock.method(RejectionRules.prototype, 'checkUnavailable', () => {});
  assert.match(await firstViolation(planWith('a slow disk'), 3), /a read fails after 100 attempts/);
});
