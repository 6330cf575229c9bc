import assert from 'node:assert/strict';
import { test } from 'node:test';
import { trimAppend } from '../../../src/cluster/replica/trim-append.ts';
import type { AppendRequest, RaftView } from '../../../src/raft/index.ts';

/** Offers 8 entries to a follower that has 10 and space for `freeEntries` more, and returns what `trimAppend` keeps. */
function keptEntries(
  freeEntries: number,
  { prevIndex = 10, verifiedIndex = 10 } = {},
): number | string {
  const append = { kind: 'appendRequest', prevIndex, entries: Array(8).fill({}) };
  const core = { verifiedIndex, log: { baseIndex: 4, entries: Array(6).fill({}) } };
  const part = trimAppend(
    append as unknown as AppendRequest<string>,
    ({ entries }) => entries.length <= freeEntries,
    core as unknown as RaftView,
  );
  return part.kind === 'appendRequest' ? part.entries.length : part.kind;
}

test('a follower low on disk space accepts the entries that fit, and takes only the commit index if none fits', () => {
  assert.deepEqual(
    [8, 7, 3, 1, 0].map((freeEntries) => keptEntries(freeEntries)),
    [8, 4, 2, 1, 'commitHint'],
  );
});

test('a follower with no free space still learns which of its entries it may apply', () => {
  assert.equal(keptEntries(0, { verifiedIndex: 4 }), 0);
  assert.equal(keptEntries(0, { verifiedIndex: 4, prevIndex: 11 }), 'commitHint');
});
