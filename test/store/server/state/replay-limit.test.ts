import assert from 'node:assert/strict';
import { test } from 'node:test';
import { limitReplay } from '../../../../src/store/server/state/replay-limit.ts';
import { defaultThresholds } from '../../../../src/store/tuning/thresholds.ts';

/** Takes the size of the log to replay in each second, in MB. Returns the seconds in which a snapshot is requested. */
function snapshotRequests(megabytes: readonly number[]): number[] {
  const replica = { bytesSinceSnapshot: 0 };
  const requests: number[] = [];
  let second = 0;
  let check = (): void => {};
  const every = (_: number, action: () => void): (() => void) => {
    check = action;
    return () => {};
  };
  limitReplay(replica, defaultThresholds, { every }, () => requests.push(second));
  for (const size of megabytes) {
    second++;
    replica.bytesSinceSnapshot = size * 1e6;
    check();
  }
  return requests;
}

test('each burst of writes is followed by one snapshot request, even if the snapshot is delayed', () => {
  assert.deepEqual(snapshotRequests([5, 10, 10, 32, 32, 32, 0, 0, 8, 8]), [3, 10]);
});

test('writes at a constant rate trigger a snapshot after 100 s', () => {
  const megabytes = Array.from({ length: 150 }, (_, at) => (at + 1) / 8);
  assert.deepEqual(snapshotRequests(megabytes), [101]);
});

test('a short log triggers no snapshot', () => {
  assert.deepEqual(snapshotRequests([4, 4, 4]), []);
});
