import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CollectionPolicy } from '../../src/cli/garbage-collector.ts';

const mebibyte = 2 ** 20;

/** Adds garbage to a heap before each of 20 polls. All sizes are in MiB, and the budget is 256. */
function simulate(live: number, youngPerPoll: number, oldPerPoll: number) {
  const counts = { scavenges: 0, collections: 0, peak: 0 };
  let [young, old] = [0, 0];
  const policy = new CollectionPolicy(256 * mebibyte, () => (live + young + old) * mebibyte, {
    scavenge() {
      counts.scavenges++;
      young = 0;
    },
    collect() {
      counts.collections++;
      [young, old] = [0, 0];
    },
  });
  for (let poll = 0; poll < 20; poll++) {
    young += youngPerPoll;
    old += oldPerPoll;
    counts.peak = Math.max(counts.peak, live + young + old);
    policy.poll();
  }
  return counts;
}

test('no collection is forced without memory pressure', () => {
  assert.deepEqual(simulate(20, 1, 1), { scavenges: 0, collections: 0, peak: 60 });
});

test('young garbage is freed by scavenges alone', () => {
  assert.deepEqual(simulate(100, 2, 0), { scavenges: 10, collections: 0, peak: 104 });
});

test('old garbage is collected even if every poll needs a scavenge', () => {
  assert.deepEqual(simulate(100, 5, 2), { scavenges: 20, collections: 5, peak: 113 });
});
