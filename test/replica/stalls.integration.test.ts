/**
 * A leader stays leader on a machine that delays its processes, and is replaced quickly on an
 * idle one.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createRandom, nextFraction, type RoleChange } from '../../src/raft/index.ts';
import { deepUnless } from '../support/tiers.ts';
import { add, followersOf, isolate, leaderOf, start, type World, watch } from './world.ts';

interface Trial {
  readonly world: World;
  /** The role changes of all nodes, in chronological order. */
  readonly changes: RoleChange[];
}

async function startTrial(): Promise<Trial> {
  const changes: RoleChange[] = [];
  const observer = { onRoleChange: (change: RoleChange) => void changes.push(change) };
  const world = await start(5, { observer: () => observer });
  return { world, changes };
}

/** Stalls each process repeatedly, for at most `maxStallMs` at a time. */
async function holdUp({ clock, members }: World, seconds: number, mostMs: number): Promise<void> {
  const random = createRandom(mostMs);
  const endMs = clock.now() + 1000 * seconds;
  for (const { clock: own } of members) {
    const stall = (): void => {
      if (clock.now() >= endMs) return;
      own.pause();
      clock.after(mostMs * nextFraction(random), () => {
        own.resume();
        clock.after(2000 * nextFraction(random), stall);
      });
    };
    stall();
  }
  await clock.advance(1000 * seconds + mostMs);
}

/** The time from isolating the leader until another node completes a command. */
async function failoverMs(world: World): Promise<number> {
  const leader = leaderOf(world);
  assert.ok(leader !== undefined);
  const [follower] = followersOf(world);
  isolate(world, leader);
  const startMs = world.clock.now();
  const outcome = watch(follower?.replica.submit(add(1), 5000));
  while (outcome() === undefined) await world.clock.advance(1);
  assert.equal(outcome()?.kind, 'done');
  return world.clock.now() - startMs;
}

for (const mostMs of [100, 300]) {
  const name = `process stalls of up to ${mostMs} ms cause no election in ten minutes`;
  deepUnless(mostMs === 300)(name, async () => {
    const { world, changes } = await startTrial();
    await holdUp(world, 20, mostMs);
    changes.length = 0;
    await holdUp(world, 600, mostMs);
    assert.deepEqual(changes, []);
  });
}

test('a minute after process stalls end, failover takes less than 300 ms again', async () => {
  const { world } = await startTrial();
  await holdUp(world, 20, 300);
  await world.clock.advance(60_000);
  const tookMs = await failoverMs(world);
  assert.ok(tookMs < 300, `${tookMs} ms`);
});
