/** The rules for damaged files and small disks. Each must notice a defect that breaks it. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Guard } from '../../../src/identity/index.ts';
import { drawPlan, hasNetwork, type Plan } from '../../../src/lab/store-simulation/plan.ts';
import { simulatePlan } from '../../../src/lab/store-simulation/run.ts';
import type { DrawnThresholds } from '../../../src/lab/store-simulation/thresholds.ts';
import { Scrub } from '../../../src/startup/scrub.ts';
import { Volume } from '../../../src/store/server/space/volume.ts';

/** The first rule that a suitable seed breaks, with only its steps of one kind. */
async function brokenRule(
  kind: 'corrupt' | 'flood',
  isSuitable: (plan: Plan) => boolean,
  changed: DrawnThresholds = {},
): Promise<string | null> {
  for (let seed = 1; seed <= 2000; seed++) {
    const plan = drawPlan(seed);
    if (hasNetwork(plan) || !isSuitable(plan)) continue;
    const steps = plan.steps.filter((step) => step.kind === kind);
    const thresholds = plan.thresholds.map((own) => ({ ...own, ...changed }));
    const { violation } = await simulatePlan({ ...plan, steps, thresholds, passingFaults: [] });
    if (violation !== null) return violation.rule;
  }
  return null;
}

const damagesTwoOfThree = ({ victims, founders }: Plan): boolean =>
  victims === 'majority' && founders === 3;

test('a consent without a check of the files is found', async (t) => {
  t.mock.method(Scrub.prototype, 'checkNow', async () => {});
  assert.equal(
    // No slow scrub comes first.
    await brokenRule('corrupt', damagesTwoOfThree, { scrubPauseMs: 1e9 }),
    'only an intact majority consents to a healing',
  );
});

test('a healing without a consent is found', async (t) => {
  const petition: Guard['petition'] = function (this: Guard, onConsent) {
    if (this.cluster !== null) onConsent({ damage: 'some damage', cluster: this.cluster });
  };
  t.mock.method(Guard.prototype, 'petition', petition);
  assert.equal(
    await brokenRule('corrupt', damagesTwoOfThree),
    'only an intact majority consents to a healing',
  );
});

test('a scrub that leaves files out is found', async (t) => {
  const { begin } = Scrub.prototype;
  t.mock.method(Scrub.prototype, 'begin', function (this: Scrub) {
    begin.call(this, []);
  });
  assert.equal(await brokenRule('corrupt', damagesTwoOfThree), 'a scrub finds all damage');
});

test('a member that does not look at the free space is found', async (t) => {
  t.mock.method(Volume.prototype, 'measure', async () => {});
  const isAlone = ({ capacities, founders }: Plan): boolean =>
    capacities !== null && founders === 1;
  assert.equal(await brokenRule('flood', isAlone), 'a member does not fill its disk');
});
