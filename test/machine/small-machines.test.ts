/** Tests the set, counter, unique ID and echo state machines. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CounterMachine } from '../../src/machine/counter.ts';
import { EchoMachine, echoKit } from '../../src/machine/echo.ts';
import { type Json, parseJson } from '../../src/machine/json.ts';
import { SetMachine } from '../../src/machine/set.ts';
import { UniqueIdsMachine } from '../../src/machine/unique-ids.ts';

test('SetMachine keeps the first copy of each element, in insertion order', () => {
  const machine = new SetMachine();
  for (const text of ['3', '"3"', '1', '3.0', '{"a":1,"b":2}', '{"b":2,"a":1}', 'null', '[]']) {
    machine.apply({ kind: 'add', element: parseJson(text) });
  }
  const result = machine.query({ kind: 'read' });
  const elements = result.kind === 'elements' ? result.elements : [];
  assert.equal(JSON.stringify(elements), '[3,"3",1,{"a":1,"b":2},null,[]]');
});

test('SetMachine query results and snapshots are unaffected by later additions', () => {
  const machine = new SetMachine();
  machine.apply({ kind: 'add', element: 1 });
  const [result, snapshot] = [machine.query({ kind: 'read' }), machine.snapshot()];
  machine.apply({ kind: 'add', element: 2 });
  assert.deepEqual(result, { kind: 'elements', elements: [1] });
  assert.deepEqual(snapshot, [1]);
});

test('the result of adding to a SetMachine does not contain the set', () => {
  const machine = new SetMachine();
  const results = [1, 1, 2].map((element) => machine.apply({ kind: 'add', element }));
  assert.deepEqual(results, Array(3).fill({ kind: 'added' }));
});

test('CounterMachine returns the sum of all deltas', () => {
  const machine = new CounterMachine();
  for (const delta of [5, -7, 0]) machine.apply({ kind: 'add', delta });
  assert.deepEqual(machine.query({ kind: 'read' }), { kind: 'value', value: -2 });
});

test('CounterMachine rejects an addition beyond the safe integer range and stays usable', () => {
  const { MAX_SAFE_INTEGER: max, MIN_SAFE_INTEGER: min } = Number;
  for (const [limit, one] of [
    [max, 1],
    [min, -1],
  ] as const) {
    const machine = new CounterMachine();
    assert.deepEqual(machine.apply({ kind: 'add', delta: limit }), { kind: 'added' });
    assert.deepEqual(machine.apply({ kind: 'add', delta: one }), { kind: 'outOfRange' });
    assert.deepEqual(machine.apply({ kind: 'add', delta: limit }), { kind: 'outOfRange' });
    assert.deepEqual(machine.query({ kind: 'read' }), { kind: 'value', value: limit });
    assert.deepEqual(machine.apply({ kind: 'add', delta: -one }), { kind: 'added' });
  }
});

test('UniqueIdsMachine never repeats an ID, even after a restore', () => {
  const machine = new UniqueIdsMachine();
  const before = [1, 2].map(() => machine.apply({ kind: 'generate' }));
  const successor = new UniqueIdsMachine();
  successor.restore(machine.snapshot());
  assert.deepEqual([...before, successor.apply({ kind: 'generate' })], [1, 2, 3]);
});

test('EchoMachine returns each query unchanged and rejects commands', () => {
  const query: Json = { a: [null] };
  assert.equal(new EchoMachine().query(query), query);
  assert.throws(() => echoKit.parseCommand({ kind: 'anything' }), TypeError);
});
