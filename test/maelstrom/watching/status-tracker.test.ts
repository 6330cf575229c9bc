/** Tests the `/status` data with mocked node states that are hard to produce in a real cluster. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { WorkloadObserver } from '../../../src/maelstrom/observer.ts';
import { StatusTracker } from '../../../src/maelstrom/watching/status-tracker.ts';
import type { RaftStatus, RoleChange } from '../../../src/raft/index.ts';

const follower = {
  id: 'n1',
  role: 'follower',
  currentTerm: 3,
  votedFor: null,
  leader: 'n0',
  membership: { voters: ['n0', 'n1'], outgoing: ['n2'], learners: ['n7'] },
  firstIndex: 1,
  lastIndex: 10,
  lastTerm: 3,
  durableIndex: 10,
  commitIndex: 10,
  appliedIndex: 10,
  leaderCommit: 10,
  pendingProposals: 0,
  pendingReads: 0,
  snapshotIndex: 0,
  electionTicks: 14,
  transferTarget: null,
  peers: [],
  haltReason: null,
} as unknown as RaftStatus;

/** Creates a tracker for a node in this state, and the observer that feeds it. */
function createTracker(state: Partial<{ [K in keyof RaftStatus]: unknown }> = {}): {
  readonly tracker: StatusTracker;
  readonly observer: WorkloadObserver;
} {
  const tracker = new StatusTracker();
  const observer = tracker.wrapObserver({});
  const status = { ...follower, ...state };
  const log = { baseIndex: 7, entries: [{ term: 2 }, { term: 3 }, { term: 3 }] };
  const loaded: unknown[] = [{ role: { kind: 'follower' }, currentTerm: 2, log }];
  observer.onLoaded?.(...(loaded as Parameters<NonNullable<WorkloadObserver['onLoaded']>>));
  const replica = { status: () => status, explain: () => 'one\n  two' };
  const startArgs: unknown[] = [replica, null, null];
  observer.onStart?.(...(startArgs as Parameters<NonNullable<WorkloadObserver['onStart']>>));
  return { tracker, observer };
}

test('the status of a halted node includes the reason', () => {
  const { tracker } = createTracker({ haltReason: 'EIO: i/o error, fsync' });
  assert.equal(tracker.status(['n0', 'n1'], () => null).haltReason, 'EIO: i/o error, fsync');
});

test('the status has the index range of each term in the log', () => {
  const { terms } = createTracker().tracker.status(['n1'], () => null);
  assert.deepEqual(terms, [
    [2, 8, 8],
    [3, 9, 10],
  ]);
});

test('reading the status fails before the replica has started', () => {
  assert.throws(() => new StatusTracker().status(['n1'], () => null), /has not started yet/);
});

test('the status lists current and initial members with their ports', () => {
  const { tracker } = createTracker();
  const ports = new Map(Object.entries({ n0: 65_533, n1: 12_345, n2: 65_535 }));
  const { members } = tracker.status(['n0', 'n1', 'n2', 'n3'], (node) => ports.get(node) ?? null);
  assert.deepEqual(members, [
    { node: 'n0', part: 'voter', port: 65_533 },
    { node: 'n1', part: 'voter', port: 12_345 },
    { node: 'n2', part: 'outgoing', port: 65_535 },
    { node: 'n3', part: 'none', port: null },
    { node: 'n7', part: 'learner', port: null },
  ]);
});

test('the status keeps a bounded history of role changes since startup', () => {
  const { tracker, observer } = createTracker();
  const change = (term: number) =>
    ({ role: 'candidate', term, leader: null, reason: 'preVoteWon' }) as unknown as RoleChange;
  observer.onRoleChange?.(change(3));
  const initialStatus = tracker.status(['n1'], () => null);
  assert.deepEqual(
    initialStatus.roleChanges.map(({ reason, term }) => [reason, term]),
    [
      ['started', 2],
      ['preVoteWon', 3],
    ],
  );
  for (let term = 4; term < 1000; term++) observer.onRoleChange?.(change(term));
  const { roleChanges, roleChangesForgotten } = tracker.status(['n1'], () => null);
  assert.equal(roleChanges.length, 256);
  assert.equal(roleChanges.at(-1)?.term, 999);
  assert.equal(roleChangesForgotten + roleChanges.length, 998);
});
