/** A leader under a load of reads asks only a quorum at once, and loses little time if a member of it fails. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { holdMs } from '../../../src/cluster/replica/spare-heartbeats.ts';
import {
  followersOf,
  isolate,
  leaderAndFollower,
  type ReplicaCluster,
  sum,
  withLeader,
} from '../../replica/replica-cluster.ts';

const delayMs = 0.125;

/** Reads at the leader, one at a time. Returns each read's duration, and the number of heartbeats to each follower. */
async function readFor(cluster: ReplicaCluster, ms: number) {
  const { clock, sent } = cluster;
  const { leader } = leaderAndFollower(cluster);
  const durations: number[] = [];
  const endMs = clock.now() + ms;
  sent.length = 0;
  const reading = (async () => {
    for (let startMs = clock.now(); startMs < endMs; startMs = clock.now()) {
      assert.equal((await leader.replica.submit(sum, 1000)).kind, 'done');
      durations.push(clock.now() - startMs);
    }
  })();
  while (clock.now() < endMs + 2 * holdMs) await clock.advance(delayMs);
  await reading;
  const heartbeats = followersOf(cluster).map(
    ({ id }) => sent.filter(({ kind, to }) => kind === 'heartbeatRequest' && to === id).length,
  );
  return { durations, heartbeats };
}

for (const size of [3, 5]) {
  test(`a leader of ${size} nodes sends most heartbeats for reads to a quorum, also after each follower was cut off in turn`, async () => {
    const cluster = await withLeader(size, { delayMs });
    for (const follower of followersOf(cluster)) {
      isolate(cluster, follower);
      const { durations } = await readFor(cluster, 20);
      const slow = durations.filter((ms) => ms > 2 * delayMs);
      assert.ok(slow.length <= 1, `${slow.length} reads were slow`);
      assert.ok(slow.every((ms) => ms <= holdMs + 2 * delayMs));
    }
    cluster.shouldDrop = () => false;

    const { durations, heartbeats } = await readFor(cluster, 40);

    assert.ok(durations.every((ms) => ms <= 2 * delayMs));
    const total = heartbeats.reduce((all, count) => all + count);
    assert.ok(total < 0.7 * (size - 1) * durations.length, `${heartbeats} heartbeats`);
    assert.ok(Math.min(...heartbeats) >= 40 / (2 * holdMs), 'each follower still gets some');
  });
}

test('a read after a pause is sent to all followers at once', async () => {
  const cluster = await withLeader(3, { delayMs });
  await readFor(cluster, 20);

  const { durations, heartbeats } = await readFor(cluster, delayMs);

  assert.deepEqual(durations, [2 * delayMs]);
  assert.deepEqual(heartbeats, [1, 1]);
});
