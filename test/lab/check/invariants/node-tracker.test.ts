/** Tests the invariant checker's view of a node's log. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NodeTracker } from '../../../../src/lab/check/invariants/node-tracker.ts';
import type { RaftView } from '../../../../src/raft/index.ts';

test('lastCommandAfter ignores non-command entries appended in the same step', () => {
  const entry = (index: number, kind: string): unknown => ({ kind, index, term: 1 });
  const viewOf = (...entries: unknown[]): RaftView =>
    ({ log: { baseIndex: 3, entries } }) as unknown as RaftView;
  const tracker = new NodeTracker('n1');
  const proposed = entry(5, 'command');
  tracker.diffLog(viewOf(entry(4, 'command'), proposed, entry(6, 'membership')));
  assert.equal(tracker.lastCommandAfter(4), proposed);
  // The leader refused a command in a step that also appended a membership.
  assert.equal(tracker.lastCommandAfter(5), undefined);
});
