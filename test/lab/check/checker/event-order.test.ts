/** Several runs in one file, and events out of order, are refused; small differences of clocks are not. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readHistory } from '../../../../src/lab/check/checker/read-history.ts';
import { readHistoryEvents } from '../../../../src/lab/run/recorded/history-events.ts';

type Event = readonly [process: number, type: string, time: number, index?: number];

const events = (...all: readonly Event[]): string =>
  all
    .map(([process, type, time, index]) => {
      const position = index === undefined ? '' : `, :index ${index}`;
      return `{:process ${process}, :type :${type}, :f :read, :value nil, :time ${time}${position}}`;
    })
    .join('\n');

const readers = [
  (text: string): unknown => readHistory(text),
  (text: string): unknown => readHistoryEvents(text, ['add', 'read']),
];

function assertRefused(text: string, fault: RegExp): void {
  for (const read of readers) assert.throws(() => read(text), fault);
}

test('two runs in one file are refused', () => {
  const run: readonly Event[] = [
    [0, 'invoke', 5],
    [0, 'ok', 7],
  ];
  assertRefused(
    events(...run, ...run),
    /line 3: time 5 stands after 7 of line 2; a history is one run/,
  );
});

test('the logs of clients, one after the other, are refused', () => {
  const text = events([0, 'invoke', 5], [0, 'ok', 7], [1, 'invoke', 1], [1, 'ok', 4]);
  assertRefused(text, /line 4: time 4 stands after 5 of line 1/);
});

test('events that are not in the order of their index are refused', () => {
  const text = events([0, 'invoke', 0, 0], [1, 'invoke', 0, 2], [0, 'ok', 0, 1]);
  assertRefused(text, /line 3: index 1 stands after 2/);
});

test('clients may take the time some moments before they write the event', () => {
  const text = events(
    [0, 'invoke', 5],
    [1, 'invoke', 4],
    [0, 'ok', 8],
    [2, 'invoke', 7],
    [1, 'ok', 6],
  );
  for (const read of readers) assert.doesNotThrow(() => read(text));
});
