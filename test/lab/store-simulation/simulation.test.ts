/** Whole clusters of the store on virtual time. `raftwright simulate --store --seed N` repeats a seed. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Dice } from '../../../src/lab/store-simulation/dice.ts';
import {
  drawPlan,
  type Selection,
  type Step,
  select,
  sideKinds,
} from '../../../src/lab/store-simulation/plan.ts';
import { reduce } from '../../../src/lab/store-simulation/reduce.ts';
import { simulatePlan, simulateStore } from '../../../src/lab/store-simulation/run.ts';
import { drawThresholds } from '../../../src/lab/store-simulation/thresholds.ts';
import { allModes } from '../../../src/lab/store-simulation/world.ts';
import { Sizes } from '../../../src/store/mvcc/sizes.ts';
import { repositoryFile, run } from '../../process.ts';
import { integrationTest, isDeep } from '../../tiers.ts';

const simulate = (...flags: string[]) =>
  run(repositoryFile('bin/raftwright'), ['simulate', '--store', ...flags]);

test('the store answers as the model does, through the faults of a seed', async () => {
  assert.equal((await simulateStore(1)).violation, null);
});

/** The seeds that are named here reach their situations without locks and elections. */
function withoutSideSteps(seed: number): Selection {
  const steps = drawPlan(seed).steps.filter(({ kind }) => !sideKinds.some((it) => it === kind));
  return { steps: steps.map(({ number }) => number) };
}

/** If the test misses a mode, add a seed that reaches it. Some come in one seed of 200. */
const seedsOfRareModes = [30, 32, 35, 51, 66, 602, 2916, 3756];

integrationTest('every answer is that of the model, and every mode is reached', async () => {
  const missed = new Set(allModes);
  const check = async (seed: number, selection: Selection = {}, timing?: number): Promise<void> => {
    const plan = select(drawPlan(seed), selection);
    const { violation, reached } = await simulatePlan({ ...plan, seed: timing ?? plan.seed });
    assert.equal(violation, null, `seed ${seed}: ${JSON.stringify(violation)}`);
    for (const mode of reached.keys()) missed.delete(mode);
  };
  const usual = isDeep ? 300 : 20;
  for (let seed = 1; seed <= usual; seed++) await check(seed);
  for (const seed of seedsOfRareModes) await check(seed, withoutSideSteps(seed));
  // With most timings but its own, this plan lets a full follower get a snapshot.
  await check(2916, withoutSideSteps(2916), 1);
  // A change of the store may change what a seed reaches. A longer search would look like a hang.
  for (let seed = usual + 1; missed.size > 0 && seed <= usual + 100; seed++) await check(seed);
  assert.deepEqual([...missed], []);
});

integrationTest('a member with other keys heals when the last member has started', async () => {
  const plan = { ...drawPlan(4914), passingFaults: [] };
  const add = plan.steps.find(({ kind }) => kind === 'addMember');
  assert.ok(add);
  // In about a third of the timings, the kill loses the answer, so the added member is not started.
  for (let seed = 1; seed <= 30; seed++) {
    const kill: Step = { number: add.number + 1, kind: 'kill', atMs: add.atMs + 10, seed };
    const { violation, story } = await simulatePlan({ ...plan, seed, steps: [add, kill] });
    assert.equal(violation, null);
    if (/a key of (n[123]) is damaged.* n4 starts.* \1 is whole/s.test(story.join('\n'))) return;
  }
  assert.fail('the added member has always started before the damage');
});

integrationTest('a new member that is damaged at once joins with an empty directory', async () => {
  const plan = { ...drawPlan(2433), passingFaults: [] };
  const steps = plan.steps.filter(({ kind }) => /addMember|partition|corrupt|kill/.test(kind));
  // About half of the timings damage it before the cluster knows its directory.
  for (let seed = 1; seed <= 30; seed++) {
    const { violation, story } = await simulatePlan({ ...plan, seed, steps });
    assert.equal(violation, null);
    if (/moves the directory of n4 away.* n4 is whole/s.test(story.join('\n'))) return;
  }
  assert.fail('no member was damaged in time');
});

integrationTest('a seed repeats exactly, also in another process', async () => {
  for (const seed of [2, 3]) {
    const { story } = await simulateStore(seed);
    const { status, stdout } = await simulate('--seed', String(seed));
    assert.equal(status, 0);
    assert.ok(story.length > 100 && stdout.startsWith(story.join('\n')), `seed ${seed}`);
  }
});

test('members get different thresholds, except those that they must share', () => {
  for (let seed = 1; seed <= 20; seed++) {
    const [one, other] = drawThresholds(new Dice(seed), 2);
    assert.notDeepEqual(one, other);
    assert.deepEqual(
      [one?.longLeaseMs, one?.resultBytes],
      [other?.longLeaseMs, other?.resultBytes],
    );
  }
});

test('a defect is found, and its run is reduced to a few steps that repeat it', async (t) => {
  t.mock.method(Sizes.prototype, 'add', () => {});
  let failed = await simulateStore(1);
  const rule = 'the size is that of the model';
  while (failed.violation?.rule !== rule && failed.seed < 20)
    failed = await simulateStore(failed.seed + 1);
  assert.equal(failed.violation?.rule, rule);
  const { selection, result } = await reduce(failed);
  assert.ok(selection.steps.length <= 5, `${selection.steps}`);
  assert.ok(selection.thresholds.length <= 5, `${selection.thresholds}`);
  assert.deepEqual(await simulateStore(failed.seed, selection), result);
});

integrationTest('the command runs seeds in threads, and tells the modes', async () => {
  const { status, stdout } = await simulate('--seeds', '1..3', '--jobs', '2', '--json');
  const { runs, failures, modes } = JSON.parse(stdout);
  assert.deepEqual([status, runs, failures, Object.keys(modes)], [0, 3, [], allModes]);
});

integrationTest('wrong flags are named', async () => {
  for (const [flags, message] of [
    [['--seeds', '3', '--steps', '1'], /for one --seed/],
    [['--seed', '1', '--steps', 'x'], /--steps/],
    [['--seed', '1', '--steps', '999'], /--steps must be a number from 1 to/],
    [['--seed', '1', '--thresholds', 'cachbytes'], /cacheBytes/],
    [['--seed', '5', '--links', 'n1-n9'], /--links/],
    [['--seed', '1', '--links', 'n1-n2'], /seed 1 draws no links/],
  ] as const) {
    const { status, stderr } = await simulate(...flags);
    assert.equal(status, 254);
    assert.match(stderr, message);
  }
});
