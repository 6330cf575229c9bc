/** Tests when the tick timer fires, and which missed ticks are replayed after a process pause. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  asLogIndex,
  asNodeId,
  asTerm,
  membershipOf,
  Raft,
  type RaftView,
} from '../../src/raft/index.ts';
import { Ticks } from '../../src/replica/ticks.ts';

function view(role: 'leader' | 'follower', leaseReads: boolean): RaftView {
  const settings = { leaseReads, electionTimeoutTicks: { min: 30, max: 400 } };
  return { role: { kind: role }, settings } as RaftView;
}

const follower = view('follower', false);
const leader = view('leader', false);
const leaseholder = view('leader', true);

/** Creates `Ticks` with 10 ms ticks on a manual clock. `timers` records the due time of each timer that it sets. */
function ticksAt(time: { nowMs: number }): { readonly ticks: Ticks; readonly timers: number[] } {
  const timers: number[] = [];
  const unused = (): never => assert.fail('Ticks must use only clock.now and clock.after');
  const after = (ms: number): (() => void) => {
    timers.push(time.nowMs + ms);
    return () => {};
  };
  const clock = { now: () => time.nowMs, after, every: unused, defer: unused };
  return { ticks: new Ticks(clock, 10, () => {}), timers };
}

const never = Number.POSITIVE_INFINITY;

test('the tick timer sleeps until the next tick that may have an effect, or until a request deadline', () => {
  const time = { nowMs: 0 };
  const { ticks, timers } = ticksAt(time);
  ticks.wakeAfter(14, never);
  ticks.wakeAfter(20, never);
  assert.deepEqual(timers, [140], 'no timer is set while an earlier one is pending');
  ticks.wakeAfter(20, 95);
  assert.deepEqual(timers, [140, 100]);
  assert.equal(ticks.isNextDue, false);
  ticks.wakeAfter(20, -5);
  assert.deepEqual(timers, [140, 100, 10]);
  assert.equal(ticks.isNextDue, true);
});

test('a follower receives each elapsed tick once, before any other input', () => {
  const time = { nowMs: 0 };
  const { ticks } = ticksAt(time);
  ticks.wakeAfter(14, never);
  time.nowMs = 59;
  assert.equal(ticks.beforeInput(follower).length, 5);
  assert.equal(ticks.beforeInput(follower).length, 0);
  time.nowMs = 140;
  assert.equal(ticks.atTimer(follower).length, 9);
  ticks.wakeAfter(1, never);
  time.nowMs = 149.2;
  assert.equal(ticks.atTimer(follower).length, 1, 'a slightly early timer still ticks');
  ticks.wakeAfter(1, never);
  time.nowMs = 160;
  assert.equal(ticks.atTimer(follower).length, 1);
});

test('a leader with a lease replays missed ticks before a read', () => {
  const time = { nowMs: 0 };
  const { ticks } = ticksAt(time);
  ticks.wakeAfter(1, never);
  time.nowMs = 10;
  assert.equal(ticks.atTimer(leaseholder).length, 1);
  ticks.wakeAfter(1, never);
  assert.equal(ticks.beforeInput(leaseholder).length, 0);
  time.nowMs = 625;
  assert.equal(ticks.beforeInput(leaseholder).length, 61);
  assert.equal(ticks.atTimer(leaseholder).length, 0, 'missed ticks are replayed only once');
  ticks.wakeAfter(1, never);
  time.nowMs = 3_600_000;
  assert.equal(
    ticks.atTimer(leaseholder).length,
    400,
    'replay is capped at the maximum election timeout',
  );
  assert.equal(ticks.beforeInput(leaseholder).length, 0);
});

test('a node without a leader lease skips the ticks that it missed during a process stall', () => {
  for (const other of [follower, leader]) {
    const time = { nowMs: 0 };
    const { ticks } = ticksAt(time);
    ticks.wakeAfter(1, never);
    time.nowMs = 5000;
    assert.equal(ticks.beforeInput(other).length, 0);
    assert.equal(ticks.atTimer(other).length, 1);
    ticks.wakeAfter(1, never);
    // The skipped ticks are not replayed when the node later becomes leader.
    assert.equal(ticks.beforeInput(leaseholder).length, 0);
  }
});

test('after a process stall, a follower handles queued inputs before the tick for which its timer was set', () => {
  const time = { nowMs: 0 };
  const { ticks } = ticksAt(time);
  ticks.wakeAfter(14, never);
  time.nowMs = 5000;
  assert.equal(ticks.beforeInput(follower).length, 13);
  assert.equal(ticks.atTimer(follower).length, 1);
});

test('the first tick after a late timer reports the delay in lateTicks', () => {
  const time = { nowMs: 0 };
  const { ticks } = ticksAt(time);
  ticks.wakeAfter(1, never);
  time.nowMs = 19;
  assert.equal(ticks.lateMs, 9);
  assert.deepEqual(ticks.atTimer(follower), [{ kind: 'tick' }]);
  ticks.wakeAfter(2, never);
  time.nowMs = 69;
  assert.deepEqual(ticks.atTimer(follower), [{ kind: 'tick', lateTicks: 3 }, { kind: 'tick' }]);
});

test('a follower with a known leader is idle until its election timeout', () => {
  const [id, other] = [asNodeId('a'), asNodeId('b')];
  const core = Raft.create<string>({ id, membership: membershipOf([id, other]), seed: 1 });
  assert.equal(core.idleTicks, 1);
  const heartbeat = { term: asTerm(1), commitIndex: asLogIndex(0), round: 1, electionTicks: 14 };
  const message = { kind: 'heartbeatRequest', from: other, to: id, ...heartbeat } as const;
  core.step({ kind: 'receive', message });
  core.drain();
  const { idleTicks } = core;
  assert(idleTicks >= 14, `${idleTicks} ticks`);
  for (let tick = 1; tick < idleTicks; tick++) core.step({ kind: 'tick' });
  assert.deepEqual([core.drain(), core.idleTicks], [[], 1]);
  core.step({ kind: 'tick' });
  assert.equal(core.status().role, 'preCandidate');
});

test('a leader without peers does not wake for each tick, because no tick has an effect', () => {
  const id = asNodeId('a');
  const core = Raft.create<string>({ id, membership: membershipOf([id]), seed: 1 });
  const tick = () => {
    core.step({ kind: 'tick' });
    return core.drain();
  };
  for (let round = 0; round < 100; round++) {
    for (const effect of tick())
      if (effect.kind === 'persist') core.step({ kind: 'persisted', token: effect.token });
  }
  assert.equal(core.status().role, 'leader');
  assert.ok(core.idleTicks > 1);
  assert.deepEqual(Array.from({ length: 1000 }, tick).flat(), []);
});
