import assert from 'node:assert/strict';
import { test } from 'node:test';
import { awaited, runSteps, type Steps, until } from '../../../src/store/mvcc/steps.ts';

/** Awaits each of the values in turn, and returns the outcomes. */
function* collect(values: readonly unknown[]): Steps<unknown[]> {
  const seen: unknown[] = [];
  for (const value of values) {
    try {
      seen.push(yield* awaited(value));
    } catch (error) {
      seen.push(`caught ${error}`);
    }
  }
  return seen;
}

test('runSteps returns synchronously if no step yields a promise', () => {
  assert.deepEqual(
    runSteps(collect([1, null]), () => null),
    [1, null],
  );
});

test('runSteps resumes a generator with the awaited value, and throws a rejection into the generator', async () => {
  const steps = collect([Promise.reject('a fault'), Promise.resolve(1), null]);
  assert.deepEqual(await runSteps(steps, () => null), ['caught a fault', 1, null]);
});

test("runSteps calls the pause callback after each step, and throws the callback's error into the generator", async () => {
  const pauses = [null, Promise.resolve(), Promise.resolve(), 'at once', Promise.reject('later')];
  const pause = (): Promise<void> | null => {
    const next = pauses.shift() ?? null;
    if (typeof next === 'string') throw next;
    return next;
  };
  const result = runSteps(collect([1, 2, Promise.resolve(3), 4, 5, 6]), pause);
  assert.deepEqual(await result, [1, 2, 3, 'caught at once', 'caught later', 6]);
});

test('a step generator that is stopped early runs its finally blocks, and sees no error', () => {
  const seen: string[] = [];
  function* steps(): Steps<void> {
    try {
      seen.push('first');
      yield;
      seen.push('second');
    } catch {
      seen.push('error');
    } finally {
      seen.push('cleaned');
    }
  }
  void runSteps(
    until(steps(), () => seen.length > 0),
    () => null,
  );
  assert.deepEqual(seen, ['first', 'cleaned']);
});
