/** Simulates whole store clusters in virtual time. `raftwright simulate --store --seed N` reruns a seed. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Rng } from '../../../src/lab/model/rng.ts';
import { Sizes } from '../../../src/store/mvcc/sizes.ts';
import { repositoryFile, run } from '../../support/process.ts';
import { integrationTest } from '../../support/tiers.ts';
import { Cluster } from './cluster.ts';
import { directedPlan, type PlanOverrides, repeat, selfRepairPlan } from './directed-plans.ts';
import { type Exemption, exemptions } from './exemptions.ts';
import { simulatePlan, simulateStore } from './run.ts';
import { shrinkRun } from './shrink-run.ts';
import { generateThresholds } from './thresholds.ts';
import { allModes } from './world.ts';

const simulate = (...flags: string[]) =>
  run(repositoryFile('bin/raftwright'), ['simulate', '--store', ...flags]);

test('every response matches the model in store simulation seed 1', async () => {
  assert.equal((await simulateStore(1)).violation, null);
});

/** Runs variants of a plan until one uses the given exemption, and asserts that none has a violation. */
async function assertUsesExemption(exemption: Exemption, overrides: PlanOverrides): Promise<void> {
  for (let variant = 1; variant <= 100; variant++) {
    const { violation, exempted } = await simulatePlan(directedPlan(overrides, variant));
    assert.equal(violation, null, `variant ${variant}: ${JSON.stringify(violation)}`);
    if (exempted.has(exemption)) return;
  }
  assert.fail(`no variant used the exemption "${exemptions[exemption]}"`);
}

integrationTest(
  'a new member whose files are corrupted before it joins can still join with an empty directory',
  (t) => {
    const { startSpare } = Cluster.prototype;
    // The new member is cut off as soon as it has files, so the cluster does not learn of its directory.
    t.mock.method(Cluster.prototype, 'startSpare', function (this: Cluster) {
      startSpare.call(this);
      const { volume } = this.spare;
      const stop = volume.clock.every(1, () => {
        if (volume.log.files.size === 0) return;
        stop();
        volume.clock.after(2000, this.isolate(this.spare));
      });
    });
    const steps = ['addMember' as const, ...repeat(3, 'corrupt')];
    return assertUsesExemption('unknownDirectory', {
      ...selfRepairPlan,
      victims: 'any',
      steps,
      gapMs: 200,
    });
  },
);

integrationTest('a store simulation seed gives the same trace in another process', async () => {
  for (const seed of [2, 3]) {
    const { trace } = await simulateStore(seed);
    const { status, stdout } = await simulate('--seed', String(seed));
    assert.equal(status, 0);
    assert.ok(trace.length > 100 && stdout.startsWith(trace.join('\n')), `seed ${seed}`);
  }
});

test('each simulated member gets its own random size limits, except for limits that must match cluster-wide', () => {
  for (let seed = 1; seed <= 20; seed++) {
    const [one, other] = generateThresholds(new Rng(seed), 2);
    assert.notDeepEqual(one, other);
    assert.deepEqual(
      [one?.longLeaseMs, one?.resultBytes],
      [other?.longLeaseMs, other?.resultBytes],
    );
  }
});

test('a simulated member that delivers few watch events at a time also reads few at a time', () => {
  const members = generateThresholds(new Rng(1), 100).filter((it) => 'groupEvents' in it);
  assert.ok(members.length > 0);
  for (const { stepEntries = 1000 } of members) assert.ok(stepEntries <= 50);
});

test('the store simulator detects a size accounting bug, and shrinks the run to a few steps', async (t) => {
  t.mock.method(Sizes.prototype, 'add', () => {});
  let failed = await simulateStore(1);
  const rule = 'the database size matches the model';
  while (failed.violation?.rule !== rule && failed.seed < 20)
    failed = await simulateStore(failed.seed + 1);
  assert.equal(failed.violation?.rule, rule);
  const { selection, result } = await shrinkRun(failed);
  assert.ok(selection.steps.length <= 5, `${selection.steps}`);
  assert.ok(selection.thresholds.length <= 5, `${selection.thresholds}`);
  assert.deepEqual(await simulateStore(failed.seed, selection), result);
});

integrationTest(
  'simulate --store runs seeds in worker threads, and counts coverage points and waived checks',
  async () => {
    const { status, stdout, stderr } = await simulate('--seeds', '1..3', '--jobs', '2', '--json');
    const { runs, failures, modes, exemptions: used } = JSON.parse(stdout);
    assert.deepEqual([status, runs, failures], [0, 3, []]);
    assert.deepEqual(Object.keys(modes), allModes);
    assert.deepEqual(Object.keys(used), Object.keys(exemptions));
    assert.match(stderr, /^0 of 3 seeds, 0 failed\n/);
  },
);

integrationTest('simulate --store rejects invalid flags, and names them in the error', async () => {
  for (const [flags, message] of [
    [['--seeds', '3', '--steps', '1'], /require a single --seed/],
    [['--seed', '1', '--steps', 'x'], /--steps/],
    [['--seed', '1', '--steps', '999'], /--steps must be a number from 1 to/],
    [['--seed', '1', '--thresholds', 'cachbytes'], /cacheBytes/],
    [['--seed', '5', '--links', 'n1-n9'], /--links/],
    [['--seed', '1', '--links', 'n1-n2'], /seed 1 has no randomized links/],
  ] as const) {
    const { status, stderr } = await simulate(...flags);
    assert.equal(status, 254);
    assert.match(stderr, message);
  }
});
