import assert from 'node:assert/strict';
import { test } from 'node:test';
import { limitReplacedTables } from '../../../../src/store/server/state/replaced-tables.ts';
import { defaultThresholds } from '../../../../src/store/tuning/thresholds.ts';

/** Returns the sizes of the obsolete SSTables at which a snapshot is requested, in MB. */
function snapshotRequests(diskMegabytes: number, replacedMegabytes: readonly number[]): number[] {
  const state = { diskBytes: diskMegabytes * 1e6, replacedBytes: 0 };
  const requests: number[] = [];
  let check = (): void => {};
  const every = (_: number, action: () => void): (() => void) => {
    check = action;
    return () => {};
  };
  limitReplacedTables(state, defaultThresholds, { every }, () =>
    requests.push(state.replacedBytes / 1e6),
  );
  for (const megabytes of replacedMegabytes) {
    state.replacedBytes = megabytes * 1e6;
    check();
  }
  return requests;
}

test('a snapshot is requested when obsolete SSTables reach a quarter of the size of the live ones', () => {
  assert.deepEqual(snapshotRequests(400, [50, 99, 110, 0, 60, 105]), [110, 105]);
});

test('obsolete SSTables pinned by a backup trigger only one snapshot', () => {
  assert.deepEqual(snapshotRequests(400, [300, 300, 300, 350, 0, 120]), [300, 120]);
});

test('a few megabytes of obsolete SSTables trigger no snapshot', () => {
  assert.deepEqual(snapshotRequests(0, [0, 10, 30]), []);
});
