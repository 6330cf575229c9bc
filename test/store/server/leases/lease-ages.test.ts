/** Long leases in a cluster with frequent elections and restarts, on virtual time. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { VirtualClock } from '../../../../src/lab/model/time/virtual-clock.ts';
import { asNodeId, createRandom, membershipOf, nextInteger } from '../../../../src/raft/index.ts';
import { TimerScope } from '../../../../src/replica/timer-scope.ts';
import type { Keyspace } from '../../../../src/store/mvcc/keyspace.ts';
import { runSync } from '../../../../src/store/mvcc/steps.ts';
import { LeaseClock } from '../../../../src/store/server/leases/lease-clock.ts';
import { type LeaseTime, LeaseTimes } from '../../../../src/store/server/leases/lease-times.ts';
import type { LeaseExpiry } from '../../../../src/store/server/machine/lease-expiry.ts';
import { StoreMachine } from '../../../../src/store/server/machine/store-machine.ts';
import type { Member } from '../../../../src/store/server/member/member.ts';
import { defaultThresholds } from '../../../../src/store/tuning/thresholds.ts';
import { integrationTest } from '../../../support/tiers.ts';
import { keyspaceInMemory } from '../../mvcc/in-memory.ts';

interface RunningMember {
  readonly keyspace: Keyspace;
  readonly timers: TimerScope;
  readonly leaseClock: LeaseClock;
  readonly times: LeaseTimes;
}

const names = ['a', 'b', 'c'];

/** Three members that apply each command at once. */
class Cluster {
  readonly #clock = new VirtualClock();
  readonly #members = new Map<string, RunningMember>();
  #term = 0;
  #leader: string | null = null;
  commandCount = 0;

  constructor() {
    for (const name of names) this.restart(name);
  }

  get nowMs(): number {
    return this.#clock.now();
  }

  /** Restarts a member. It keeps its leases, but forgets when they were last renewed. */
  restart(node: string, keyspace = this.#members.get(node)?.keyspace ?? keyspaceInMemory()): void {
    this.#members.get(node)?.timers.end();
    if (this.#leader === node) this.#leader = null;
    const clock = new TimerScope(this.#clock);
    const leaseClock = new LeaseClock({
      thresholds: defaultThresholds,
      clock,
      leases: () => keyspace.leases,
      hasLeader: () => this.#leader !== null,
      allowanceMs: () => 1000,
      roundTripMs: () => 0,
      submit: async (expiry) => this.#apply(expiry),
    });
    const membership = membershipOf(names.map(asNodeId));
    const parts = {
      status: () => ({ leader: this.#leader, currentTerm: this.#term, membership }),
      measures: () => null,
      responseTimeoutMs: () => 140,
    };
    const replica = Object.defineProperty(parts, 'leader', { get: () => this.#leader });
    const query = (read: () => void): void => read();
    const member = {
      node,
      replica,
      machine: new StoreMachine(() => keyspace),
      thresholds: defaultThresholds,
      hasCaughtUp: true,
      timeoutMs: 7000,
      query,
    } as unknown as Member;
    const sendToPeer = (to: string, bytes: Uint8Array): void => {
      this.#members.get(to)?.times.receive(node, bytes);
    };
    const times = new LeaseTimes({ member, leaseClock, clock, sendToPeer, firstNumber: 1 });
    this.#members.set(node, { keyspace, timers: clock, leaseClock, times });
  }

  #apply(expiry: LeaseExpiry): boolean {
    this.commandCount++;
    for (const { keyspace, leaseClock } of this.#members.values()) {
      leaseClock.ages.observeExpiry(expiry);
      const ending = expiry.ids.flatMap((id) => keyspace.leases.get(id) ?? []);
      runSync(keyspace.expire(expiry.term, expiry.ids));
      for (const lease of ending) leaseClock.ended(lease);
    }
    return true;
  }

  async elect(leader: string | null): Promise<void> {
    this.#leader = leader;
    this.#term++;
    for (const [name, { leaseClock }] of this.#members)
      leaseClock.lead(name === leader ? this.#term : null);
    await setImmediate();
  }

  grant(id: bigint, ttl: number): void {
    for (const { keyspace, leaseClock } of this.#members.values())
      leaseClock.granted(keyspace.leases.grant(id, ttl));
  }

  /** Renews a lease, and resolves to the TTL in the response, in seconds. */
  async renew(id: bigint): Promise<number> {
    let promised = 0;
    const onResponse = ({ seconds }: LeaseTime): void => {
      promised = seconds;
    };
    this.#members.get('a')?.times.ask(true, id, onResponse, () => {});
    await this.advanceSeconds(0);
    await setImmediate();
    return promised;
  }

  has(id: bigint): boolean {
    return this.#members.get('a')?.keyspace.leases.get(id) !== undefined;
  }

  async advanceSeconds(seconds: number): Promise<void> {
    await this.#clock.advance(1000 * seconds);
  }
}

test('a long lease expires even if leaders change more often than its TTL', async () => {
  const cluster = new Cluster();
  await cluster.elect('a');
  cluster.grant(1n, 600);
  for (let round = 1; cluster.has(1n) && round < 20; round++) {
    await cluster.elect(names[round % 3] ?? null);
    await cluster.advanceSeconds(70);
  }
  assert.equal(cluster.nowMs, 700_000);
});

test('a long lease expires despite rolling restarts', async () => {
  const cluster = new Cluster();
  await cluster.elect('a');
  cluster.grant(1n, 600);
  for (let round = 1; cluster.has(1n) && round < 30; round++) {
    const name = names[round % 3] ?? '';
    cluster.restart(name);
    await cluster.advanceSeconds(1);
    await cluster.elect(name);
    await cluster.advanceSeconds(199);
  }
  assert.equal(cluster.nowMs, 800_000);
});

test("time without a leader does not count towards a lease's TTL", async () => {
  const cluster = new Cluster();
  await cluster.elect('a');
  cluster.grant(1n, 200);
  await cluster.elect(null);
  await cluster.advanceSeconds(300);
  await cluster.elect('b');
  await cluster.advanceSeconds(200);
  assert.ok(cluster.has(1n));
});

test('renewals of short leases are not written to the log, and those of long ones rarely', async () => {
  const cluster = new Cluster();
  await cluster.elect('b');
  cluster.grant(1n, 60);
  cluster.grant(2n, 61);
  cluster.commandCount = 0;
  for (let second = 0; second < 60; second++) {
    assert.deepEqual([await cluster.renew(1n), await cluster.renew(2n)], [60, 61]);
    await cluster.advanceSeconds(1);
  }
  assert.equal(cluster.commandCount, 2);
});

integrationTest('no lease expires early, despite elections and restarts', async () => {
  for (let seed = 1; seed <= 5; seed++) {
    const random = createRandom(seed);
    const randomBelow = (below: number): number => nextInteger(random, 0, below);
    const cluster = new Cluster();
    await cluster.elect('a');
    const promised = new Map<bigint, number>();
    for (let step = 1; step < 150; step++) {
      const [kind, name = ''] = [randomBelow(30), names[randomBelow(3)]];
      if (kind === 0) cluster.restart(name);
      if (kind < 3) await cluster.elect(names[randomBelow(3)] ?? null);
      const ttl = 50 + randomBelow(200);
      cluster.grant(BigInt(step), ttl);
      promised.set(BigInt(step), cluster.nowMs + 1000 * ttl);
      for (const id of promised.keys()) {
        const renewed = randomBelow(15) === 0 ? await cluster.renew(id) : 0;
        if (renewed > 0) promised.set(id, cluster.nowMs + 1000 * renewed);
      }
      await cluster.advanceSeconds(randomBelow(20));
      for (const [id, untilMs] of promised) {
        if (cluster.has(id)) continue;
        assert.ok(cluster.nowMs >= untilMs, `seed ${seed}: lease ${id} expired early`);
        promised.delete(id);
      }
    }
    assert.ok(promised.size < 120, `seed ${seed}: too few leases expired`);
  }
});
