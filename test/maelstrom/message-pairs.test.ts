import assert from 'node:assert/strict';
import { test } from 'node:test';
import { supersedes } from '../../src/maelstrom/transport/message-pairs.ts';
import type { PeerMessage } from '../../src/replica/index.ts';

const message = (fields: object) =>
  ({ from: 'n1', to: 'n2', term: 1, ...fields }) as PeerMessage<unknown, unknown>;

test('a response to a reordered request does not replace one that says more', () => {
  for (const fieldsOf of [
    (round: number) => ({ kind: 'heartbeatResponse', round, matchIndex: 1 }),
    (sequence: number) => ({ kind: 'readIndexResponse', sequence, index: 1 }),
    (round: number) => ({
      kind: 'appendResponse',
      round,
      result: { kind: 'accepted', matchIndex: 1 },
    }),
    (matchIndex: number) => ({
      kind: 'appendResponse',
      round: 1,
      result: { kind: 'accepted', matchIndex },
    }),
  ]) {
    const [low, high] = [message(fieldsOf(4)), message(fieldsOf(5))];
    assert.deepEqual([supersedes(high, low), supersedes(low, high)], [true, false], low.kind);
  }
});
