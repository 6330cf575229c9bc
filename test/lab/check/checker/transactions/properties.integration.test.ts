/** Property tests: random histories of a serial store are always valid, and mutations of them are detected. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  checkListAppend,
  checkRwRegister,
} from '../../../../../src/lab/check/checker/transactions/check.ts';
import type { Transaction } from '../../../../../src/lab/check/checker/transactions/transaction.ts';
import { deepTest, isDeep } from '../../../../support/tiers.ts';
import { seeded } from '../random.ts';
import { describeTransactions } from './describe.ts';
import { type SimulationOptions, simulateHistory } from './histories.ts';

const seeds = Number(process.env['CHECKER_SEEDS'] ?? (isDeep ? 400 : 30));

function randomOptions(random: () => number, maxTransactions: number): SimulationOptions {
  return {
    random,
    transactions: 1 + Math.floor(random() * maxTransactions),
    processes: 1 + Math.floor(random() * 12),
    keys: 1 + Math.floor(random() * 8),
    maxLength: 1 + Math.floor(random() * 6),
    writesPerKey: 1 + Math.floor(random() * 40),
    info: random() < 0.5 ? 0 : random() * 0.3,
    fail: random() < 0.5 ? 0 : random() * 0.5,
  };
}

test('histories of a strictly serializable store are valid under every model', () => {
  for (let seed = 0; seed < seeds; seed++) {
    const lists = checkListAppend(simulateHistory('list', randomOptions(seeded(seed), 400)));
    assert.deepEqual(lists.found, [], `seed ${seed}\n${describeTransactions(lists)}`);
    assert.equal(lists.verdict, 'valid');
    const registers = simulateHistory('register', randomOptions(seeded(seed), 400));
    for (const models of [
      ['strict-serializable'],
      ['serializable'],
      ['read-uncommitted'],
    ] as const) {
      const result = checkRwRegister(registers, models);
      assert.deepEqual(result.found, [], `seed ${seed}\n${describeTransactions(result)}`);
      assert.equal(result.verdict, 'valid');
    }
  }
});

/** Injects an anomaly into one transaction of a history. Returns undefined if no transaction is suitable. */
type Mutation<R> = (
  history: readonly Transaction<R>[],
  random: () => number,
) => readonly Transaction<R>[] | undefined;

/** Replaces one eligible read of a successful transaction. */
function mutateRead<R>(
  history: readonly Transaction<R>[],
  random: () => number,
  change: (value: R, key: string, transaction: Transaction<R>) => R | undefined,
): readonly Transaction<R>[] | undefined {
  const candidates = history.flatMap((it, at) =>
    it.operations.flatMap((step, stepAt) => {
      if (it.outcome !== 'ok' || step.kind !== 'read' || step.value === undefined) return [];
      // Skip reads after the transaction's own write, which would be `internal` anomalies.
      const isOwn = it.operations.slice(0, stepAt).some(({ key }) => key === step.key);
      const value = isOwn ? undefined : change(step.value, step.key, it);
      return value === undefined ? [] : [{ at, stepAt, value }];
    }),
  );
  const candidate = candidates[Math.floor(random() * candidates.length)];
  if (candidate === undefined) return undefined;
  return history.map((it, at) => ({
    ...it,
    operations: it.operations.map((step, stepAt) =>
      at === candidate.at && stepAt === candidate.stepAt && step.kind === 'read'
        ? { ...step, value: candidate.value }
        : step,
    ),
  }));
}

/** Whether the writer of an element had ended before the transaction began. */
function hadEnded(
  history: readonly Transaction<unknown>[],
  key: string,
  value: string,
  it: Transaction<unknown>,
): boolean {
  const writer = history.find(({ operations }) =>
    operations.some((step) => step.kind === 'write' && step.key === key && step.value === value),
  );
  return writer?.outcome === 'ok' && (writer.completed?.rank ?? Infinity) < it.invoked.rank;
}

const listMutations: { readonly [what: string]: Mutation<readonly string[]> } = {
  'a read misses the last element, although its append had completed': (history, random) =>
    mutateRead(history, random, (value, key, it) =>
      value.length > 0 && hadEnded(history, key, value.at(-1) ?? '', it)
        ? value.slice(0, -1)
        : undefined,
    ),
  'a read is empty after a completed append': (history, random) =>
    mutateRead(history, random, (value, key, it) =>
      value.some((element) => hadEnded(history, key, element, it)) ? [] : undefined,
    ),
  'a read misses a middle element, although its append had completed': (history, random) =>
    mutateRead(history, random, (value, key, it) => {
      const position = Math.floor(random() * (value.length - 1));
      const isSure = value.length > 1 && hadEnded(history, key, value[position] ?? '', it);
      return isSure ? value.toSpliced(position, 1) : undefined;
    }),
  'a read returns two elements in swapped order': (history, random) =>
    mutateRead(history, random, (value, key, it) => {
      const [a, b] = value.slice(-2);
      // Two concurrent appends may have either order, unless another read saw the opposite one.
      if (a === undefined || b === undefined || !hadEnded(history, key, b, it)) return undefined;
      const others = history.filter((other) => other !== it && other.outcome === 'ok');
      const isSeen = others.some(({ operations }) =>
        operations.some(
          (step) => step.kind === 'read' && step.key === key && step.value?.includes(b) === true,
        ),
      );
      return isSeen ? [...value.slice(0, -2), b, a] : undefined;
    }),
  'a read returns an element twice': (history, random) =>
    mutateRead(history, random, (value) =>
      value.length > 0 ? [...value, value[0] ?? ''] : undefined,
    ),
  'a read returns an element that was never appended': (history, random) =>
    mutateRead(history, random, (value) => [...value, 'made up']),
  'an observed transaction is marked as failed': (history, random) => {
    const seen = history.filter(
      (it) =>
        it.outcome === 'ok' &&
        it.operations.some(
          (step) =>
            step.kind === 'write' &&
            history.some(
              (other) =>
                other !== it &&
                other.outcome === 'ok' &&
                other.operations.some(
                  (read) =>
                    read.kind === 'read' &&
                    read.key === step.key &&
                    read.value?.includes(step.value) === true,
                ),
            ),
        ),
    );
    const failed = seen[Math.floor(random() * seen.length)];
    if (failed === undefined) return undefined;
    return history.map((it) => (it === failed ? { ...it, outcome: 'fail' as const } : it));
  },
};

testMutations(
  'lists',
  listMutations,
  (options) => simulateHistory('list', options),
  checkListAppend,
);

const registerMutations: { readonly [what: string]: Mutation<string | null> } = {
  'a read is empty after a completed write': (history, random) =>
    mutateRead(history, random, (value, key, it) =>
      value !== null && hadEnded(history, key, value, it) ? null : undefined,
    ),
  'a read returns a value that a completed transaction had overwritten': (history, random) =>
    mutateRead(history, random, (value, key, it) => {
      if (value === null || !hadEnded(history, key, value, it)) return undefined;
      const writer = history.find(({ operations }) =>
        operations.some(
          (step) => step.kind === 'write' && step.key === key && step.value === value,
        ),
      );
      const before = writer?.operations.find(
        (step) => step.key === key && step.kind === 'read' && step.value !== value,
      );
      const first = writer?.operations.find((step) => step.key === key);
      return before?.kind === 'read' && before === first ? before.value : undefined;
    }),
  'a read returns a value that was never written': (history, random) =>
    mutateRead(history, random, () => 'made up'),
};

testMutations(
  'registers',
  registerMutations,
  (options) => simulateHistory('register', options),
  checkRwRegister,
);

/** Tests that each mutation makes a valid history invalid. */
function testMutations<Read>(
  kind: string,
  mutations: { readonly [what: string]: Mutation<Read> },
  simulate: (options: SimulationOptions) => readonly Transaction<Read>[],
  check: (history: readonly Transaction<Read>[]) => { readonly verdict: string },
): void {
  for (const [what, mutate] of Object.entries(mutations)) {
    test(`the checker for ${kind} detects that ${what}`, () => {
      let mutatedCount = 0;
      for (let seed = 0; seed < seeds; seed++) {
        const random = seeded(seed);
        const changed = mutate(simulate(randomOptions(random, 100)), random);
        if (changed === undefined) continue;
        mutatedCount++;
        assert.equal(check(changed).verdict, 'invalid', `seed ${seed}`);
      }
      assert.ok(mutatedCount > seeds / 4, `${mutatedCount} of ${seeds}`);
    });
  }
}

deepTest(
  'the transaction checker decides valid and invalid histories of 50,000 transactions',
  () => {
    const options = {
      ...randomOptions(seeded(1), 1),
      transactions: 50_000,
      processes: 20,
      keys: 10,
    };
    const history = simulateHistory('list', {
      ...options,
      maxLength: 4,
      writesPerKey: 16,
      random: seeded(2),
    });
    assert.equal(checkListAppend(history).verdict, 'valid');
    // Make every read lag by two elements, which creates one strongly connected component of about 10,000 transactions.
    const behind = history.map((it) => ({
      ...it,
      operations: it.operations.map((step) =>
        step.kind === 'read' && step.value !== undefined
          ? { ...step, value: step.value.slice(0, -2) }
          : step,
      ),
    }));
    const result = checkListAppend(behind);
    assert.ok(result.figures.largestComponent > 10_000);
    assert.ok('G-single-realtime' in result.counts);
  },
);
