/** A replica whose storage another process has taken over must not help to serve a read, which could be stale. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  followersOf,
  leaderAndFollower,
  type ReplicaCluster,
  SumMemoryStore,
  submit,
  sum,
  withLeader,
} from './replica-cluster.ts';

/** Starts three replicas. Those whose IDs are added to `replaced` fail the ownership check from then on. */
async function startCluster(): Promise<{ cluster: ReplicaCluster; replaced: Set<string> }> {
  const replaced = new Set<string>();
  const store = (id: string): SumMemoryStore =>
    Object.assign(new SumMemoryStore(), {
      checkOwnership() {
        if (replaced.has(id)) throw new Error('the directory was replaced');
      },
    });
  return { cluster: await withLeader(3, { store }), replaced };
}

test('a follower that has lost its storage does not acknowledge the heartbeat that confirms a read', async () => {
  const { cluster, replaced } = await startCluster();
  const { leader } = leaderAndFollower(cluster);
  const followers = followersOf(cluster);
  for (const { id } of followers) replaced.add(id);
  const sentBefore = cluster.sent.length;

  assert.notEqual((await submit(cluster, leader, sum))?.kind, 'done');

  assert.ok(cluster.sent.slice(sentBefore).every(({ from }) => from === leader.id));
  for (const { replica } of followers)
    assert.equal(replica.status().haltReason, 'the directory was replaced');
});

test('a follower that has lost its storage does not ask for a read index, which counts as an acknowledgement', async () => {
  const { cluster, replaced } = await startCluster();
  const { follower } = leaderAndFollower(cluster);
  replaced.add(follower.id);
  const sentBefore = cluster.sent.length;

  assert.deepEqual(await submit(cluster, follower, sum), { kind: 'refused', reason: 'stopped' });

  assert.ok(cluster.sent.slice(sentBefore).every(({ from }) => from !== follower.id));
});

test('a leader that has lost its storage answers no read', async () => {
  const { cluster, replaced } = await startCluster();
  const { leader } = leaderAndFollower(cluster);
  replaced.add(leader.id);

  assert.deepEqual(await submit(cluster, leader, sum), { kind: 'refused', reason: 'stopped' });
});
