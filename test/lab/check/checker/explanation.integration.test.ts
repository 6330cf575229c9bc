/** Checks every claim in the explanation of a non-linearizable register against brute force. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type Contents,
  type Counterexample,
  checkHistory,
  deadEndsOf,
  type KeyHistory,
  minimize,
  type Operation,
  showContents,
} from '../../../../src/lab/check/checker/index.ts';
import { possibleStates } from '../../../../src/lab/check/checker/possible.ts';
import { registerOf } from '../../../../src/lab/check/checker/register.ts';
import { readJsonlHistory } from './json-lines.ts';
import {
  apply,
  endOf,
  finalContents,
  isDeterminate,
  nextOf,
  relevantOf,
  truncateHistory,
} from './oracle.ts';
import { randomHistory, seeded } from './random.ts';

const [firstSeed, seeds] = [0, 1500];

interface InvalidHistory {
  readonly history: KeyHistory;
  readonly counterexample: Counterexample;
  readonly message: string;
}

function* invalidHistories(strict: boolean): Generator<InvalidHistory> {
  let count = 0;
  for (let seed = firstSeed; seed < firstSeed + seeds; seed += 1) {
    const random = seeded(seed * 7919 + 1);
    const lines = randomHistory(seed, {
      operations: 3 + Math.floor(random() * 16),
      processes: 1 + Math.floor(random() * 5),
      values: 2 + Math.floor(random() * 6),
      info: random() * 0.3,
      refusal: random() * 0.2,
      lie: 0.05 + random() * 0.3,
      reads: random() * 0.5,
      cas: random() * 0.5,
    });
    const [key] = checkHistory(readJsonlHistory(lines), { strict }).keys;
    if (key?.verdict !== 'invalid') continue;
    count += 1;
    yield { ...key, message: `seed ${seed}` };
  }
  assert.ok(count > seeds / 4, `only ${count} histories were not linearizable`);
}

for (const strict of [false, true]) {
  const mode = `(strict: ${strict})`;

  test(`a counterexample blames the first violation, and shows a valid order before it ${mode}`, () => {
    for (const it of invalidHistories(strict)) {
      assertIsEarliest(it, strict);
      assertIsOrder(it, strict);
    }
  });

  test(`a counterexample lists exactly the values that the register could have held ${mode}`, () => {
    for (const it of invalidHistories(strict)) {
      assert.deepEqual(namesOf(it.counterexample.possible), possibleIn(it, strict), it.message);
    }
  });

  test(`no possible value is omitted when the work limit is reached ${mode}`, () => {
    for (const it of invalidHistories(strict)) {
      const { steps, contents } = registerOf(it.history.operations, { strict });
      const stepsOf = (operation: Operation) => steps.filter((s) => s.operation === operation);
      const [impossible] = stepsOf(it.counterexample.operation);
      assert.ok(impossible !== undefined);
      const ordering = it.counterexample.ordering.flatMap(({ operation }) => stepsOf(operation));
      const expected = possibleIn(it, strict);
      for (const maxWork of [0, 10, 30]) {
        const states = possibleStates(steps, impossible, ordering, maxWork);
        const listed = namesOf(states.flatMap((state) => contents[state] ?? []));
        const omitted = expected.filter((value) => !listed.includes(value));
        assert.deepEqual(omitted, [], it.message);
      }
    }
  });

  test(`a minimized counterexample blames the same operation, and explains its own history ${mode}`, () => {
    for (const { history, counterexample, message } of invalidHistories(strict)) {
      const part = { ...minimize(history, counterexample, { strict }), message };
      assert.equal(part.counterexample.operation.id, counterexample.operation.id, message);
      assertIsEarliest(part, strict);
      assertIsOrder(part, strict);
      assert.deepEqual(namesOf(part.counterexample.possible), possibleIn(part, strict), message);
    }
  });

  test(`deadEndsOf lists exactly the orders that no operation can extend ${mode}`, () => {
    for (const { history, counterexample, message } of invalidHistories(strict)) {
      const { operations } = minimize(history, counterexample, { strict }).history;
      const listed = deadEndsOf(operations, strict)?.map(({ order, holds, stuck }) =>
        describeDeadEnd(order, holds, stuck),
      );
      if (listed === undefined) continue;
      const expected = allDeadEnds([], { kind: 'absent' }, relevantOf(operations, strict));
      assert.deepEqual(listed.sort(), expected.sort(), message);
    }
  });
}

function namesOf(values: readonly Contents[]): string[] {
  return [...new Set(values.map(showContents))].sort();
}

/** Returns the values that the register can hold just before the impossible operation completes. */
function possibleIn({ history, counterexample }: InvalidHistory, strict: boolean): string[] {
  const { operation } = counterexample;
  const others = history.operations.filter((it) => it !== operation);
  return namesOf(finalContents(truncateHistory(others, endOf(operation)), strict));
}

/** Asserts that the history is linearizable just before the impossible operation completes, but not just after. */
function assertIsEarliest(
  { history, counterexample, message }: InvalidHistory,
  strict: boolean,
): void {
  const rank = endOf(counterexample.operation);
  assert.notDeepEqual(
    finalContents(truncateHistory(history.operations, rank - 1), strict),
    [],
    message,
  );
  assert.deepEqual(finalContents(truncateHistory(history.operations, rank), strict), [], message);
}

/** Asserts that the order contains all earlier completed operations, and respects real time and register semantics. */
function assertIsOrder(
  { history, counterexample, message }: InvalidHistory,
  strict: boolean,
): void {
  const end = endOf(counterexample.operation);
  let rest = relevantOf(history.operations, strict).filter(
    (it) => it !== counterexample.operation && it.invoked.rank < end,
  );
  let contents: Contents = { kind: 'absent' };
  for (const { operation, leaves } of counterexample.ordering) {
    assert.ok(nextOf(rest).includes(operation), `${message}: ${operation.id} cannot come next`);
    assert.deepEqual(apply(operation, contents), leaves, `${message}: ${operation.id}`);
    rest = rest.filter((it) => it !== operation);
    contents = leaves;
  }
  const missing = rest.filter((it) => endOf(it) < end);
  assert.deepEqual(missing, [], message);
}

function allDeadEnds(order: Operation[], holds: Contents, rest: Operation[]): string[] {
  const next = nextOf(rest);
  const longer = next.flatMap((operation) => {
    const after = apply(operation, holds);
    const others = rest.filter((it) => it !== operation);
    return after === undefined ? [] : allDeadEnds([...order, operation], after, others);
  });
  return longer.length > 0 ? longer : [describeDeadEnd(order, holds, next.filter(isDeterminate))];
}

function describeDeadEnd(
  order: readonly Operation[],
  holds: Contents,
  stuck: readonly Operation[],
): string {
  return JSON.stringify([order.map(({ id }) => id), holds, stuck.map(({ id }) => id)]);
}
