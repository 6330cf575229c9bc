import assert from 'node:assert/strict';
import { test } from 'node:test';
import { tombstoneOf } from '../../../src/store/mvcc/history.ts';
import { RecentChanges } from '../../../src/store/mvcc/recent-changes.ts';
import { bytesOf } from '../../../src/store/mvcc/versions.ts';

const change = { key: 'a', replaced: 0, isDeletion: false, after: tombstoneOf('a', 1) };

/** Creates a buffer with room for three changes. */
function setUp() {
  const recent = new RecentChanges(3 * bytesOf(change.after));
  const add = (...revisions: readonly number[]): void => {
    for (const revision of revisions) recent.add(revision, change);
  };
  const take = (from: number, until: number): string | undefined =>
    recent
      .take(from, until)
      ?.map(({ revision, changes }) => `${changes.length} of ${revision}`)
      .join(', ');
  return { add, take };
}

test('RecentChanges.take frees the changes that it returns, and keeps those of an unfinished revision', () => {
  const { add, take } = setUp();
  add(2, 2, 3);
  assert.equal(take(2, 2), '2 of 2');
  add(3, 4);
  assert.equal(take(3, 4), '2 of 3, 1 of 4');
});

test('RecentChanges drops all changes on overflow, including the rest of the current revision', () => {
  const { add, take } = setUp();
  add(2, 3, 3, 3, 3, 4);
  assert.equal(take(2, 2), undefined);
  assert.equal(take(3, 3), undefined);
  assert.equal(take(4, 4), '1 of 4');
});
