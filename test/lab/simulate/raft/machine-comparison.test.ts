/** `MachineComparison` compares the nodes' state machines after each command. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MachineComparison } from '../../../../src/lab/simulate/raft/machine-comparison.ts';

function compare(): { readonly machines: MachineComparison; readonly broken: string[] } {
  const broken: string[] = [];
  const machines = new MachineComparison(
    (rule) => broken.push(rule),
    (command) => (typeof command === 'number' ? command : null),
  );
  return { machines, broken };
}

test('MachineComparison detects a command with a unique ID that is applied twice', () => {
  const { machines, broken } = compare();
  for (const [at, command] of [7, 8, 'set', 'set'].entries()) {
    for (const node of ['n1', 'n2']) machines.record(node, at + 1, command, 'done');
  }
  assert.deepEqual(broken, []);
  machines.record('n2', 5, 7, 'done');
  assert.deepEqual(broken, ['a command is applied only once']);
});

test('MachineComparison detects different commands, different results and gaps', () => {
  const { machines, broken } = compare();
  machines.record('n1', 1, 1, 'a');
  machines.record('n2', 1, 2, 'a');
  machines.record('n3', 1, 1, 'b');
  machines.record('n3', 3, 3, 'c');
  assert.deepEqual(broken, [
    'state machines apply the same commands',
    'the same commands have the same results',
    'state machines apply every command',
  ]);
});
