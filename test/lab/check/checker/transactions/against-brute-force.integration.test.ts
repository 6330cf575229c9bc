/**
 * Compares the graph-based checker with brute force on small random histories. It must be sound, and for lists also
 * complete.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  checkListAppend,
  checkRwRegister,
} from '../../../../../src/lab/check/checker/transactions/check.ts';
import type {
  ListTransaction,
  RegisterTransaction,
} from '../../../../../src/lab/check/checker/transactions/transaction.ts';
import { isDeep } from '../../../../support/tiers.ts';
import { seeded } from '../random.ts';
import { hasStrictOrder } from './brute-force.ts';
import { describeTransactions } from './describe.ts';
import { type SimulationOptions, simulateHistory } from './histories.ts';

const seeds = Number(process.env['CHECKER_SEEDS'] ?? (isDeep ? 10_000 : 600));

function smallHistoryOptions(random: () => number): SimulationOptions {
  return {
    random,
    transactions: 2 + Math.floor(random() * 5),
    processes: 1 + Math.floor(random() * 4),
    keys: 1 + Math.floor(random() * 2),
    maxLength: 3,
    writesPerKey: 4,
    info: random() < 0.5 ? 0 : 0.2,
    fail: random() < 0.5 ? 0 : 0.2,
  };
}

/** Changes some reads to another version of their key: a shorter list, or the result of another read. */
function withOtherReads(random: () => number, history: ListTransaction[]): ListTransaction[] {
  const seen = new Map<string, (readonly string[])[]>();
  for (const { operations } of history) {
    for (const { kind, key, value } of operations) {
      if (kind === 'read' && value !== undefined) seen.set(key, [...(seen.get(key) ?? []), value]);
    }
  }
  return history.map((it) => ({
    ...it,
    operations: it.operations.map((step) => {
      if (step.kind !== 'read' || step.value === undefined || random() < 0.7) return step;
      const versions = seen.get(step.key) ?? [];
      const version = versions[Math.floor(random() * versions.length)] ?? [];
      const length = random() < 0.5 ? version.length : Math.floor(random() * version.length);
      return { ...step, value: version.slice(0, length) };
    }),
  }));
}

function withOtherValues(
  random: () => number,
  history: RegisterTransaction[],
): RegisterTransaction[] {
  return history.map((it) => ({
    ...it,
    operations: it.operations.map((step) => {
      if (step.kind !== 'read' || step.value === undefined || random() < 0.7) return step;
      const value = Math.floor(random() * 4);
      return { ...step, value: value === 0 ? null : String(value) };
    }),
  }));
}

test('checkListAppend rejects a history exactly when brute force finds no valid order', () => {
  let invalidCount = 0;
  for (let seed = 0; seed < seeds; seed++) {
    const random = seeded(seed);
    const history = withOtherReads(random, simulateHistory('list', smallHistoryOptions(random)));
    const result = checkListAppend(history);
    const isOrdered = hasStrictOrder('list', history);
    assert.equal(
      result.verdict,
      isOrdered ? 'valid' : 'invalid',
      `seed ${seed}
${describeTransactions(result)}
${JSON.stringify(history, null, 1)}`,
    );
    if (!isOrdered) invalidCount++;
  }
  assert.ok(
    invalidCount > seeds / 10 && invalidCount < (seeds * 9) / 10,
    `${invalidCount} are invalid`,
  );
});

test('checkRwRegister has no false positives, and finds most violations that brute force finds', () => {
  let invalidCount = 0;
  let missed = 0;
  for (let seed = 0; seed < seeds; seed++) {
    const random = seeded(seed);
    const history = withOtherValues(
      random,
      simulateHistory('register', smallHistoryOptions(random)),
    );
    const result = checkRwRegister(history);
    const isOrdered = hasStrictOrder('register', history);
    if (isOrdered) {
      assert.equal(
        result.verdict,
        'valid',
        `seed ${seed}
${describeTransactions(result)}`,
      );
    } else {
      invalidCount++;
      if (result.verdict === 'valid') missed++;
    }
  }
  assert.ok(
    invalidCount > seeds / 10 && invalidCount < (seeds * 9) / 10,
    `${invalidCount} are invalid`,
  );
  assert.ok(missed <= invalidCount / 100, `missed ${missed} of ${invalidCount} invalid histories`);
});
