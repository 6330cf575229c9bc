import assert from 'node:assert/strict';
import { test } from 'node:test';
import { asLogIndex, asTerm } from '../../src/raft/index.ts';
import { createLog, trailingBaseIndex } from '../../src/raft/log.ts';

test('the trailing entries kept before a snapshot are limited by count and by size', () => {
  const base = { index: asLogIndex(10), term: asTerm(1) };
  const entries = [11, 12, 13, 14, 15].map((index) => ({
    kind: 'command' as const,
    index: asLogIndex(index),
    term: asTerm(1),
    command: '',
    bytes: 10 * (index - 10),
  }));
  const log = createLog(entries, base);
  const before = (maxEntries: number, maxBytes: number): number =>
    trailingBaseIndex(log, asLogIndex(14), maxEntries, maxBytes);
  assert.equal(before(2, 1e9), 12);
  assert.equal(before(100, 1e9), 10);
  assert.equal(before(0, 1e9), 14);
  assert.equal(before(100, 75), 12);
  assert.equal(before(100, 39), 14);
});
