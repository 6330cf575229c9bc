/** Tests that watches keep making progress on a member that installs a snapshot. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RetainedHistory } from '../../../src/store/server/watches/retained-history.ts';
import { firstViolation, type PlanOverrides } from './directed-plans.ts';

const stalledWatchPlan: PlanOverrides = {
  strandsWatches: true,
  flags: ['--snapshot-count=10'],
  thresholds: { unreadBytes: 1000 },
};

test('a stalled watch does not block other watches after a snapshot is installed', async () => {
  assert.equal(await firstViolation(stalledWatchPlan, 3), 'nothing');
});

test('the store simulator detects outdated watch history that is kept after a snapshot is installed', async (t) => {
  const { dropBefore } = RetainedHistory.prototype;
  t.mock.method(
    RetainedHistory.prototype,
    'dropBefore',
    function (this: RetainedHistory, first: number) {
      if (Number.isFinite(first)) dropBefore.call(this, first);
    },
  );
  assert.match(
    await firstViolation(stalledWatchPlan, 10),
    /^the cluster makes progress: a watch that shares its member/,
  );
});
