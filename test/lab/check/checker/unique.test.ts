import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findRepeatedIds } from '../../../../src/lab/check/checker/index.ts';
import { idTimeline } from './timeline-calls.ts';

test('findRepeatedIds reports a duplicate ID with all operations that returned it', () => {
  const ids = idTimeline('|-id a-|  |-id b-|   |-id a-|', '  |-id c-|   |-id a-|');
  const repeated = findRepeatedIds(ids).map(({ id, calls }) => [
    id,
    ...calls.map(({ process }) => process),
  ]);
  assert.deepEqual(repeated, [['a', 0, 1, 0]]);
});

test('findRepeatedIds accepts distinct IDs, and ignores operations without a response', () => {
  assert.deepEqual(findRepeatedIds(idTimeline('|-id a-|  |-id b-?', '  |-id b-| |-id c-x')), []);
});
