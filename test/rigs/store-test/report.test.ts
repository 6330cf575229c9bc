/** A store test that finds a violation reports a minimal counterexample. */

import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { checkHistory, readHistory } from '../../../src/lab/check/checker/index.ts';
import { RunDirectory } from '../../../src/lab/run/harness/run-directory.ts';
import type { Call } from './checker/checker.ts';
import { writeReport } from './report.ts';

/** Fifty correct transactions that each read both keys and write one. */
function correctCalls(): Call[] {
  const values = new Map<string, string | null>([
    ['a', null],
    ['b', null],
  ]);
  return Array.from({ length: 50 }, (_, at): Call => {
    const key = at % 2 === 0 ? 'a' : 'b';
    const found = [values.get('a') ?? null, values.get('b') ?? null];
    const value = at % 10 === 9 ? null : `${at}.0`;
    values.set(key, value);
    return {
      id: at,
      startMs: 10 * at,
      endMs: 10 * at + 15,
      condition: null,
      reads: ['a', 'b'],
      writes: [{ key, value }],
      answer: { kind: 'ok', revision: at + 2, succeeded: true, values: found },
    };
  });
}

function report(calls: readonly Call[], violations: readonly string[]) {
  const store = mkdtempSync(join(tmpdir(), 'raftwright-report-'));
  try {
    const directory = new RunDirectory(store, 'store', new Date(0));
    const lines = writeReport({
      directory,
      names: ['n1', 'n2', 'n3'],
      facts: [],
      calls,
      violations,
      injected: [],
      startMs: 0,
      endMs: 1000,
    });
    const read = (name: string): string => readFileSync(directory.file(name), 'utf8');
    const page = lines.length === 0 ? read('report.html') : read('counterexample.html');
    return { text: lines.join('\n'), history: read('history.jsonl'), page };
  } finally {
    rmSync(store, { recursive: true });
  }
}

const verdictOf = (history: string): string => checkHistory(readHistory(history)).verdict;

test('a valid store run gets a report, and a history that the register checker accepts', () => {
  const { text, history, page } = report(correctCalls(), []);
  assert.deepEqual([text, verdictOf(history)], ['', 'valid']);
  assert.match(page, /store: 3 members/);
});

test('the counterexample of an invalid store run has only a few operations', () => {
  const late: Call = {
    id: 50,
    startMs: 600,
    endMs: 601,
    condition: null,
    reads: ['a'],
    writes: [],
    answer: { kind: 'ok', revision: 51, succeeded: true, values: ['40.0'] },
  };
  const { text, history, page } = report([...correctCalls(), late], ['a read is old']);
  assert.equal(verdictOf(history), 'invalid');
  assert.match(text, /1 of 1 key, [2-5] operations/);
  assert.match(text, /It returned "40.0"; .* can only have held "48.0"/);
  assert.match(page, /a read is old|40\.0/);
});

test('an invalid store run gets a report even if its only request is a read without a response', () => {
  const read: Call = {
    id: 0,
    startMs: 0,
    endMs: 1000,
    condition: null,
    reads: ['a'],
    writes: [],
    answer: { kind: 'unknown' },
  };
  const { text, page } = report([read], ['the store accepts no writes']);
  assert.equal(text, '');
  assert.match(page, /the store accepts no writes/);
});
