/** Seeds one bug for each check that tolerates errors, to show that the check can fail. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { InFlightLimit } from '../../../src/cluster/replica/overload/in-flight-limit.ts';
import { apiError } from '../../../src/store/api/errors.ts';
import { MemoryShare } from '../../../src/store/rpc/memory-shares.ts';
import { conditions, type HealthInputs } from '../../../src/store/server/health/conditions.ts';
import { ReadSlots } from '../../../src/store/server/kv/read-slots.ts';
import { commandKinds } from '../../../src/store/server/machine/commands.ts';
import { Member } from '../../../src/store/server/member/member.ts';
import { SpaceReports, verdicts } from '../../../src/store/server/space/reports.ts';
import { RetainedHistory } from '../../../src/store/server/watches/retained-history.ts';
import { firstViolation, type PlanOverrides, repeat } from './directed-plans.ts';

const readsAndWrites: PlanOverrides = { steps: repeat(10, 'put', 'range') };

for (const [name, rule] of [
  ['noLeader', /^UNAVAILABLE is returned only for a cause: "etcdserver: no leader"/],
  ['tooManyRequests', /^a request is rejected only under overload: "etcdserver: too many/],
] as const) {
  test(`the store simulator detects a healthy member that rejects some writes with ${name}`, async (t) => {
    // Wait until the start of the members no longer counts as a fault.
    const plan = { ...readsAndWrites, gapMs: 500 };
    assert.equal(await firstViolation(plan, 1), 'nothing');
    const { proposeAndReply } = Member.prototype;
    let count = 0;
    t.mock.method(
      Member.prototype,
      'proposeAndReply',
      function (this: Member, ...[kind, request, call]: Parameters<typeof proposeAndReply>) {
        if (++count % 3 === 0) call.fail(apiError(name));
        else proposeAndReply.call(this, kind, request, call);
      },
    );
    assert.match(await firstViolation(plan, 1), rule);
  });
}

test('the store simulator detects a write that is shed although no member is behind its log', async (t) => {
  const { mock: writes } = t.mock.method(Member.prototype, 'proposeAndReply');
  t.mock.getter(InFlightLimit.prototype, 'hasCapacity', () => writes.callCount() < 5);
  assert.match(
    await firstViolation({ steps: repeat(5, 'put'), gapMs: 2000 }, 1),
    /^UNAVAILABLE is returned only for a cause: "etcdserver: request timed out" after 7000 ms/,
  );
});

test('the store simulator detects a follower that leaves service although it receives no snapshot', async (t) => {
  const { mock: writes } = t.mock.method(Member.prototype, 'proposeAndReply');
  t.mock.method(conditions, 'stalled', ({ status }: HealthInputs) =>
    status.role === 'follower' && writes.callCount() >= 5
      ? { text: 'stalled', outage: 'stalled' }
      : null,
  );
  assert.match(
    await firstViolation({ steps: repeat(10, 'put'), gapMs: 2000 }, 1),
    /^UNAVAILABLE is returned only for a cause/,
  );
});

test('the store simulator detects a leader that rejects writes after a pause although its log is durable', async (t) => {
  const plan: PlanOverrides = { initialMembers: 1, steps: ['pause', 'put'] };
  assert.equal(await firstViolation(plan, 1), 'nothing');
  const { mock } = t.mock.method(Member.prototype, 'proposeAndReply');
  mock.mockImplementationOnce((_kind, _request, call) => call.fail(apiError('tooManyRequests')));
  assert.match(await firstViolation(plan, 1), /^a request is rejected only under overload/);
});

test('the store simulator detects a read that waits for a slot although no read is ahead of it', async (t) => {
  const plan: PlanOverrides = {
    gapMs: 500,
    thresholds: { firstPairs: 1, stepPairs: 1, quickSteps: 0 },
    steps: [...repeat(3, 'fill'), ...repeat(20, 'range')],
  };
  assert.equal(await firstViolation(plan, 1), 'nothing');
  t.mock.method(ReadSlots.prototype, 'tryAcquire', () => null);
  assert.match(await firstViolation(plan, 1), /^a request is rejected only under overload/);
});

test('the store simulator detects a range deletion that waits for a slot although no other is ahead of it', async (t) => {
  const plan: PlanOverrides = {
    capacities: [4_000_000, 4_000_000, 4_000_000],
    gapMs: 500,
    thresholds: { stepKeys: 1, quickSteps: 0 },
    steps: ['fill', 'fill', 'clear'],
  };
  assert.equal(await firstViolation(plan, 1), 'nothing');
  // Only the move to a long slot fails, so the estimate reaches the mode that the exemption requires.
  const { tryAcquire } = ReadSlots.prototype;
  const hasSlot = new WeakSet<object>();
  t.mock.method(
    ReadSlots.prototype,
    'tryAcquire',
    function (this: ReadSlots, ...[call]: Parameters<typeof tryAcquire>) {
      if (hasSlot.has(call)) return null;
      hasSlot.add(call);
      return tryAcquire.call(this, call);
    },
  );
  assert.match(
    await firstViolation(plan, 1),
    /^a request is rejected only under overload.*DeleteRange/,
  );
});

test('the store simulator detects a write that is refused although the request pool has space', async (t) => {
  const { mock: writes } = t.mock.method(Member.prototype, 'proposeAndReply');
  const { take } = MemoryShare.prototype;
  t.mock.method(MemoryShare.prototype, 'take', function (this: MemoryShare, bytes: number) {
    if (writes.callCount() < 5) return take.call(this, bytes);
    this.pool.wasExhausted = true;
    return false;
  });
  assert.match(
    await firstViolation({ steps: repeat(10, 'put'), gapMs: 1000 }, 1),
    /^a request is rejected only under overload.*KV\/Put/,
  );
});

test('the store simulator detects a change of users that is refused although the leader has disk space', async (t) => {
  const plan: PlanOverrides = { hasUsers: true, steps: ['put', 'setUpUsers'], gapMs: 10_000 };
  const { command } = Member.prototype;
  t.mock.method(
    Member.prototype,
    'command',
    function (this: Member, ...[kind, request, call, done]: Parameters<typeof command>) {
      if (kind === commandKinds.access) call.fail(apiError('tooManyRequests'));
      else command.call(this, kind, request, call, done);
    },
  );
  assert.match(await firstViolation(plan, 1), /^a request is rejected only under overload.*Auth\//);
});

test('the store simulator detects a leak in a memory pool', async (t) => {
  t.mock.method(MemoryShare.prototype, 'release', () => {});
  assert.match(await firstViolation(readsAndWrites, 1), /holds [1-9]\d* bytes for requests/);
});

test('the store simulator detects a write that waits for ample disk space while a member has a fault', async (t) => {
  const plan: PlanOverrides = {
    capacities: [4_000_000, 4_000_000, 4_000_000],
    thresholds: { spaceWaitMs: 2000, sizeWaitMs: 1000 },
    steps: ['put', 'put', 'pause'],
  };
  assert.equal(await firstViolation(plan, 1), 'nothing');
  // Only the first write waits, and it times out while the pause still counts as a fault.
  const { ask } = SpaceReports.prototype;
  let first: unknown;
  t.mock.method(
    SpaceReports.prototype,
    'ask',
    function (this: SpaceReports, ...[estimate, hasPut, call]: Parameters<typeof ask>) {
      first ??= call;
      return call === first ? verdicts.wait : ask.call(this, estimate, hasPut, call);
    },
  );
  assert.match(await firstViolation(plan, 1), /^a write waits for space only when space is short/);
});

test('the store simulator detects a member that stops retaining history for watches after it has installed a snapshot', async (t) => {
  const plan: PlanOverrides = {
    flags: ['--snapshot-count=5'],
    gapMs: 30,
    thresholds: { liveBytes: 200, unreadBytes: 100 },
    steps: ['partition', ...repeat(40, 'fill'), ...repeat(30, 'watch', 'stall', 'fill', 'clear')],
  };
  assert.equal(await firstViolation(plan, 2), 'nothing');
  const { dropBefore, retain } = RetainedHistory.prototype;
  const replaced = new WeakSet<RetainedHistory>();
  t.mock.method(
    RetainedHistory.prototype,
    'dropBefore',
    function (this: RetainedHistory, first: number) {
      if (first === Number.POSITIVE_INFINITY && this.firstRevision === first) replaced.add(this);
      dropBefore.call(this, first);
    },
  );
  t.mock.method(
    RetainedHistory.prototype,
    'retain',
    function (this: RetainedHistory, ...[keyspace]: Parameters<typeof retain>) {
      if (!replaced.has(this)) retain.call(this, keyspace);
    },
  );
  assert.match(await firstViolation(plan, 20), /^a watch that keeps up is not cancelled/);
});
