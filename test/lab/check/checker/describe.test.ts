import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  checkHistory,
  describeResult,
  readJepsenHistory,
} from '../../../../src/lab/check/checker/index.ts';
import { firstManualProcess } from '../../../../src/lab/model/workload/manual-process.ts';
import { readJsonlHistory } from './json-lines.ts';
import { Recorder } from './recorder.ts';
import { timeline } from './timeline.ts';

test('describeResult summarizes a valid history in one line', () => {
  const result = checkHistory(timeline('|--write 1--|  |--read 1--|'));
  assert.equal(describeResult(result), 'Linearizable: 1 key, 2 operations.');
});

test('describeResult prints the impossible operation, a valid order before it, and concurrent operations', () => {
  const result = checkHistory(
    timeline(
      '|--write 1--|  |--write 2--|                      |--read 1--|',
      '                 |--cas 1 3--x22  |--write 1--x11',
      '                     |------------------write 4-----------?',
    ),
  );
  assert.equal(
    describeResult(result),
    `Not linearizable: 1 of 1 key, 6 operations.

Key "x" is not linearizable. This is impossible:

  process 0  read 1  lines 10–12

It returned 1; when it completed, the register can only have held 2 or 4.

Failed operations that would have written that value:

  process 1  write 1 (fail)  lines 8–9

The operations that completed before it are linearizable. One valid order, with the value
after each operation:

  process 0  write 1                           lines 1–2    → 1
  process 0  write 2                           lines 3–6    → 2
  process 1  cas 1 to 3 (precondition-failed)  lines 4–7    → 2

Concurrent with it:

  process 2  write 4 (info)  lines 5–11`,
  );
});

test('describeResult lists the value of an indeterminate write, even if only a later read sees it', () => {
  const result = checkHistory(
    timeline('|-write 3-| |-write 4-| |-write 5-? |-read 7-| |-read 5-|'),
  );
  assert.match(describeResult(result), /the register can only have held 4 or 5\./);
});

test('describeResult omits overwritten indeterminate writes in a history that is too long for further searches', () => {
  const { history, start, run } = new Recorder();
  for (let value = 0; value < 6000; value += 1) {
    start('write', value);
    run('read', value);
  }
  run('read', 0);
  assert.match(describeResult(checkHistory(history())), /can only have held 5999\./);
});

test('describeResult prints Jepsen indexes and timestamps if the history has them', () => {
  const history = readJepsenHistory(`
    [{:index 10, :time 1000000, :process 0, :type :invoke, :f :read, :value nil}
     {:index 11, :time 1250000000, :process 0, :type :ok, :f :read, :value 3}]`);
  assert.equal(
    describeResult(checkHistory(history)),
    `Not linearizable: 1 of 1 key, 1 operation.

The register is not linearizable. This is impossible:

  process 0  read 3  index 10–11  0.001–1.250 s

It returned 3; when it completed, the register can only have held nothing.`,
  );
});

test('describeResult limits the length of its output', () => {
  const long = JSON.stringify('x'.repeat(1000));
  const { history, start, run } = new Recorder();
  for (let i = 0; i < 500; i += 1) start('write', `${i}${long}`);
  for (let i = 0; i < 500; i += 1) run('write', `${i}${long}`);
  run('read', 'nobody wrote this');
  const [key] = history().keys;
  assert.ok(key !== undefined);

  const description = describeResult(checkHistory({ keys: Array.from({ length: 10 }, () => key) }));

  assert.match(description, /7 more keys are invalid\./);
  assert.match(description, /and 488 invoked before these/);
  assert.ok(description.split('\n').length < 150);
  assert.ok(description.split('\n').every((line) => line.length < 1000));
});

test('describeResult calls the sender of a manual request "you"', () => {
  const read = { process: firstManualProcess + 7, f: 'read', key: 'x' };
  const events = [
    { ...read, type: 'invoke', value: null },
    { ...read, type: 'ok', value: 1 },
  ];
  const history = readJsonlHistory(events.map((event) => JSON.stringify(event)));
  assert.match(describeResult(checkHistory(history)), /^ {2}you {2}read 1 /m);
});
