/** Tests how the last events of a failing run are printed when it cannot be converted to a scenario. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { TraceEvent } from '../../../../src/lab/simulate/raft/trace.ts';
import { formatEvents } from '../../../../src/lab/simulate/shrinking/format-events.ts';

function notes(...texts: readonly string[]): TraceEvent[] {
  return texts.map((text, at) => ({
    timeMs: 100 * at,
    kind: 'fault',
    fault: 'note',
    phase: 'moment',
    nodes: [],
    text,
  }));
}

function formatted(events: readonly TraceEvent[], count = 100): string[] {
  const lines = formatEvents(events, count).trimEnd().split('\n');
  return lines.map((line) => line.replace('fault: note: ', ''));
}

test('formatEvents collapses repeated pairs of events, and prints their count', () => {
  const tries = [1, 2, 3, 4].flatMap((n) => [`asked (request ${n})`, `no request ${n}`]);
  assert.deepEqual(formatted(notes('begins', ...tries, 'ends')), [
    '0.0000 begins',
    '(3 earlier repetitions omitted)',
    '0.7000 asked (request 4)',
    '0.8000 no request 4',
    '0.9000 ends',
  ]);
  assert.deepEqual(formatted(notes(...tries)).slice(0, 1), ['(3 earlier repetitions omitted)']);
});

test('formatEvents does not collapse events that match only partly', () => {
  const texts = ['a', 'b', 'a', 'c', 'b', 'c', 'd'];
  const lines = formatted(notes(...texts));
  assert.deepEqual(
    lines.map((line) => line.slice(-1)),
    texts,
  );
});

test('formatEvents prints only the requested number of last lines', () => {
  assert.deepEqual(formatted(notes('a', 'b', 'c', 'd'), 2), ['0.2000 c', '0.3000 d']);
});
