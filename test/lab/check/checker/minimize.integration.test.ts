/** Tests the minimization of non-linearizable histories. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type CheckResult,
  checkHistory,
  deadEndsOf,
  type History,
  type KeyResult,
  type MinimalPart,
  minimize,
  type Operation,
  showOperation,
} from '../../../../src/lab/check/checker/index.ts';
import { readJsonlHistory } from './json-lines.ts';
import { randomHistory, seeded } from './random.ts';
import { timeline } from './timeline.ts';
import { wingGongSearch } from './wing-gong-search.ts';

type Invalid = Extract<KeyResult, { verdict: 'invalid' }>;

function firstInvalidKey({ keys }: CheckResult): Invalid | undefined {
  return keys.find((key): key is Invalid => key.verdict === 'invalid');
}

function minimal(history: History, strict = false): MinimalPart {
  const invalidKey = firstInvalidKey(checkHistory(history, { strict }));
  assert.ok(invalidKey !== undefined, 'expected a non-linearizable history');
  return minimize(invalidKey.history, invalidKey.counterexample, { strict });
}

function formatAll(operations: readonly Operation[]): string[] {
  return operations.map((it) => `${it.process}: ${showOperation(it)}`);
}

test('minimize reduces a stale read to the write it saw, the later write, and the read', () => {
  const part = minimal(
    timeline(
      '|-read-|  |-read 1-|   |-read 1-|    |-write 3-|           |-read 1-|  |-write 2-|',
      '  |-write 1-|     |-cas 1 4--x22   |---write 2---|  |-read 3-|    |-read 3-|',
    ),
  );
  // Write 3 overwrites everything before it, but the write that the read saw is restored for readability.
  assert.deepEqual(formatAll(part.history.operations), ['1: write 1', '0: write 3', '0: read 1']);
  assert.ok(part.overwrites !== null);
  assert.equal(part.leftOut, 8);
  assert.equal(part.isMinimal, true);
  assert.deepEqual(part.counterexample.possible, [{ kind: 'value', value: '3' }]);
});

test('minimize reduces a read of a never-written value to that read and the write before it', () => {
  const part = minimal(timeline('|-write 1-|  |-write 2-|  |-read 7-|'));
  assert.deepEqual(formatAll(part.history.operations), ['0: write 2', '0: read 7']);
});

test('minimize keeps the writes that a remaining operation depends on', () => {
  // The first read of 1 needs the pending write. Only the second read is invalid.
  const part = minimal(
    timeline(
      '|-------write 1----------------------------?',
      '   |-write 2-|  |-read 1-|  |-read 2-|',
    ),
  );
  assert.equal(showOperation(part.counterexample.operation), 'read 2');
  assert.deepEqual(formatAll(part.history.operations), [
    '0: write 1 (info)',
    '1: write 2',
    '1: read 1',
    '1: read 2',
  ]);
});

test('minimize keeps two compare-and-sets that both saw the same value', () => {
  const part = minimal(
    timeline('|-write 1-| |-cas 1 2-|  |-read 2-|', '               |-cas 1 3----|'),
  );
  assert.equal(part.history.operations.length, 3);
});

test('minimize keeps a failed operation if its error code is what violates linearizability in strict mode', () => {
  const part = minimal(timeline('|-write 1-|  |-read-x20'), true);
  assert.deepEqual(formatAll(part.history.operations), [
    '0: write 1',
    '0: read (key-does-not-exist)',
  ]);
});

test('a minimized random history becomes linearizable once the originally failing operation is removed', () => {
  let found = 0;
  for (let seed = 0; seed < 400; seed++) {
    const random = seeded(seed + 5000);
    const strict = random() < 0.3;
    const lines = randomHistory(seed, {
      operations: 10 + Math.floor(random() * 50),
      processes: 2 + Math.floor(random() * 5),
      values: 2 + Math.floor(random() * 4),
      info: random() * 0.2,
      refusal: random() * 0.2,
      lie: random() < 0.5 ? 0.03 : 0.2,
      reads: 0.2 + random() * 0.5,
      cas: random() * 0.4,
    });
    const invalidKey = firstInvalidKey(checkHistory(readJsonlHistory(lines), { strict }));
    if (invalidKey === undefined) continue;
    found++;
    const part = minimize(invalidKey.history, invalidKey.counterexample, { strict });
    const { operations } = part.history;
    const { operation } = part.counterexample;
    assert.equal(operation.id, invalidKey.counterexample.operation.id, `seed ${seed}`);
    assert.equal(operations.length + part.leftOut, invalidKey.history.operations.length);
    // Check that minimization created no new violation: without the failing operation, the history must be valid.
    const rest = operations.filter(({ id }) => id !== operation.id);
    const restHistory = { keys: [{ ...part.history, operations: rest }] };
    assert.equal(checkHistory(restHistory, { strict }).verdict, 'valid', `seed ${seed}`);
    // Cross-check with the reference search, which ignores failed operations.
    if (!strict)
      assert.equal(
        wingGongSearch(operations, () => false),
        false,
        `seed ${seed}`,
      );
    assert.ok(part.isMinimal);
  }
  assert.ok(found > 100, `only ${found} histories were not linearizable`);
});

test('deadEndsOf lists each attempted order of a minimized history, with the operations that cannot follow it', () => {
  const { history } = minimal(
    timeline('|-write 1-| |-cas 1 2-|  |-read 2-|', '               |-cas 1 3----|'),
  );
  const ends = deadEndsOf(history.operations, false);
  assert.deepEqual(
    ends?.map(({ order, stuck }) => [order.map(showOperation), stuck.map(showOperation)]),
    [
      [['write 1', 'cas 1 to 2'], ['cas 1 to 3']],
      [['write 1', 'cas 1 to 3'], ['cas 1 to 2']],
    ],
  );
  const many = timeline('|-write 1-| |-write 2-| |-write 3-| |-write 4-| |-write 5-| |-write 6-|');
  const more = [...(many.keys[0]?.operations ?? [])];
  assert.equal(deadEndsOf([...more, ...more], false), null, 'too many operations to list orders');
});

test('minimize stops at its work limit, and marks the result as not minimal', () => {
  const lines = randomHistory(3, {
    operations: 300,
    processes: 5,
    values: 3,
    info: 0,
    refusal: 0,
    lie: 0.02,
    reads: 0.6,
    cas: 0.1,
  });
  const invalidKey = firstInvalidKey(checkHistory(readJsonlHistory(lines)));
  assert.ok(invalidKey !== undefined);
  const few = minimize(invalidKey.history, invalidKey.counterexample, {
    strict: false,
    maxWork: 1,
  });
  const all = minimize(invalidKey.history, invalidKey.counterexample, { strict: false });
  assert.equal(few.isMinimal, false);
  assert.ok(few.history.operations.length >= all.history.operations.length);
  assert.equal(few.counterexample.operation.id, all.counterexample.operation.id);
});
