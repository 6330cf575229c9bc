/** `MachineComparison` compares the nodes' state machines after each command. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MachineComparison } from '../../../../src/lab/simulate/raft/machine-comparison.ts';

function createComparison(): {
  readonly machines: MachineComparison;
  readonly violatedRules: string[];
} {
  const violatedRules: string[] = [];
  const machines = new MachineComparison(
    (rule) => violatedRules.push(rule),
    (command) => (typeof command === 'number' ? command : null),
  );
  return { machines, violatedRules };
}

test('MachineComparison detects a command with a unique ID that is applied twice', () => {
  const { machines, violatedRules } = createComparison();
  for (const [at, command] of [7, 8, 'set', 'set'].entries()) {
    for (const node of ['n1', 'n2']) machines.record(node, at + 1, command, 'done');
  }
  assert.deepEqual(violatedRules, []);
  machines.record('n2', 5, 7, 'done');
  assert.deepEqual(violatedRules, ['a command is applied only once']);
});

test('MachineComparison detects different commands, different results and gaps', () => {
  const { machines, violatedRules } = createComparison();
  machines.record('n1', 1, 1, 'a');
  machines.record('n2', 1, 2, 'a');
  machines.record('n3', 1, 1, 'b');
  machines.record('n3', 3, 3, 'c');
  assert.deepEqual(violatedRules, [
    'state machines apply the same commands',
    'the same commands have the same results',
    'state machines apply every command',
  ]);
});
