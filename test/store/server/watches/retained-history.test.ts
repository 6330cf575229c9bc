import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../../src/lab/model/time/virtual-clock.ts';
import { RetainedHistory } from '../../../../src/store/server/watches/retained-history.ts';
import { keyspaceInMemory } from '../../mvcc/in-memory.ts';

test('history removed by each compaction stays available to lagging watches for keptHistoryMs, even without new writes', async () => {
  const clock = new VirtualClock();
  const keyspace = keyspaceInMemory();
  const halfMs = keyspace.thresholds.keptHistoryMs / 2;
  const history = new RetainedHistory(clock, keyspace.thresholds);
  keyspace.restore(9, 2);
  for (const revision of [5, 9]) {
    history.retain(keyspace);
    keyspace.compact(revision);
    assert.equal(history.firstRevision, 2);
    await clock.advance(halfMs);
  }
  assert.equal(history.firstRevision, 5);
  await clock.advance(halfMs);
  assert.equal(history.firstRevision, Number.POSITIVE_INFINITY);
});
