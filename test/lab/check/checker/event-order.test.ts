/** Tests that history parsers reject concatenated runs and out-of-order events, but tolerate small timestamp skew. */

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

function assertRejected(text: string, pattern: RegExp): void {
  for (const read of readers) assert.throws(() => read(text), pattern);
}

test('history parsers reject two runs in one file', () => {
  const run: readonly Event[] = [
    [0, 'invoke', 5],
    [0, 'ok', 7],
  ];
  assertRejected(
    events(...run, ...run),
    /line 3: time 5 appears after 7 of line 2; a history must contain a single run/,
  );
});

test('history parsers reject concatenated per-client logs', () => {
  const text = events([0, 'invoke', 5], [0, 'ok', 7], [1, 'invoke', 1], [1, 'ok', 4]);
  assertRejected(text, /line 4: time 4 appears after 5 of line 1/);
});

test('history parsers reject events whose indexes decrease', () => {
  const text = events([0, 'invoke', 0, 0], [1, 'invoke', 0, 2], [0, 'ok', 0, 1]);
  assertRejected(text, /line 3: index 1 appears after 2/);
});

test('history parsers accept timestamps that are slightly out of order across clients', () => {
  const text = events(
    [0, 'invoke', 5],
    [1, 'invoke', 4],
    [0, 'ok', 8],
    [2, 'invoke', 7],
    [1, 'ok', 6],
  );
  for (const read of readers) assert.doesNotThrow(() => read(text));
});
