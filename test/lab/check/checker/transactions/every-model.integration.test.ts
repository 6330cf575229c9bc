/**
 * Compares the checker with a search over all version orders, on small random histories under each model. It must never
 * reject a valid history, and must reject nearly all invalid ones.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  checkListAppend,
  checkRwRegister,
} from '../../../../../src/lab/check/checker/transactions/check.ts';
import type {
  AnomalyName,
  ModelName,
} from '../../../../../src/lab/check/checker/transactions/models.ts';
import { isDeep } from '../../../../support/tiers.ts';
import { seeded } from '../random.ts';
import { describeTransactions } from './describe.ts';
import { randomHistory } from './random-histories.ts';
import { hasOrderOfVersions, type Order, type Rule } from './version-orders.ts';

const seeds = Number(process.env['CHECKER_SEEDS'] ?? (isDeep ? 1000 : 400));

const models: { readonly [model in ModelName]?: readonly [Rule, Order] } = {
  'read-uncommitted': ['writes', 'none'],
  'read-committed': ['reads', 'none'],
  'consistent-view': ['one-missed', 'none'],
  'snapshot-isolation': ['none-missed-in-a-row', 'none'],
  'repeatable-read': ['any', 'none'],
  serializable: ['any', 'none'],
  'strong-session-read-uncommitted': ['writes', 'process'],
  'strong-session-read-committed': ['reads', 'process'],
  'strong-session-snapshot-isolation': ['none-missed-in-a-row', 'process'],
  'strong-session-serializable': ['any', 'process'],
  'strong-read-uncommitted': ['writes', 'realtime'],
  'strong-read-committed': ['reads', 'realtime'],
  'strong-snapshot-isolation': ['none-missed-in-a-row', 'realtime'],
  'strict-serializable': ['any', 'realtime'],
};

/** Anomalies of single reads, which do not depend on the order and are tested elsewhere. */
const readAnomalies: readonly AnomalyName[] = [
  'garbage-read',
  'incompatible-order',
  'internal',
  'future-read',
  'G1b',
];

for (const kind of ['list', 'register'] as const) {
  for (const [name, [rule, order]] of Object.entries(models)) {
    const model = name as ModelName;
    test(`the ${kind} checker agrees with brute force over version orders under ${model}`, () => {
      let invalidCount = 0;
      let missed = 0;
      for (let seed = 0; seed < seeds; seed++) {
        const history = randomHistory(kind, seeded(seed));
        const result = (kind === 'list' ? checkListAppend : checkRwRegister)(history, [model]);
        if (readAnomalies.some((it) => it in result.counts)) continue;
        const isOrdered = hasOrderOfVersions(kind, history, rule, order);
        const description = `seed ${seed}\n${describeTransactions(result)}`;
        if (isOrdered) assert.equal(result.verdict, 'valid', description);
        else invalidCount++;
        if (!isOrdered && result.verdict === 'valid') missed++;
      }
      assert.ok(invalidCount > 0);
      assert.ok(
        missed <= invalidCount / 200,
        `missed ${missed} of ${invalidCount} invalid histories`,
      );
    });
  }
}
