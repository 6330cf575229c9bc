import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  compare,
  deleteRangeRequest,
  deleteRangeResponse,
  keyValue,
  putRequest,
  putResponse,
  type RangeRequest,
  type RangeResponse,
  type RequestOp,
  type ResponseOp,
  rangeRequest,
  rangeResponse,
  requestOp,
  responseHeader,
  responseOp,
  txnRequest,
  txnResponse,
} from '../../../../src/store/api/kv.ts';
import { filterTypes, watchCreateRequest } from '../../../../src/store/api/watch.ts';
import {
  type Call,
  type CallResult,
  checkBackups,
  checkCalls,
  checkRevisions,
  checkWatches,
} from './checker.ts';
import { checkRanges, checkRejectedRange } from './ranges.ts';
import type { Pair, StoreEvent } from './timeline.ts';

let clock = 0;

function call(id: number, fields: Partial<Call>): Call {
  const startMs = ++clock;
  return {
    id,
    startMs,
    endMs: ++clock,
    condition: null,
    reads: [],
    writes: [],
    answer: unknown,
    ...fields,
  };
}

const unknown: CallResult = { kind: 'unknown' };
const ok = (
  revision: number,
  values: readonly (string | null)[] = [],
  deleted = 0,
): CallResult => ({
  kind: 'ok',
  revision,
  succeeded: true,
  values,
  deleted,
});
const put = (key: string, value: string) => ({ key, value });

/** The events of a correct history with three writes and one read. The second write received no response. */
const events: StoreEvent[] = [
  { revision: 2, key: 'a', value: '1.0' },
  { revision: 3, key: 'a', value: '2.0' },
  { revision: 3, key: 'b', value: '2.1' },
  { revision: 4, key: 'b', value: null },
  { revision: 4, key: 'c', value: '3.1' },
];
const writes = [
  call(1, { writes: [put('a', '1.0')], answer: ok(2, [null]) }),
  call(2, { writes: [put('a', '2.0'), put('b', '2.1')] }),
  call(3, {
    writes: [{ key: 'b', value: null }, put('c', '3.1')],
    reads: ['b'],
    answer: ok(4, ['2.1', '2.1', null], 1),
  }),
];
const read = call(4, { reads: ['a', 'b'], answer: ok(4, ['2.0', null]) });

test('the store checker accepts a correct history', () => {
  assert.deepEqual(checkCalls([...writes, read], events), []);
  const conditional = call(5, {
    condition: put('a', '1.0'),
    writes: [put('a', '5.0')],
    answer: { kind: 'ok', revision: 4, succeeded: false, values: [] },
  });
  assert.deepEqual(checkCalls([...writes, read, conditional], events), []);
});

const wrong: readonly [
  what: string,
  calls: readonly Call[],
  history: readonly StoreEvent[],
  pattern: RegExp,
][] = [
  ['an acknowledged write is lost', writes, events.slice(1), /call 1 .* is lost/],
  [
    'a read returns a stale value',
    [...writes, { ...read, answer: ok(4, ['1.0', null]) }],
    events,
    /read a = 1.0 at revision 4, expected 2.0/,
  ],
  [
    'a read is ordered before a completed write',
    [...writes, { ...read, answer: ok(3, ['2.0', '2.1']) }],
    events,
    /call 4 .* has revision 3, although it began after call 3/,
  ],
  [
    'half of a transaction took effect',
    writes,
    events.filter(({ value }) => value !== '2.1'),
    /call 2 .* made the wrong changes in revision 3: a = 2.0(?!, )/,
  ],
  [
    'a refused write took effect',
    writes.map((one) => (one.id === 2 ? { ...one, answer: { kind: 'refused' as const } } : one)),
    events,
    /was refused, but took effect in revision 3/,
  ],
  [
    'a write took effect twice',
    writes,
    [...events, { revision: 5, key: 'a', value: '1.0' }],
    /took effect twice: in revisions 2 and 5/,
  ],
  [
    'a value was not written by any call',
    writes,
    [...events, { revision: 5, key: 'a', value: '9.0' }],
    /changes that no client requested/,
  ],
  [
    'a write returns a wrong previous value',
    writes.map((one) => (one.id === 1 ? { ...one, answer: ok(2, ['1.0']) } : one)),
    events,
    /call 1 .* read a = 1.0 at revision 1, expected null/,
  ],
  [
    'a deletion returns a wrong count',
    writes.map((one) => (one.id === 3 ? { ...one, answer: ok(4, ['2.1', '2.1', null], 2) } : one)),
    events,
    /reported 2 deleted keys, expected 1/,
  ],
  [
    'a comparison has a wrong result',
    [...writes, call(6, { condition: put('a', '1.0'), answer: ok(4) })],
    events,
    /returned succeeded=true at revision 4, expected false/,
  ],
];
for (const [what, calls, history, pattern] of wrong) {
  test(`the store checker detects that ${what}`, () => {
    assert.match(checkCalls(calls, history).join('\n'), pattern);
  });
}

test('the store checker verifies every response in a transaction, including reads of its own writes', () => {
  const writtenPair = keyValue.create({
    key: 'b',
    value: '7.0',
    createRevision: 5,
    modRevision: 5,
  });
  const request = txnRequest.create({
    compare: [compare.create({ key: 'a', rangeEnd: 'd', target: 0, result: 1, version: 0 })],
    success: [
      { requestDeleteRange: deleteRangeRequest.create({ key: 'c', rangeEnd: 'd' }) },
      { requestPut: putRequest.create({ key: 'b', value: '7.0', prevKv: true }) },
      { requestRange: rangeRequest.create({ key: 'b', rangeEnd: 'd' }) },
    ].map((operation: Partial<RequestOp>) => requestOp.create(operation)),
  });
  const changed = [
    { revision: 5, key: 'c', value: null },
    { revision: 5, key: 'b', value: '7.0' },
  ];
  const check = (deleted: number, version: number, history = [...events, ...changed]): string => {
    const responses = [
      { responseDeleteRange: deleteRangeResponse.create({ deleted }) },
      { responsePut: putResponse.create({}) },
      { responseRange: rangeResponse.create({ kvs: [{ ...writtenPair, version }], count: 1 }) },
    ].map((operation: Partial<ResponseOp>) => responseOp.create(operation));
    const response = txnResponse.create({ succeeded: true, responses });
    const answer: CallResult = {
      kind: 'ok',
      revision: 5,
      succeeded: true,
      values: [],
      response,
    };
    return checkCalls([...writes, call(7, { drawn: request, answer })], history).join();
  };
  assert.equal(check(1, 1), '');
  assert.match(check(0, 1), /reported that it deleted 0.*, expected that it deleted 1/);
  assert.match(check(1, 2), /reported \[b = 7.0 \(version 2/);
  assert.match(check(1, 1, events), /acknowledged with revision 5, and is lost/);
  assert.match(
    check(1, 1, [...events, ...changed.slice(1)]),
    /made the wrong changes in revision 5: b = 7.0(?!, )/,
  );
});

test('the store checker requires a watch to receive exactly the events that match its request', () => {
  const filters = [filterTypes.noDelete];
  const request = watchCreateRequest.create({ key: 'b', rangeEnd: 'd', filters });
  const check = (seen: readonly StoreEvent[]): number =>
    checkWatches([{ name: 'w', from: 2, until: 4, seen, request }], events).length;
  const [, , b, deletion, c] = events as [
    StoreEvent,
    StoreEvent,
    StoreEvent,
    StoreEvent,
    StoreEvent,
  ];
  assert.equal(check([b, c]), 0);
  assert.equal(check([b, deletion, c]), 1);
  assert.equal(check([b]), 1);
});

test('the store checker detects missing, duplicated and reordered watch events', () => {
  assert.deepEqual(checkWatches([{ name: 'w', from: 3, seen: events.slice(1) }], events), []);
  const [first, second, ...rest] = events as [StoreEvent, StoreEvent, ...StoreEvent[]];
  for (const seen of [
    [first, ...rest],
    [first, first, second],
    [second, first, ...rest],
  ]) {
    assert.equal(checkWatches([{ name: 'w', from: 2, seen }], events).length, 1);
  }
});

test('the store checker detects a premature progress notification, and a wrong previous value', () => {
  const seen = events.slice(0, 3);
  const watched = { name: 'w', from: 2, seen };
  assert.deepEqual(checkWatches([{ ...watched, until: 3 }], events), []);
  assert.match(
    checkWatches([{ ...watched, until: 4 }], events).join(),
    /got nothing, expected no b of revision 4, despite a progress notification for revision 4/,
  );
  const [first, second] = events as [StoreEvent, StoreEvent];
  const check = (before: string | null): string[] =>
    checkWatches([{ ...watched, seen: [first, { ...second, before }] }], events);
  assert.deepEqual(check('1.0'), []);
  assert.match(check(null).join(), /got the previous value null for a at revision 3, expected 1.0/);
});

test('the store checker compares a range response with the reference model at its revision', () => {
  const header = responseHeader.create({ revision: 4 });
  const [a, b] = [
    keyValue.create({ key: 'a', value: '2.0', createRevision: 2, modRevision: 3, version: 2 }),
    keyValue.create({ key: 'b', value: '2.1', createRevision: 3, modRevision: 3, version: 1 }),
  ];
  const check = (
    requestFields: Partial<RangeRequest>,
    responseFields: Partial<RangeResponse>,
  ): string[] => {
    const request = rangeRequest.create({ key: 'a', rangeEnd: 'd', ...requestFields });
    return checkRanges(
      [{ request, response: rangeResponse.create({ header, ...responseFields }) }],
      events,
    );
  };
  assert.deepEqual(check({ revision: 3 }, { kvs: [a, b], count: 2 }), []);
  assert.deepEqual(check({ revision: 3, limit: 1 }, { kvs: [a], count: 2, more: true }), []);
  assert.deepEqual(check({ revision: 3, sortOrder: 2 }, { kvs: [b, a], count: 2 }), []);
  assert.deepEqual(check({ maxCreateRevision: 3 }, { kvs: [a], count: 2 }), []);
  for (const wrong of [
    { kvs: [a], count: 1 },
    { kvs: [a, b], count: 3 },
    { kvs: [a, b], count: 2, more: true },
    { kvs: [{ ...a, version: 1 }, b], count: 2 },
  ]) {
    assert.equal(check({ revision: 3 }, wrong).length, 1);
  }
});

test('the store checker detects missing, newer and altered keys in a backup', () => {
  const [a, b] = [
    { key: 'a', value: '2.0', createRevision: 2, modRevision: 3, version: 2 },
    { key: 'b', value: '2.1', createRevision: 3, modRevision: 3, version: 1 },
  ];
  const check = (revision: number, pairs: readonly Pair[]): string =>
    checkBackups([{ revision, pairs }], events).join();
  assert.equal(check(3, [a, b]), '');
  assert.match(check(3, [a]), /revision 3 has nothing, expected b = 2.1/);
  assert.match(check(4, [a, b]), /has b = 2.1 .*, expected c = 3.1/);
  assert.match(
    check(3, [{ ...a, version: 1 }, b]),
    /has a = 2.0 \(version 1.* a = 2.0 \(version 2/,
  );
});

test('the store checker detects a revision without any watch event', () => {
  assert.deepEqual(checkRevisions(events, 4), []);
  assert.equal(checkRevisions(events, 5).length, 1);
  assert.match(checkRevisions(events.slice(1), 4).join(), /for revision 2/);
});

test('the store checker allows a rejected read only for a compacted revision, or on a lagging member', () => {
  const check = (reason: string, requestFields: Partial<RangeRequest>): number =>
    checkRejectedRange(rangeRequest.create({ key: 'a', ...requestFields }), reason, 3).length;
  const [compacted, future] = ['has been compacted', 'is a future revision'];
  assert.equal(check(compacted, { revision: 2 }), 0);
  assert.equal(check(compacted, { revision: 3 }), 1);
  assert.equal(check(compacted, { revision: 3, serializable: true }), 1);
  assert.equal(check(future, { revision: 4 }), 1);
  assert.equal(check(future, { revision: 4, serializable: true }), 0);
});
