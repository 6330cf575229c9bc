/** Tests for how long the store simulator allows a member to report injected corruption. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Health } from './health.ts';
import { World } from './world.ts';

test('clean scrubs clear the corruption of a received snapshot file only once the member has caught up', () => {
  const health = new Health('n1', new World());
  const scrubTwice = (isBehind: boolean): void => {
    health.recordScrub(isBehind);
    health.recordScrub(isBehind);
  };
  health.recordCorruption({ text: 'a part is removed', isCertain: () => false, isReceived: true });
  scrubTwice(true);
  assert.equal(health.isCorrupted, true);
  scrubTwice(false);
  assert.equal(health.isCorrupted, false);
});

test('a clean scrub before a corruption report does not count towards clearing that corruption', () => {
  const health = new Health('n1', new World());
  health.recordCorruption({ text: 'a table is truncated', isCertain: () => false });
  health.recordScrub(false);
  health.recordCorruptionReport('this member is damaged');
  health.recordScrub(false);
  assert.equal(health.isCorrupted, true);
});

test('a quarantine clears only the corruption of the files that it moves', async () => {
  for (const isLeft of [false, true]) {
    const health = new Health('n1', new World());
    const corruption = { text: 'a file is truncated', isCertain: () => false };
    health.recordCorruption({ ...corruption, isInPlace: () => isLeft });
    await health.trackRepair(async () => {});
    assert.equal(health.isCorrupted, isLeft);
  }
});
