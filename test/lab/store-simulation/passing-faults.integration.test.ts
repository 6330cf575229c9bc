/** Faults that pass. The store must get through each, and each rule must notice a defect that breaks it. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type FaultKind,
  faults,
  type PassingFault,
} from '../../../src/lab/store-simulation/passing-faults.ts';
import { drawPlan } from '../../../src/lab/store-simulation/plan.ts';
import { simulatePlan } from '../../../src/lab/store-simulation/run.ts';
import { isDeep } from '../../tiers.ts';

/** The first rule that three members with some keys break, in several timings. */
async function brokenBy(fault: PassingFault, timings = isDeep ? 10 : 1): Promise<string | null> {
  const plan = drawPlan(1);
  for (let seed = 1; seed <= timings; seed++) {
    const { violation } = await simulatePlan({
      ...plan,
      seed,
      founders: 3,
      thresholds: Array(4).fill({
        segmentBytes: 20_000,
        memtableBytes: 4000,
        reserveBytes: 40_000,
        cacheBytes: 0,
      }),
      flags: ['--rejoin', '--snapshot-count=30'],
      quotaBytes: 2 ** 31,
      comparesHashes: false,
      hasUsers: false,
      steps: plan.steps.slice(0, 5).map((step) => ({ ...step, kind: 'fill' })),
      passingFaults: [fault],
    });
    if (violation !== null) return `${violation.rule}: ${violation.detail}, in timing ${seed}`;
  }
  return null;
}

for (const kind of Object.keys(faults) as FaultKind[])
  for (const target of ['leader', 'follower', 'learner', 'all'] as const)
    test(`the cluster gets through ${kind}, also at a start: ${target}`, async () => {
      for (const restarts of [false, true])
        assert.equal(await brokenBy({ kind, target, restarts }), null);
    });

const kind = 'a rolling replacement';

for (const keepsDisks of [true, false])
  for (const keepsAddresses of [true, false])
    test(`all members are replaced, with ${keepsDisks ? 'their' : 'empty'} disks and ${keepsAddresses ? 'their' : 'new'} addresses`, async () => {
      for (const isGraceful of [true, false])
        assert.equal(await brokenBy({ kind, isGraceful, keepsDisks, keepsAddresses }), null);
    });
