/** Tests which log entries count as durable on a quorum. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DurableLog } from '../../../../src/lab/check/invariants/durable-log.ts';
import { durableIndexOf } from '../../../../src/lab/check/invariants/durable-quorum.ts';
import type { NodeTracker } from '../../../../src/lab/check/invariants/node-tracker.ts';
import { asLogIndex, asTerm, type Entry } from '../../../../src/raft/index.ts';

function logOf(terms: readonly number[]): readonly Entry<never>[] {
  return terms.map((term, position) => ({
    kind: 'noop',
    index: asLogIndex(position + 1),
    term: asTerm(term),
    bytes: 0,
  }));
}

function diskWith(terms: readonly number[]): DurableLog {
  const disk = new DurableLog();
  disk.applyWrite({
    hardState: null,
    snapshotChunk: null,
    truncateFrom: null,
    entries: logOf(terms),
  });
  return disk;
}

test('durableIndexOf counts entries of a deposed leader that its successor has kept and extended', () => {
  const entries = logOf([1, 1, 2, 2, 2]);
  const leader = { lastIndex: 5, entryAt: (index: number) => entries[index - 1] };
  const disks = new Map([
    ['n1', diskWith([1, 1, 2, 2, 2])],
    // n2 was elected with four entries, the last from term 2, and has since appended to its log in its own term.
    ['n2', diskWith([1, 1, 2, 2, 3, 3])],
    ['n3', diskWith([1])],
  ]);
  const voters = { voters: [...disks.keys()], outgoing: [] };
  const index = durableIndexOf(leader as NodeTracker, voters, (name) => disks.get(name));
  assert.equal(index, 4);
});
