/** Runs table-driven tests that each pair a transaction history with its expected anomalies. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { TransactionsResult } from '../../../../../src/lab/check/checker/transactions/check.ts';
import type { ModelName } from '../../../../../src/lab/check/checker/transactions/models.ts';
import { describeTransactions } from './describe.ts';

export interface Scenario {
  readonly title: string;
  /** One transaction per line: its start and end positions, and its operations. */
  readonly history: readonly string[];
  /** The expected anomalies, most severe first. */
  readonly anomalies: readonly string[];
  /** The expected explanation of the first anomaly, starting at its first transaction. For a cycle, its edges. */
  readonly explanation?: readonly string[];
  readonly models?: readonly ModelName[];
  /** The expected verdict. Defaults to `invalid` if any anomaly is expected. */
  readonly verdict?: 'valid' | 'invalid';
}

/** Registers a test for each scenario. `subject` is the prefix of the test names. */
export function testScenarios(
  subject: string,
  scenarios: readonly Scenario[],
  check: (history: readonly string[], models?: readonly ModelName[]) => TransactionsResult,
): void {
  for (const { title, history, anomalies, explanation = [], models, verdict } of scenarios) {
    test(`${subject} ${title}`, () => {
      const result = check(history, models);
      const description = describeTransactions(result);
      const names = [...new Set(result.found.map(({ anomaly }) => anomaly.name))];
      assert.deepEqual(names, anomalies, description);
      assert.equal(
        result.verdict,
        verdict ?? (anomalies.length > 0 ? 'invalid' : 'valid'),
        description,
      );
      for (const line of explanation)
        assert.ok(description.includes(`\n  ${line}`), `${line}\n${description}`);
    });
  }
}
