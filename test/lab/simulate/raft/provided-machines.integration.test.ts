/** Runs each built-in state machine in a simulated cluster with faults, and compares it with a simple model. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { simulate } from '../../../../src/lab/simulator.ts';
import { machineFixtures } from '../../../machine/random-operations.ts';
import { isDeep } from '../../../support/tiers.ts';

for (const { name, kit, randomOperation } of machineFixtures) {
  test(`the ${name} state machine passes simulations with faults`, async () => {
    let ok = 0;
    for (let seed = 1; seed <= (isDeep ? 6 : 2); seed++) {
      const { violation, counts } = await simulate({
        seed,
        machine: () => kit.create(),
        workload: randomOperation,
        snapshotFormat: kit.snapshots,
        // Lagging nodes get snapshots, not only entries.
        plan: { faultyMs: 2500, settings: { snapshotEntries: 6, trailingEntries: 2 } },
      });
      assert.equal(violation, null, `seed ${seed}: ${JSON.stringify(violation)}`);
      ok += counts.ok;
    }
    assert.ok(ok > 15, `only ${ok} operations succeeded`);
  });
}
