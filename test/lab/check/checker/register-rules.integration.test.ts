/** Options for the initial value of registers, and for reads of null. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkHistory, type History } from '../../../../src/lab/check/checker/index.ts';
import { readJsonlHistory } from './json-lines.ts';
import { randomHistory } from './random.ts';

const seeds = Array.from({ length: 300 }, (_, seed) => seed);

function linesOf(seed: number): readonly string[] {
  const load = { operations: 12, processes: 4, values: 3, info: 0.1, refusal: 0.1 };
  return randomHistory(seed, { ...load, lie: 0.1, reads: 0.5, cas: 0.3 });
}

test('the initialValue option is equivalent to a write at the start of the history', () => {
  const counts = { valid: 0, invalid: 0, unknown: 0 };
  for (const seed of seeds) {
    const lines = linesOf(seed);
    const { key } = JSON.parse(lines[0] ?? '{}');
    const write = { process: 1000, f: 'write', key, value: 1 };
    const first = ['invoke', 'ok'].map((type) => JSON.stringify({ type, ...write }));
    for (const strict of [false, true]) {
      const started = checkHistory(readJsonlHistory(lines), { strict, initialValue: '1' });
      const written = checkHistory(readJsonlHistory([...first, ...lines]), { strict });
      assert.equal(started.verdict, written.verdict, `seed ${seed}, strict ${strict}`);
      counts[started.verdict] += 1;
    }
  }
  assert.ok(counts.valid > 50 && counts.invalid > 50, JSON.stringify(counts));
});

test('the ignoreNullReads option is equivalent to removing all reads of null', () => {
  let differences = 0;
  for (const seed of seeds) {
    const history = readJsonlHistory(linesOf(seed));
    const rest: History = {
      keys: history.keys.map((key) => ({
        ...key,
        operations: key.operations.filter(
          (it) => it.f !== 'read' || it.outcome !== 'ok' || it.value !== null,
        ),
      })),
    };
    const { verdict } = checkHistory(history, { initialValue: '1', ignoreNullReads: true });
    assert.equal(verdict, checkHistory(rest, { initialValue: '1' }).verdict, `seed ${seed}`);
    if (verdict !== checkHistory(history, { initialValue: '1' }).verdict) differences += 1;
  }
  assert.ok(differences > 0);
});
