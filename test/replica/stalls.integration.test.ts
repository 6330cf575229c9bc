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
  readonly cluster: ReplicaCluster;
  /** The role changes of all nodes, in chronological order. */
  readonly changes: RoleChange[];
}

async function setUp(): Promise<Fixture> {
  const changes: RoleChange[] = [];
  const observer = { onRoleChange: (change: RoleChange) => void changes.push(change) };
  const cluster = await start(5, { observer: () => observer });
  return { cluster, changes };
}

/** Stalls each process repeatedly, for at most `maxStallMs` at a time. */
async function injectStalls(
  { clock, members }: ReplicaCluster,
  seconds: number,
  maxStallMs: number,
): Promise<void> {
  const random = createRandom(maxStallMs);
  const endMs = clock.now() + 1000 * seconds;
  for (const { clock: nodeClock } of members) {
    const stall = (): void => {
      if (clock.now() >= endMs) return;
      nodeClock.pause();
      clock.after(maxStallMs * nextFraction(random), () => {
        nodeClock.resume();
        clock.after(2000 * nextFraction(random), stall);
      });
    };
    stall();
  }
  await clock.advance(1000 * seconds + maxStallMs);
}

/** The time from isolating the leader until another node completes a command. */
async function failoverMs(cluster: ReplicaCluster): Promise<number> {
  const leader = leaderOf(cluster);
  assert.ok(leader !== undefined);
  const [follower] = followersOf(cluster);
  isolate(cluster, leader);
  const startMs = cluster.clock.now();
  const outcome = watch(follower?.replica.submit(add(1), 5000));
  while (outcome() === undefined) await cluster.clock.advance(1);
  assert.equal(outcome()?.kind, 'done');
  return cluster.clock.now() - startMs;
}

for (const maxStallMs of [100, 300]) {
  const name = `process stalls of up to ${maxStallMs} ms cause no election in ten minutes`;
  deepUnless(maxStallMs === 300)(name, async () => {
    const { cluster, changes } = await setUp();
    await injectStalls(cluster, 20, maxStallMs);
    changes.length = 0;
    await injectStalls(cluster, 600, maxStallMs);
    assert.deepEqual(changes, []);
  });
}

test('a minute after process stalls end, failover takes less than 300 ms again', async () => {
  const { cluster } = await setUp();
  await injectStalls(cluster, 20, 300);
  await cluster.clock.advance(60_000);
  const tookMs = await failoverMs(cluster);
  assert.ok(tookMs < 300, `${tookMs} ms`);
});
