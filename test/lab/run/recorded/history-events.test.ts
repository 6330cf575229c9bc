/** Parsing of recorded histories, and the errors for malformed ones. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { History } from '../../../../src/lab/model/history/history.ts';
import { readHistoryEvents } from '../../../../src/lab/run/recorded/history-events.ts';

const functions = ['add', 'read'];

test('a recorded history is read back unchanged', () => {
  const history = new History();
  const add = { f: 'add', key: null, value: { any: ['thing'] } };
  const read = { f: 'read', key: null, value: null, final: true } as const;
  history.invoke(1, 0, add);
  history.fault(2, { f: 'kill', target: 'one', nodes: ['n1'] });
  history.complete(3, 0, add, { type: 'info', error: 'net-timeout' });
  history.invoke(4, 3, read);
  history.complete(5, 3, read, { type: 'ok', value: [1, null] });
  const lines = history.events.map((event) => JSON.stringify(event));
  const again = readHistoryEvents([...lines, '', ''].join('\n'), functions);
  assert.deepEqual(again.events, history.events);
  assert.deepEqual(again.lines, [1, 2, 3, 4, 5]);
  assert.equal(again.unrecognizedCount, 0);
});

test('an unrecognized nemesis event is skipped and counted', () => {
  const line = '{"process":"nemesis","type":"info","f":"kill","time":1,"value":"who knows"}';
  const { events, unrecognizedCount } = readHistoryEvents(line, functions);
  assert.deepEqual([events, unrecognizedCount], [[], 1]);
});

const invoke = '{"process":0,"type":"invoke","f":"add","key":null,"value":1}';
const malformedHistories: readonly (readonly [lines: readonly string[], pattern: RegExp])[] = [
  [['nonsense'], /line 1: /],
  [[invoke, '7', invoke], /line 2: unexpected "7" between events/],
  [[invoke, '{"type":"invoke","f":"add"}'], /line 2: process is a number in some events/],
  [['{"process":-1,"type":"ok","f":"add"}'], /line 1: process is -1, not a non-negative integer/],
  [['{"process":0,"type":"begin","f":"add"}'], /line 1: type is "begin", not one of invoke, ok/],
  [['{"process":0,"type":"invoke","f":"cas"}'], /line 1: f is "cas", not one of add, read/],
  [['{"process":0,"type":"ok","f":"add"}'], /line 1: process 0 completes add without invoking it/],
  [[invoke, invoke], /line 2: process 0 invokes add while its add of line 1 is open/],
  [
    [invoke, '{"process":0,"type":"ok","f":"read","value":1}'],
    /line 2: process 0 completes its add of line 1 as read/,
  ],
];

test('a malformed history is rejected with the line number and the problem', () => {
  for (const [lines, pattern] of malformedHistories)
    assert.throws(() => readHistoryEvents(lines.join('\n'), functions), pattern);
});
