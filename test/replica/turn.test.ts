import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Turn } from '../../src/replica/turn.ts';

function newTurn(): { turn: Turn; events: string[]; deferred: (() => void)[] } {
  const events: string[] = [];
  const deferred: (() => void)[] = [];
  const turn = new Turn({ defer: (action) => deferred.push(action) }, () => events.push('end'));
  return { turn, events, deferred };
}

test('a turn that is run ends once, before run returns, and defers nothing', () => {
  const { turn, events, deferred } = newTurn();
  turn.run(() => {
    turn.open();
    turn.run(() => events.push('first'));
    events.push('second');
  });
  assert.deepEqual(events, ['first', 'second', 'end']);
  assert.equal(deferred.length, 0);
});

test('a turn that is opened ends once, in a deferred call', () => {
  const { turn, events, deferred } = newTurn();
  turn.open();
  turn.open();
  turn.run(() => events.push('input'));
  assert.deepEqual(events, ['input']);
  for (const action of deferred) action();
  assert.deepEqual(events, ['input', 'end']);
});

test('a turn ends even if its input throws, and the next one can begin', () => {
  const { turn, events } = newTurn();
  assert.throws(() => turn.run(() => assert.fail('bad input')), /bad input/);
  turn.run(() => {});
  assert.deepEqual(events, ['end', 'end']);
});
