import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkLocks } from './locks.ts';

/** The second client waits for the first one, and the third gives up. */
const events = [
  { revision: 2, key: 'lock/a', value: '' },
  { revision: 3, key: 'lock/b', value: '' },
  { revision: 4, key: 'lock/c', value: '' },
  { revision: 5, key: 'lock/c', value: null },
  { revision: 6, key: 'lock/a', value: null },
];
const first = { key: 'lock/a', revision: 2, fromMs: 10, untilMs: 30 };
const second = { key: 'lock/b', revision: 6, fromMs: 40, untilMs: 50 };

test('the lock checker requires mutual exclusion and FIFO order', () => {
  assert.deepEqual(checkLocks([second, first], events), []);
  assert.match(
    checkLocks([first, { ...second, fromMs: 25 }], events).join(),
    /lock\/a and lock\/b both held the lock for 5 ms/,
  );
  for (const early of [
    { ...second, revision: 5 },
    { ...second, key: 'lock/c' },
  ]) {
    assert.match(checkLocks([first, early], events).join(), /was not first in the queue/);
  }
});

test('the lock checker does not count a client as a lock holder if its lease expired before it received the lock', () => {
  assert.deepEqual(checkLocks([first, { ...second, fromMs: 25, untilMs: 20 }], events), []);
});
