import assert from 'node:assert/strict';
import { test } from 'node:test';
import { joinObservers, type Observer } from '../../src/replica/index.ts';

test('joinObservers calls each observer in order with the same arguments', () => {
  const calls: string[] = [];
  const named = (name: string): Observer => ({
    onHalted: (reason, during) => void calls.push(`${name}: ${reason}, ${during?.kind}`),
  });
  joinObservers(named('a'), {}, named('b')).onHalted?.('broken', { kind: 'tick' });
  assert.deepEqual(calls, ['a: broken, tick', 'b: broken, tick']);
});

test('joinObservers omits hooks that no observer implements', () => {
  const joined = joinObservers({ onTimer: () => {} }, { onTimer: () => {} }, {});
  assert.deepEqual(Object.keys(joined), ['onTimer']);
  assert.deepEqual(Object.keys(joinObservers()), []);
});

test('joinObservers supports class instances as observers', () => {
  class CountingObserver implements Observer {
    calls = 0;
    onTimer(): void {
      this.calls++;
    }
  }
  const [first, second] = [new CountingObserver(), new CountingObserver()];
  joinObservers(first).onTimer?.(0);
  joinObservers(first, second).onTimer?.(0);
  assert.deepEqual([first.calls, second.calls], [2, 1]);
});
