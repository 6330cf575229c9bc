/** Simulates a few seeds. Set SIMULATION_SEEDS=17..17 to choose them, or use `make soak SEEDS=1..100000` for many. */

import assert from 'node:assert/strict';
import { availableParallelism } from 'node:os';
import { test } from 'node:test';
import type { SeedResult } from '../../../../src/lab/simulate/raft/run-seed.ts';
import { soak } from '../../../../src/lab/simulate/raft/soak.ts';
import { deepTest, isDeep } from '../../../support/tiers.ts';

const [from = 1, to = from] = (process.env['SIMULATION_SEEDS'] ?? (isDeep ? '1..500' : '1..4'))
  .split('..')
  .map(Number);

test(`simulation seeds ${from} to ${to} find no violation`, async () => {
  const results: SeedResult[] = [];
  await soak({
    from,
    to,
    jobs: availableParallelism(),
    changes: {},
    maxFailures: 1,
    onResult: (result) => results.push(result),
  });
  for (const { seed, verdict, violation } of results) {
    assert.equal(violation, null, `raftwright simulate --seed ${seed}: ${violation?.rule}`);
    assert.equal(verdict, 'valid', `raftwright simulate --seed ${seed} is inconclusive`);
  }
  assert.equal(results.length, to - from + 1);
  // The runs must exercise enough elections, crashes and operations to be meaningful.
  const sum = (count: keyof SeedResult['counts']): number =>
    results.reduce((total, { counts }) => total + counts[count], 0);
  assert.ok(sum('elections') > 2 * results.length, `${sum('elections')} elections`);
  assert.ok(sum('crashes') > 2 * results.length, `${sum('crashes')} crashes`);
  assert.ok(sum('committed') > 50 * results.length, `${sum('committed')} entries committed`);
  assert.ok(sum('ok') > 100 * results.length, `${sum('ok')} operations ok`);
});

deepTest('a simulation seed produces the same run regardless of which thread runs it', async () => {
  const hashes = async (jobs: number): Promise<string[]> => {
    const results: SeedResult[] = [];
    await soak({
      from: 1,
      to: 6,
      jobs,
      changes: { faultyMs: 500 },
      maxFailures: 1,
      onResult: (result) => results.push(result),
    });
    return results.sort((a, b) => a.seed - b.seed).map(({ traceHash }) => traceHash);
  };
  assert.deepEqual(await hashes(2), await hashes(1));
});
