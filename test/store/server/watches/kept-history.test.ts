import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../../src/lab/testbed/virtual-clock.ts';
import { Keyspace } from '../../../../src/store/mvcc/keyspace.ts';
import { KeptHistory } from '../../../../src/store/server/watches/kept-history.ts';

test('each compaction keeps the history for the whole time, also without a write since the last one', async () => {
  const clock = new VirtualClock();
  const keyspace = new Keyspace();
  const halfMs = keyspace.thresholds.keptHistoryMs / 2;
  const kept = new KeptHistory(clock, keyspace.thresholds);
  keyspace.restore(9, 2);
  for (const revision of [5, 9]) {
    kept.keep(keyspace);
    keyspace.compact(revision);
    assert.equal(kept.firstRevision, 2);
    await clock.advance(halfMs);
  }
  assert.equal(kept.firstRevision, 5);
  await clock.advance(halfMs);
  assert.equal(kept.firstRevision, Number.POSITIVE_INFINITY);
});
