/** A queued outgoing message is dropped only if a later message makes it redundant. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isOutdated } from '../../src/maelstrom/transport/pacing.ts';
import type { PeerMessage } from '../../src/replica/transport.ts';

type Fields = { readonly kind: string; readonly [field: string]: unknown };

const isSuperseded = (earlier: Fields, later: Fields): boolean =>
  isOutdated(
    { term: 1, ...earlier } as unknown as PeerMessage<unknown, unknown>,
    { term: 1, ...later } as unknown as PeerMessage<unknown, unknown>,
  );

test('a queued heartbeat, commit hint or read index request is superseded by a later one from the same term', () => {
  for (const kind of ['commitHint', 'heartbeatRequest', 'heartbeatResponse', 'readIndexRequest']) {
    assert.ok(isSuperseded({ kind }, { kind }), kind);
    assert.ok(!isSuperseded({ kind, term: 1 }, { kind, term: 2 }), `${kind} of another term`);
  }
  assert.ok(!isSuperseded({ kind: 'heartbeatRequest' }, { kind: 'commitHint' }));
});

test('a queued response is not replaced by a later response with a different kind of result', () => {
  const accepted = { kind: 'appendResponse', result: { kind: 'accepted', matchIndex: 3 } };
  const refused = { kind: 'appendResponse', result: { kind: 'inconsistent' } };
  assert.ok(isSuperseded(accepted, accepted));
  assert.ok(!isSuperseded(accepted, refused));
  assert.ok(!isSuperseded(refused, accepted));

  const index = { kind: 'readIndexResponse', index: 5 };
  const none = { kind: 'readIndexResponse', index: null };
  assert.ok(isSuperseded(index, index));
  assert.ok(!isSuperseded(index, none), 'a rejection does not supersede a granted read index');
});

test('queued appends, votes, and forwarded commands and their responses are never dropped as redundant', () => {
  for (const kind of [
    'appendRequest',
    'forwardRequest',
    'forwardQuestion',
    'forwardResponse',
    'preVoteRequest',
    'voteRequest',
    'voteResponse',
    'snapshotRequest',
    'snapshotResponse',
    'timeoutNow',
  ]) {
    assert.ok(!isSuperseded({ kind }, { kind }), kind);
  }
});
