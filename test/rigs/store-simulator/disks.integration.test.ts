/** Each check for corrupted files must detect an injected bug. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Guard } from '../../../src/cluster/identity/index.ts';
import { Scrubber } from '../../../src/cluster/startup/scrubber.ts';
import { firstViolation, type PlanOverrides, repeat, selfRepairPlan } from './directed-plans.ts';

const corruptMajorityPlan: PlanOverrides = {
  ...selfRepairPlan,
  victims: 'majority',
  steps: repeat(3, 'corrupt'),
};
const approvalRule = /^a repair needs the approval of an intact majority/;

test('the store simulator detects members that approve a repair without verifying their own files', async (t) => {
  t.mock.method(Scrubber.prototype, 'checkNow', async () => {});
  // A long pause keeps the periodic scrub from finding the corruption first.
  assert.match(
    await firstViolation({ ...corruptMajorityPlan, thresholds: { scrubPauseMs: 1e9 } }),
    approvalRule,
  );
});

test('the store simulator detects a member that repairs itself without approval from a majority', async (t) => {
  const requestRepair: Guard['requestRepair'] = function (this: Guard, onApproval) {
    if (this.cluster !== null) onApproval({ corruption: 'some damage', cluster: this.cluster });
  };
  t.mock.method(Guard.prototype, 'requestRepair', requestRepair);
  assert.match(await firstViolation(corruptMajorityPlan), approvalRule);
});

test('the store simulator detects a background checksum scrub that skips files', async (t) => {
  const { begin } = Scrubber.prototype;
  t.mock.method(Scrubber.prototype, 'begin', function (this: Scrubber) {
    begin.call(this, []);
  });
  // After two clean scrubs, the member counts as intact, so a later corruption report also reveals the bug.
  const scrubRule = /^(a scrub detects all corruption|no intact member reports corruption)/;
  assert.match(await firstViolation(corruptMajorityPlan), scrubRule);
});
