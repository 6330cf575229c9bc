/** Tests a follower whose state machine applies entries more slowly than the leader's. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  add,
  leaderAndFollower,
  leaderOf,
  Sum,
  withLeader,
} from '../../replica/replica-cluster.ts';

class WaitingSum extends Sum {
  waiting: Promise<void> | null = null;

  prepare(): Promise<void> | null {
    return this.waiting;
  }
}

test('a follower with a slow state machine limits its unapplied entries, starts no election, and catches up later', async () => {
  const cluster = await withLeader(3, { machine: () => new WaitingSum(), maxUnappliedBytes: 1000 });
  const { leader, follower } = leaderAndFollower(cluster);
  const machine = follower.machine as WaitingSum;
  let resume = (): void => {};
  machine.waiting = new Promise((resolve) => {
    resume = resolve;
  });
  for (let count = 0; count < 200; count++) {
    void leader.replica.submit(add(1), 5000);
    await cluster.clock.advance(20);
    assert.equal(follower.replica.leader, leader.id);
  }
  assert.equal(leader.machine.total, 200);
  assert.ok(follower.replica.status().lastIndex < 30);
  machine.waiting = null;
  resume();
  await cluster.clock.advance(2000);
  assert.deepEqual([machine.total, leaderOf(cluster)], [200, leader]);
});
