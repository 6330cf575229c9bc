/** When a follower that hears its leader counts as stalled. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RaftView } from '../../src/raft/index.ts';
import { FollowerStall } from '../../src/replica/follower-stall.ts';

const view = (commitIndex: number, leaderCommit: number, currentTerm = 1): RaftView =>
  ({ commitIndex, leaderCommit, currentTerm }) as unknown as RaftView;

test('a follower stalls from when it lacks committed entries until its commit index advances', () => {
  const stall = new FollowerStall();
  assert.equal(stall.update(view(5, 5), true, 0), null);
  assert.equal(stall.update(view(5, 9), true, 100), 100);
  assert.equal(stall.update(view(5, 20), true, 200), 100);
  assert.equal(stall.update(view(6, 30), true, 300), null);
});

test('a follower that has all entries stalls while it cannot reach its leader', () => {
  const stall = new FollowerStall();
  stall.update(view(5, 5), true, 0);
  assert.equal(stall.update(view(5, 5), false, 100), 100);
  assert.equal(stall.update(view(5, 5), true, 200), null);
});

test('a node that has never followed the current leader has no grace period', () => {
  const stall = new FollowerStall();
  stall.update(view(5, 5), true, 0);
  assert.equal(stall.update(view(5, 9, 2), true, 100), Number.NEGATIVE_INFINITY);
  assert.equal(stall.update(view(9, 9, 2), true, 200), null);
});
