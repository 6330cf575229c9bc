/** Which response answers a request, and which queued message a later one makes redundant. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { answers, supersedes } from '../../src/maelstrom/transport/message-pairs.ts';
import type { PeerMessage } from '../../src/replica/transport.ts';

type Fields = { readonly kind: string; readonly [field: string]: unknown };

const isSuperseded = (earlier: Fields, later: Fields): boolean =>
  supersedes(
    { term: 1, ...later } as unknown as PeerMessage<unknown, unknown>,
    { term: 1, ...earlier } as unknown as PeerMessage<unknown, unknown>,
  );

const isAnswer = (request: Fields, response: Fields): boolean =>
  answers(
    response as unknown as PeerMessage<unknown, unknown>,
    request as unknown as PeerMessage<unknown, unknown>,
  );

test('an append is answered by a response that covers its last entry, or by its rejection', () => {
  const append = { kind: 'appendRequest', prevIndex: 4, entries: [{}, {}] };
  const isAnsweredBy = (result: Fields): boolean =>
    isAnswer(append, { kind: 'appendResponse', result });
  assert.ok(isAnsweredBy({ kind: 'accepted', matchIndex: 6 }));
  assert.ok(!isAnsweredBy({ kind: 'accepted', matchIndex: 5 }));
  assert.ok(isAnsweredBy({ kind: 'inconsistent', prevIndex: 4 }));
  assert.ok(!isAnsweredBy({ kind: 'inconsistent', prevIndex: 3 }));
  assert.ok(!isAnswer(append, { kind: 'heartbeatResponse', matchIndex: 6 }));
});

test('a response does not answer a request that was sent after its own', () => {
  for (const [name, field] of [
    ['heartbeat', 'round'],
    ['readIndex', 'sequence'],
    ['forward', 'attempt'],
  ] as const) {
    const request = { kind: `${name}Request`, [field]: 7 };
    assert.ok(isAnswer(request, { kind: `${name}Response`, [field]: 7 }), name);
    assert.ok(!isAnswer(request, { kind: `${name}Response`, [field]: 6 }), name);
  }
});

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
