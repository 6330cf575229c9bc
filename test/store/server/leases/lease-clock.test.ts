/** Leases in virtual time: none expires early, and all expire eventually. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../../src/lab/model/time/virtual-clock.ts';
import { createRandom, nextInteger } from '../../../../src/raft/index.ts';
import { TimerScope } from '../../../../src/replica/timer-scope.ts';
import { leaseRequest } from '../../../../src/store/api/lease.ts';
import { runSync } from '../../../../src/store/mvcc/steps.ts';
import { LeaseClock } from '../../../../src/store/server/leases/lease-clock.ts';
import { commandKinds, commandOf } from '../../../../src/store/server/machine/commands.ts';
import { leaseExpiry } from '../../../../src/store/server/machine/lease-expiry.ts';
import { StoreMachine } from '../../../../src/store/server/machine/store-machine.ts';
import { wait } from '../../../../src/store/server/pauses.ts';
import { defaultThresholds } from '../../../../src/store/tuning/thresholds.ts';
import { countRetained } from '../../../support/garbage-collection.ts';
import { keyspaceInMemory } from '../../mvcc/in-memory.ts';
import { countIn, putOf } from '../../mvcc/requests.ts';

function start(canCommit: () => boolean | Promise<boolean> = () => true, roundTripMs = 0) {
  const clock = new VirtualClock();
  const machine = new StoreMachine(keyspaceInMemory, null, (event) => {
    if (event.kind === 'leaseEnded') leaseClock.ended(event.lease);
  });
  const { keyspace } = machine;
  const expire = (term: number, ids: readonly bigint[]): void =>
    void machine.apply(commandOf(commandKinds.leaseExpire, leaseExpiry.encode({ term, ids })));
  const revoke = (ID: bigint): void =>
    void machine.apply(commandOf(commandKinds.leaseRevoke, leaseRequest.encode({ ID })));
  const commands: number[] = [];
  const leaseClock = new LeaseClock({
    thresholds: defaultThresholds,
    clock,
    leases: () => keyspace.leases,
    hasLeader: () => true,
    allowanceMs: () => 1000,
    roundTripMs: () => roundTripMs,
    async submit({ term, ids }) {
      if (!(await canCommit())) return false;
      expire(term, ids);
      commands.push(ids.length);
      return true;
    },
  });
  const grant = (id: bigint, ttl: number): void =>
    leaseClock.granted(keyspace.leases.grant(id, ttl));
  return { clock, keyspace, commands, leaseClock, grant, revoke };
}

test('a lease expires after its TTL, and a renewal extends it', async () => {
  const { clock, keyspace, leaseClock, grant } = start();
  leaseClock.lead(1);
  await clock.advance(10);
  grant(1n, 2);
  grant(2n, 2);
  await clock.advance(1500);
  assert.equal(leaseClock.renew(2n), 2);
  assert.equal(leaseClock.remaining(2n), 2);
  await clock.advance(490);
  assert.equal(keyspace.leases.size, 2);
  await clock.advance(510);
  assert.deepEqual(
    [...keyspace.leases.all()].map(({ id }) => id),
    [2n],
  );
  assert.deepEqual([leaseClock.renew(1n), leaseClock.remaining(1n)], [0, -1]);
  await clock.advance(990);
  assert.equal(keyspace.leases.size, 1);
  await clock.advance(510);
  assert.equal(keyspace.leases.size, 0);
});

test('a lease does not expire while a renewal is in progress', async () => {
  const { clock, keyspace, leaseClock, grant } = start();
  leaseClock.lead(1);
  await clock.advance(10);
  grant(1n, 2);
  const release = leaseClock.hold([1n]);
  await clock.advance(6000);
  release();
  await clock.advance(1990);
  assert.equal(keyspace.leases.size, 1);
  await clock.advance(510);
  assert.equal(keyspace.leases.size, 0);
});

test('a lease renewal that is late by less than a round trip still succeeds', async () => {
  const { clock, keyspace, leaseClock, grant } = start(() => true, 600);
  leaseClock.lead(1);
  await clock.advance(10);
  grant(1n, 2);
  await clock.advance(2590);
  assert.equal(leaseClock.renew(1n), 2);
  await clock.advance(3000);
  assert.equal(keyspace.leases.size, 0);
});

test('renewals of a long lease share one log entry, and grant only one minute until that entry commits', async () => {
  const { clock, commands, leaseClock, grant } = start(() => wait(clock, 10_000).then(() => true));
  leaseClock.lead(1);
  await clock.advance(10_010);
  grant(1n, 600);
  assert.notEqual(leaseClock.logRenewals([1n]), null);
  assert.equal(leaseClock.logRenewals([1n]), null);
  assert.equal(leaseClock.renew(1n), 60);
  await clock.advance(10_010);
  assert.deepEqual([leaseClock.renew(1n), commands.length], [600, 2]);
});

test('ten thousand leases expire within ten seconds, even if each command is slow', async () => {
  const { clock, keyspace, leaseClock, grant } = start(() => wait(clock, 600).then(() => true));
  leaseClock.lead(1);
  await clock.advance(1000);
  for (let id = 1n; id <= 10_000n; id++) grant(id, 2);
  await clock.advance(13_000);
  assert.equal(keyspace.leases.size, 0);
});

test('in random schedules, each lease lasts for its promised TTL and eventually expires', async () => {
  for (let seed = 1; seed <= 20; seed++) {
    const random = createRandom(seed);
    const randomBelow = (below: number): number => nextInteger(random, 0, below);
    let canCommit = true;
    const { clock, keyspace, leaseClock, grant } = start(async () => {
      await new Promise<void>((resolve) => void clock.after(randomBelow(200), resolve));
      return canCommit;
    });
    /** The earliest time at which each lease may expire. */
    const promised = new Map<bigint, number>();
    for (let step = 1; step < 300; step++) {
      const kind = randomBelow(10);
      if (kind === 0) canCommit = !canCommit;
      // Between two terms, another member may lead.
      if (kind === 1) leaseClock.lead(leaseClock.isCounting ? null : step);
      // Sometimes use more leases than one expiry command can hold.
      const ids = Array.from({ length: kind === 2 ? 150 : 1 }, (_, at) => BigInt(1000 * step + at));
      const ttl = 2 + randomBelow(8);
      for (const id of ids) {
        grant(id, ttl);
        promised.set(id, clock.now() + 1000 * ttl);
      }
      for (const id of promised.keys()) {
        const renewed = randomBelow(20) === 0 && leaseClock.isCounting ? leaseClock.renew(id) : 0;
        if (renewed > 0) promised.set(id, clock.now() + 1000 * renewed);
      }
      await clock.advance(randomBelow(500));
      for (const [id, untilMs] of promised) {
        if (keyspace.leases.get(id) !== undefined) continue;
        assert.ok(clock.now() >= untilMs, `seed ${seed}: lease ${id} expired early`);
        promised.delete(id);
      }
    }
    canCommit = true;
    if (!leaseClock.isCounting) leaseClock.lead(1000);
    await clock.advance(15_000);
    assert.equal(keyspace.leases.size, 0, `seed ${seed}`);
  }
});

test('a new leader resets each lease to its full TTL, and the old leader can no longer expire any', async () => {
  const { clock, keyspace, leaseClock, grant } = start();
  leaseClock.lead(1);
  await clock.advance(10);
  grant(1n, 5);
  await clock.advance(4900);
  leaseClock.lead(null);
  leaseClock.lead(3);
  await clock.advance(10);
  runSync(keyspace.expire(1, [1n]));
  await clock.advance(5000);
  assert.equal(keyspace.leases.size, 1);
  await clock.advance(1500);
  assert.equal(keyspace.leases.size, 0);
});

test("time during which the leader is stalled does not count towards a lease's TTL", async () => {
  const { clock, keyspace, leaseClock, grant } = start();
  let stalledMs = 0;
  const { now } = clock;
  clock.now = () => now.call(clock) + stalledMs;
  leaseClock.lead(1);
  await clock.advance(10);
  grant(1n, 10);
  await clock.advance(1000);
  stalledMs = 60_000;
  await clock.advance(5000);
  assert.equal(keyspace.leases.size, 1);
  await clock.advance(5000);
  assert.equal(keyspace.leases.size, 0);
});

test('lease expiries are postponed, but not lost, while commands fail', async () => {
  let canCommit = true;
  const { clock, keyspace, leaseClock, grant } = start(() => canCommit);
  leaseClock.lead(1);
  await clock.advance(10);
  grant(1n, 2);
  canCommit = false;
  await clock.advance(10_000);
  assert.equal(keyspace.leases.size, 1);
  canCommit = true;
  await clock.advance(500);
  assert.equal(keyspace.leases.size, 0);
});

test('a lease cannot be renewed once its expiry has been proposed', async () => {
  let canCommit = true;
  const { clock, keyspace, leaseClock, grant } = start(() => canCommit);
  leaseClock.lead(1);
  await clock.advance(10);
  grant(1n, 2);
  canCommit = false;
  await clock.advance(2500);
  // The failed expiry command may still be applied, so the lease exists but cannot be renewed.
  assert.deepEqual([keyspace.leases.size, leaseClock.renew(1n)], [1, 0]);
  canCommit = true;
  await clock.advance(500);
  assert.equal(keyspace.leases.size, 0);
});

test("a lease is not renewed while an earlier lease's expiry with the same ID may still be applied", async () => {
  let canCommit = true;
  const { clock, leaseClock, grant, revoke } = start(() => canCommit);
  leaseClock.lead(1);
  await clock.advance(10);
  grant(1n, 2);
  canCommit = false;
  await clock.advance(2500);
  revoke(1n);
  grant(1n, 10);
  assert.equal(leaseClock.renew(1n), 0);
  canCommit = true;
  await clock.advance(500);
  grant(1n, 10);
  assert.equal(leaseClock.renew(1n), 10);
});

test('ten thousand simultaneous lease expiries are proposed in small batches', async () => {
  const { clock, keyspace, commands, leaseClock, grant } = start();
  leaseClock.lead(1);
  await clock.advance(10);
  for (let id = 1n; id <= 10_000n; id++) {
    grant(id, 2);
    runSync(keyspace.put({ ...putOf(`${id}`), lease: id }));
  }
  await clock.advance(3000);
  assert.equal(keyspace.leases.size, 0);
  assert.equal(countIn(keyspace, 'live'), 0);
  assert.ok(Math.max(...commands) <= 100, `${Math.max(...commands)} leases expired in one command`);
});

test("a lease that reuses an earlier lease's ID gets its own deadline", async () => {
  const { clock, keyspace, leaseClock, grant, revoke } = start();
  leaseClock.lead(1);
  await clock.advance(10);
  grant(1n, 2);
  revoke(1n);
  grant(1n, 8);
  await clock.advance(7500);
  assert.equal(keyspace.leases.size, 1);
  await clock.advance(1500);
  assert.equal(keyspace.leases.size, 0);
});

test('a lease that is revoked and granted again during a mass expiry does not expire with the others', async () => {
  let submissions = 0;
  const { clock, keyspace, leaseClock, grant, revoke } = start(async () => {
    submissions++;
    await new Promise<void>((resolve) => void clock.after(100, resolve));
    return true;
  });
  leaseClock.lead(1);
  await clock.advance(500);
  for (let id = 1n; id <= 101n; id++) grant(id, 2);
  while (submissions === 1) await clock.advance(10);
  revoke(101n);
  grant(101n, 8);
  await clock.advance(5000);
  assert.equal(keyspace.leases.size, 1);
});

test('a new leader retries the command that takes over lease expiry, and gives up when the member stops', async () => {
  const virtual = new VirtualClock();
  let attempts = 0;
  const clock = new TimerScope(virtual);
  const leaseClock = new LeaseClock({
    thresholds: defaultThresholds,
    clock,
    leases: () => keyspaceInMemory().leases,
    hasLeader: () => true,
    allowanceMs: () => 1000,
    roundTripMs: () => 0,
    async submit() {
      attempts++;
      return false;
    },
  });
  leaseClock.lead(7);
  await virtual.advance(1000);
  assert.ok(attempts > 1);
  clock.end();
  attempts = 0;
  await virtual.advance(10_000);
  assert.equal(attempts, 0);
  assert.equal(virtual.runNext(Number.MAX_SAFE_INTEGER), false, 'no timer may remain pending');
});

test('the memory of a revoked lease is freed immediately, regardless of its TTL', async () => {
  const { clock, keyspace, leaseClock, grant, revoke } = start();
  leaseClock.lead(1);
  await clock.advance(10);
  const revoked = Array.from({ length: 100 }, (_, at) => {
    const id = BigInt(at + 1);
    grant(id, 1_000_000 + at);
    const lease = new WeakRef(keyspace.leases.get(id) ?? {});
    assert.equal(leaseClock.ages.unknownAges.size, at === 0 ? 1 : 0);
    revoke(id);
    return lease;
  });
  assert.equal(await countRetained(revoked), 0);
});
