/** Which fsyncs block the main thread. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SyncScheduler } from '../../src/persistence/disk/sync-scheduler.ts';

/** Counts the fsyncs with these durations that run on the main thread, after a long series of quick ones. */
function countInline(durationsMs: readonly number[]): number {
  const scheduler = new SyncScheduler();
  for (let count = 0; count < 100; count++) scheduler.record(0.1);
  let inline = 0;
  for (const ms of durationsMs) {
    if (scheduler.shouldSyncInline(100)) inline++;
    scheduler.record(ms);
  }
  return inline;
}

const repeat = (count: number, ...durationsMs: readonly number[]): number[] =>
  Array.from({ length: count }, () => durationsMs).flat();

test('occasional fsyncs of a few milliseconds do not move a fast disk to the thread pool', () => {
  assert.equal(countInline(repeat(20, 0.2, 0.2, 0.2, 0.2, 4)), 100);
});

test('a disk that becomes slow or stalls moves to the thread pool', () => {
  assert.equal(countInline(repeat(100, 5)), 3);
  assert.equal(countInline(repeat(100, 500)), 1);
});

test('eight quick fsyncs after a stall restore the main thread', () => {
  assert.equal(countInline([60_000, ...repeat(20, 0.2)]), 1 + 12);
});
