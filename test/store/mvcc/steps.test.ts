import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Steps, syncOrAsync } from '../../../src/store/mvcc/steps.ts';

/** Waits for each value, and lists what it gets back. */
function* collect(values: readonly unknown[]): Steps<unknown[]> {
  const seen: unknown[] = [];
  for (const value of values) {
    try {
      seen.push(yield value);
    } catch (error) {
      seen.push(`caught ${error}`);
    }
  }
  return seen;
}

test('steps that never yield return their result without a promise', () => {
  assert.deepEqual(syncOrAsync(collect([])), []);
});

test('steps get what they have waited for, and a rejection is thrown at its yield', async () => {
  const steps = collect([Promise.reject('a fault'), Promise.resolve(1), null]);
  assert.deepEqual(await syncOrAsync(steps), ['caught a fault', 1, null]);
});
