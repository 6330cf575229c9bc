import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkHistory, type Operation } from '../../../../src/lab/check/checker/index.ts';
import { registerOf } from '../../../../src/lab/check/checker/register.ts';
import { search, type Tuning } from '../../../../src/lab/check/checker/search.ts';
import { scheduleOf } from '../../../../src/lab/check/checker/segments.ts';
import { deepTest } from '../../../support/tiers.ts';
import { readJsonlHistory } from './json-lines.ts';
import { isLinearizable } from './oracle.ts';
import { randomHistory, seeded } from './random.ts';

const HISTORIES = 3000;

function smallHistory(seed: number): readonly Operation[] {
  const random = seeded(seed * 7919 + 1);
  const lines = randomHistory(seed, {
    operations: 3 + Math.floor(random() * 6),
    processes: 1 + Math.floor(random() * 4),
    values: 1 + Math.floor(random() * 3),
    info: random() * 0.4,
    refusal: random() * 0.2,
    lie: random() < 0.3 ? 0 : random() * 0.5,
    reads: random() * 0.6,
    cas: random() * 0.6,
  });
  return readJsonlHistory(lines).keys.flatMap((it) => it.operations);
}

/** Generates a history with many indeterminate operations, so that the search has many choices. */
function indeterminateHistory(seed: number): readonly Operation[] {
  const lines = randomHistory(seed, {
    operations: 60,
    processes: 8,
    values: 4,
    info: 0.3,
    refusal: 0,
    lie: seed % 2 === 0 ? 0 : 0.1,
    reads: 0.4,
    cas: 0.4,
  });
  return readJsonlHistory(lines).keys.flatMap((it) => it.operations);
}

for (const strict of [false, true]) {
  test(`checkHistory agrees with brute force on ${HISTORIES} small histories (strict: ${strict})`, () => {
    const counts = { valid: 0, invalid: 0, unknown: 0 };
    for (let seed = 0; seed < HISTORIES; seed += 1) {
      const operations = smallHistory(seed);
      const result = checkHistory({ keys: [{ key: 'k', operations }] }, { strict });
      const expected = isLinearizable(operations, strict) ? 'valid' : 'invalid';
      assert.equal(result.verdict, expected, `seed ${seed}`);
      counts[expected] += 1;
    }
    assert.ok(
      counts.valid > HISTORIES / 4 && counts.invalid > HISTORIES / 10,
      JSON.stringify(counts),
    );
  });
}

deepTest(
  'the linearizability beam search agrees with an exhaustive search, even with the narrowest beam',
  () => {
    const exhaustive: Tuning = {
      levels: 0,
      width: 1,
      widthFactor: 1,
      backtrackSegments: 1,
      backtrackFactor: 2,
      refutationBudget: 20,
      refutationFactor: 4,
      savedStates: 1,
    };
    const narrowBeam = { ...exhaustive, levels: 3 };
    const counts = { ordered: 0, contradiction: 0, harder: 0 };
    for (let seed = 0; seed < 500; seed += 1) {
      const segments = scheduleOf(registerOf(indeterminateHistory(seed), {}).steps);
      const expected = search(segments, 1_000_000, exhaustive);
      const found = search(segments, 1_000_000, narrowBeam);
      assert.ok(expected.kind !== 'exhausted');
      assert.equal(found.kind, expected.kind, `seed ${seed}`);
      if (found.kind !== 'ordered') {
        assert.ok(expected.kind === 'contradiction');
        assert.equal(found.segment, expected.segment, `seed ${seed}`);
      }
      counts[expected.kind] += 1;
      if (found.configurations > expected.configurations) counts.harder += 1;
    }
    assert.ok(Math.min(...Object.values(counts)) > 50, JSON.stringify(counts));
  },
);
