import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkHistory } from '../../../../src/lab/check/checker/index.ts';
import { isDeep } from '../../../support/tiers.ts';
import { readJsonlHistory } from './json-lines.ts';
import { isLinearizable } from './oracle.ts';
import { randomHistory } from './random.ts';
import { type InjectedAnomaly, simulatedHistory } from './simulated.ts';
import { wingGongSearch } from './wing-gong-search.ts';

const never = (): boolean => false;

test('the reference Wing-Gong search agrees with brute force on 1,000 small histories', () => {
  const counts = { valid: 0, invalid: 0 };
  for (let seed = 0; seed < 1000; seed += 1) {
    const load = { operations: 7, processes: 3, values: 2, refusal: 0.1, reads: 0.4, cas: 0.3 };
    const lines = randomHistory(seed, { ...load, info: 0.2, lie: seed % 2 === 0 ? 0 : 0.3 });
    const operations = readJsonlHistory(lines).keys[0]?.operations ?? [];
    const expected = isLinearizable(operations, false);
    assert.equal(wingGongSearch(operations, never), expected, `seed ${seed}`);
    counts[expected ? 'valid' : 'invalid'] += 1;
  }
  assert.ok(counts.valid > 500 && counts.invalid > 100, JSON.stringify(counts));
});

const histories = isDeep ? 900 : 200;

test(`the checker agrees with the reference Wing-Gong search on ${histories} histories of 100 operations`, () => {
  const counts = { valid: 0, invalid: 0, unknown: 0 };
  const anomalies: readonly (InjectedAnomaly | undefined)[] = [
    undefined,
    'stale read',
    'double cas',
  ];
  for (let seed = 0; seed < histories; seed += 1) {
    const anomaly = anomalies[seed % 3];
    const lines = simulatedHistory({
      seed,
      operations: 100,
      clients: 3 + (seed % 5),
      values: seed % 4 < 2 ? 5 : 20,
      reads: seed % 2 === 0 ? 0.3 : 0.6,
      cas: 0.3,
      info: seed % 5 === 0 ? 0.05 : 0,
      ...(anomaly === undefined ? {} : { anomaly }),
    });
    if (lines === undefined) continue;
    const history = readJsonlHistory(lines);
    const expected = wingGongSearch(history.keys[0]?.operations ?? [], never);
    // The reference ignores the errors of failed operations.
    const { verdict } = checkHistory(history, { strict: false });
    assert.equal(verdict, expected ? 'valid' : 'invalid', `seed ${seed}`);
    counts[verdict] += 1;
  }
  assert.ok(counts.valid > histories / 5 && counts.invalid > histories / 9, JSON.stringify(counts));
});
