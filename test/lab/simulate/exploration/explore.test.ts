/** Compares the model checker with a naive search that uses neither compact state storage nor symmetry reduction. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { explore, type World, worldOf } from '../../../../src/lab/simulate/exploration/index.ts';
import { type Row, StateSpace } from '../../../../src/lab/simulate/exploration/space.ts';
import { StateSet } from '../../../../src/lab/simulate/exploration/state-set.ts';
import { asNodeId } from '../../../../src/raft/index.ts';

const ids = ['a', 'b', 'c'].map(asNodeId);

function smallWorld(): World {
  return worldOf({ name: 'small', description: '', ids, budgets: { timeouts: 1, crashes: 1 } });
}

/** Finds all states by depth-first search, without symmetry reduction. */
function allStates(space: StateSpace): ReadonlyMap<string, Row> {
  const found = new Map([[space.initial.join(), space.initial]]);
  const waiting = [space.initial];
  for (let row = waiting.pop(); row !== undefined; row = waiting.pop()) {
    for (const action of space.actionsOf(row)) {
      const step = space.apply(row, action);
      assert.notEqual(step.kind, 'broken');
      if (step.kind !== 'to' || found.has(step.row.join())) continue;
      found.set(step.row.join(), step.row);
      waiting.push(step.row);
    }
  }
  return found;
}

test('symmetry reduction keeps exactly one state of each equivalence class', () => {
  const space = new StateSpace(smallWorld());
  assert.equal(
    space.symmetries.length,
    5,
    'three names have five permutations besides the identity',
  );
  const all = allStates(space);
  const classes = new Set([...all.values()].map((row) => space.representative(row).join()));
  const { verdict, stats } = explore(smallWorld(), { maxStates: 1_000_000 });
  assert.equal(verdict.kind, 'complete');
  assert.equal(stats.states, classes.size);
  assert.ok(
    all.size > 4 * classes.size,
    `${all.size} states in ${classes.size} equivalence classes`,
  );
});

test('symmetry reduction does not swap nodes that the model treats differently', () => {
  const [a] = ids;
  assert.ok(a !== undefined);
  const world = { ...smallWorld(), mayTimeOut: [a] };
  assert.equal(new StateSpace(world).symmetries.length, 1, 'only b and c are interchangeable');
});

test('exploration stops at maxStates', () => {
  const { verdict, stats } = explore(smallWorld(), { maxStates: 100 });
  assert.equal(verdict.kind, 'bounded');
  assert.ok(stats.states >= 100 && stats.states < 150, `${stats.states}`);
});

test('StateSet stores 300,000 rows of varying length, and detects duplicates', () => {
  const set = new StateSet();
  const rowOf = (i: number): number[] => [i % 7, i, ...new Array<number>(i % 5).fill(3)];
  for (let i = 0; i < 300_000; i++) assert.ok(set.add(rowOf(i), i - 1));
  for (let i = 0; i < 300_000; i += 1000) {
    assert.equal(set.add(rowOf(i), -1), false);
    assert.deepEqual(set.rowOf(i), rowOf(i));
    assert.equal(set.parentOf(i), i - 1);
  }
  assert.equal(set.size, 300_000);
});

test('exploration reports a counterexample for a model whose initial logs violate log matching', () => {
  // The two logs have the same term at index 2, but differ at index 1.
  const [a, b] = ids;
  assert.ok(a !== undefined && b !== undefined);
  const world = worldOf({
    name: 'broken',
    description: '',
    ids: [a, b],
    starts: [
      { id: a, term: 3, votedFor: null, log: [1, 3] },
      { id: b, term: 3, votedFor: null, log: [2, 3] },
    ],
    budgets: { timeouts: 1 },
  });
  const { verdict } = explore(world, { maxStates: 1000 });
  assert.ok(verdict.kind === 'violation');
  // The violation is also found in a step that exceeds `maxInFlight`.
  const crowded = explore({ ...world, maxInFlight: 0 }, { maxStates: 1000 });
  assert.deepEqual(crowded.verdict, verdict);
  assert.equal(verdict.rule, 'log matching');
  assert.equal(verdict.counterexample.initialStates.length, 2);
  assert.match(verdict.counterexample.steps.at(-1) ?? '', /times out/);
  assert.match(verdict.counterexample.end, /differ at index 1/);
});
