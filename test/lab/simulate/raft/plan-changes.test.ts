/** Tests the parsing of `--set` plan overrides, and the command lines that reproduce a plan. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { noFaults } from '../../../../src/lab/simulate/raft/faults.ts';
import { drawPlan } from '../../../../src/lab/simulate/raft/plan.ts';
import {
  describePlan,
  listChanges,
  PlanChangeError,
  parseChange,
  parseChanges,
} from '../../../../src/lab/simulate/raft/plan-changes.ts';
import { defaultSettings } from '../../../../src/raft/index.ts';

test('parseChange parses overrides of plan fields, faults and settings', () => {
  assert.deepEqual(parseChange('nodes=3'), { nodes: 3 });
  assert.deepEqual(parseChange('rate=2.5'), { rate: 2.5 });
  assert.deepEqual(parseChange('faults.loss=0.25'), { faults: { loss: 0.25 } });
  assert.deepEqual(parseChange('settings.heartbeatTicks=2'), { settings: { heartbeatTicks: 2 } });
  assert.deepEqual(parseChange('settings.leaseReads=true'), { settings: { leaseReads: true } });
  assert.deepEqual(parseChange('settings.electionTimeoutTicks=10..20'), {
    settings: { electionTimeoutTicks: { min: 10, max: 20 } },
  });
  assert.deepEqual(parseChange('faults=none'), { faults: noFaults });
});

test('parseChange rejects invalid overrides, and lists the valid names or range', () => {
  const invalidOverrides: readonly (readonly [string, RegExp])[] = [
    ['nodes', /invalid override "nodes": expected NAME=VALUE, such as nodes=3/],
    ['', /invalid override/],
    ['nodse=3', /unknown parameter "nodse"; known: nodes .* settings.NAME faults.NAME/],
    ['faults.los=3', /unknown parameter "faults.los"; known: .*faults.loss/],
    ['settings.x=3', /unknown parameter "settings.x"; known: .*settings.priority/],
    ['constructor=3', /unknown parameter "constructor"/],
    ['faults.toString=3', /unknown parameter "faults.toString"/],
    ['settings.valueOf=3', /unknown parameter "settings.valueOf"/],
    ['seed=3', /unknown parameter "seed"/],
    ['nodes=', /nodes=: must be an integer from 1 to 25/],
    ['nodes=0', /must be an integer/],
    ['nodes=2.5', /must be an integer/],
    ['nodes=x', /must be an integer/],
    ['faults.loss=1.5', /faults.loss=1.5: must be a number from 0 to 1/],
    ['nodes=26', /from 1 to 25/],
    ['faults.capacity=-1', /must be an integer from 0/],
    ['faults.overloadMs=60000', /from 0 to 10000/],
    ['faults.loss=NaN', /must be a number/],
    ['faults.clockSpread=1', /from 0 to 0.99/],
    ['faults.reordering=0.5', /must be an integer from 0 to 1/],
    ['rate=Infinity', /must be a number/],
    ['settings.maxAppendEntries=0', /must be an integer from 1/],
    ['settings.leaseReads=1', /true or false/],
    ['settings.electionTimeoutTicks=10', /MIN\.\.MAX/],
    ['settings.electionTimeoutTicks=10..19', /at least twice/],
    ['faults=all', /unknown parameter "faults"/],
  ];
  for (const [text, reason] of invalidOverrides) {
    assert.throws(
      () => parseChange(text),
      (error) => error instanceof PlanChangeError && reason.test(error.message),
      text,
    );
  }
});

test('a later plan override takes precedence over an earlier one', () => {
  const changes = parseChanges(['faults.loss=0.1', 'faults=none', 'faults.loss=0.2', 'nodes=5']);
  assert.deepEqual(changes.faults, { ...noFaults, loss: 0.2 });
  assert.equal(changes.nodes, 5);
});

test('describePlan lists only the differences from the plan that the seed generates', () => {
  assert.equal(describePlan(drawPlan(17)), 'raftwright simulate --seed 17');
  const { loss } = drawPlan(17).faults;
  const other = drawPlan(17, { nodes: 4, faults: { loss: loss / 2 + 0.01 } });
  const command = `raftwright simulate --seed 17 --set nodes=4 --set faults.loss=${loss / 2 + 0.01}`;
  assert.equal(describePlan(other), command);
});

test('the overrides from listChanges reproduce the plan', () => {
  const variations = [
    [],
    ['nodes=25'],
    ['nodes=9', 'settings=default', 'faults.capacity=0'],
    ['faults=none', 'settings=default'],
    ['settings=short', 'faults.diskMs=4', 'nodes=2'],
    ['faults=none', 'faults.loss=0.5', 'settings=default', 'settings.trailingEntries=0'],
  ];
  for (let seed = 1; seed <= 100; seed++) {
    for (const variation of variations) {
      const plan = drawPlan(seed, parseChanges(variation));
      assert.deepEqual(drawPlan(seed, parseChanges(listChanges(plan))), plan);
    }
  }
  const plan = drawPlan(1, { faults: noFaults, settings: defaultSettings });
  assert.ok(listChanges(plan).length <= 2, 'presets replace lists of single overrides');
});
