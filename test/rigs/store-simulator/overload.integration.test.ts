/** Runs in which a member rightly rejects calls or is slow. Each must pass the final audit, so service recovers. */

import assert from 'node:assert/strict';
import { deepTest, deepUnless } from '../../support/tiers.ts';
import { simulateStore } from './run.ts';

for (const [seed, exemption, behaviour] of [
  [19_100_352, 'slowApply', 'a follower sheds a write while the leader is seconds behind its log'],
  [20_100_608, 'slowApply', 'a follower sheds a write just after it has caught up with its log'],
  [
    20_100_204,
    'slowApply',
    'a follower leaves service while a flood replaces the snapshot that it receives',
  ],
  [20_100_036, 'longRead', 'a write is rejected behind the size estimates of range deletions'],
  [193, 'memoryLimit', 'a read is refused just before writes release the request pool'],
  [22_100_945, 'fullDiskOnPath', 'a leader with a full disk refuses a forwarded change of users'],
  [23_100_291, 'memoryLimit', 'a write is refused behind one that alone exceeds a tiny log limit'],
  [23_100_744, 'memoryLimit', 'a write is refused behind a flood that exceeds a tiny log limit'],
  [20_100_703, 'faultOnPath', 'a leader with a frozen disk rejects writes when its log is full'],
] as const) {
  // The other runs take up to a minute each.
  deepUnless(exemption === 'faultOnPath')(behaviour, async () => {
    const { violation, exempted } = await simulateStore(seed);
    assert.equal(violation, null);
    assert.ok(exempted.has(exemption));
  });
}

deepTest(
  'the audit waits for a watch that reads a long history one revision at a time',
  async () => {
    assert.equal((await simulateStore(20_100_630)).violation, null);
  },
);
