/** Leadership stays stable on a host that stalls its processes, while failover stays fast on an idle host. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createRandom, nextFraction, type RoleChange } from '../../src/raft/index.ts';
import { deepUnless } from '../support/tiers.ts';
import {
  add,
  followersOf,
  isolate,
  leaderOf,
  type ReplicaCluster,
  start,
  watch,
} from './replica-cluster.ts';

interface Fixture {
  readonly world: ReplicaCluster;
  /** The role changes of all nodes, in chronological order. */
  readonly changes: RoleChange[];
}

async function setUp(): Promise<Fixture> {
  const changes: RoleChange[] = [];
  const observer = { onRoleChange: (change: RoleChange) => void changes.push(change) };
  const world = await start(5, { observer: () => observer });
  return { world, changes };
}

/** Stalls each process repeatedly, for at most `maxStallMs` at a time. */
async function injectStalls(
  { clock, members }: ReplicaCluster,
  seconds: number,
  maxStallMs: number,
): Promise<void> {
  const random = createRandom(maxStallMs);
  const endMs = clock.now() + 1000 * seconds;
  for (const { clock: own } of members) {
    const stall = (): void => {
      if (clock.now() >= endMs) return;
      own.pause();
      clock.after(maxStallMs * nextFraction(random), () => {
        own.resume();
        clock.after(2000 * nextFraction(random), stall);
      });
    };
    stall();
  }
  await clock.advance(1000 * seconds + maxStallMs);
}

/** The time from isolating the leader until another node completes a command. */
async function failoverMs(world: ReplicaCluster): Promise<number> {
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

for (const maxStallMs of [100, 300]) {
  const name = `process stalls of up to ${maxStallMs} ms cause no election in ten minutes`;
  deepUnless(maxStallMs === 300)(name, async () => {
    const { world, changes } = await setUp();
    await injectStalls(world, 20, maxStallMs);
    changes.length = 0;
    await injectStalls(world, 600, maxStallMs);
    assert.deepEqual(changes, []);
  });
}

test('a minute after process stalls end, failover takes less than 300 ms again', async () => {
  const { world } = await setUp();
  await injectStalls(world, 20, 300);
  await world.clock.advance(60_000);
  const tookMs = await failoverMs(world);
  assert.ok(tookMs < 300, `${tookMs} ms`);
});
