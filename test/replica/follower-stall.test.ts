/** When a follower that hears its leader counts as stalled. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { asNodeId, type RaftView } from '../../src/raft/index.ts';
import { FollowerStall } from '../../src/replica/follower-stall.ts';

const view = (commitIndex: number, leaderCommit: number, currentTerm = 1): RaftView =>
  ({ id: 'n2', commitIndex, leaderCommit, currentTerm }) as unknown as RaftView;

/** Returns a function that updates a new `FollowerStall` with the follower's state at a time. */
function follower(): (view: RaftView, reachesLeader: boolean, nowMs: number) => number | null {
  const state = { view: view(0, 0), reachesLeader: true, nowMs: 0 };
  const stall = new FollowerStall(
    { now: () => state.nowMs },
    {
      get view() {
        return state.view;
      },
      leader: asNodeId('n1'),
      reaches: () => state.reachesLeader,
      responseTimeoutMs: () => 0,
    },
  );
  return (view, reachesLeader, nowMs) => {
    Object.assign(state, { view, reachesLeader, nowMs });
    return stall.update();
  };
}

test('a follower stalls from when it lacks committed entries until its commit index advances', () => {
  const update = follower();
  assert.equal(update(view(5, 5), true, 0), null);
  assert.equal(update(view(5, 9), true, 100), 100);
  assert.equal(update(view(5, 20), true, 200), 100);
  assert.equal(update(view(6, 30), true, 300), null);
});

test('a follower that has all entries stalls while it cannot reach its leader', () => {
  const update = follower();
  update(view(5, 5), true, 0);
  assert.equal(update(view(5, 5), false, 100), 100);
  assert.equal(update(view(5, 5), true, 200), null);
});

test('a node that has never followed the current leader has no grace period', () => {
  const update = follower();
  update(view(5, 5), true, 0);
  assert.equal(update(view(5, 9, 2), true, 100), Number.NEGATIVE_INFINITY);
  assert.equal(update(view(9, 9, 2), true, 200), null);
});
