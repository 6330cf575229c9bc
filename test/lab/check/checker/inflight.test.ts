import assert from 'node:assert/strict';
import { test } from 'node:test';
import { InFlight } from '../../../../src/lab/check/checker/inflight.ts';
import { registerOf } from '../../../../src/lab/check/checker/register.ts';
import { Recorder } from './recorder.ts';

/** Starts a write for each number and a cas for each pair. None of them completes. */
function inFlightWith(updates: readonly (number | [number, number])[]) {
  const { history, start } = new Recorder();
  for (const update of updates) start(Array.isArray(update) ? 'cas' : 'write', update);
  const { steps, contents } = registerOf(history().keys[0]?.operations ?? [], {});
  const values = contents.map((it) =>
    it.kind === 'value' ? JSON.parse(`${it.value}`) : undefined,
  );
  const flights = steps.map((step, at) => ({ step, bit: 1n << BigInt(at) }));
  const inFlight = new InFlight();
  const cycleOf = (value: number) =>
    [...inFlight.loop(values.indexOf(value))].map((state) => values[state]).sort();
  return { inFlight, flights, cycleOf };
}

test('indeterminate writes and the values that they lead to form one cycle, apart from cycles of cas', () => {
  const { inFlight, flights, cycleOf } = inFlightWith([1, 2, [2, 3], [4, 5], [5, 4], [5, 1]]);
  for (const flight of flights) inFlight.enter(flight);
  assert.deepEqual(cycleOf(3), [1, 2, 3]);
  assert.deepEqual(cycleOf(4), [4, 5]);

  const [, second = assert.fail()] = flights;
  inFlight.leave(second);
  assert.deepEqual(cycleOf(3), [3]);
  inFlight.enter(second);
  assert.deepEqual(cycleOf(3), [1, 2, 3]);
});

test('finding the cycles of all values tests each indeterminate cas once per value', () => {
  const writes = Array.from({ length: 30 }, (_, value) => value);
  const cas = writes.map((value): [number, number] => [value, value + 100]);
  const { inFlight, flights, cycleOf } = inFlightWith([...writes, ...cas]);
  let tests = 0;
  for (const { step, bit } of flights) {
    const admits = (state: number): boolean => {
      tests++;
      return step.admits(state);
    };
    inFlight.enter({ step: { ...step, admits }, bit });
  }
  for (const value of writes) assert.equal(cycleOf(value).length, 60);
  assert.equal(tests, 60 * cas.length);
});
