/** `raftwright simulate --identity`. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { repositoryFile, run } from '../../support/process.ts';
import { isDeep } from '../../support/tiers.ts';
import { simulateIdentity } from './run.ts';

test('simulated directory and address faults never mix cluster histories or lose a write', async () => {
  let missingFaults = [
    /an empty disk/,
    /its older copy/,
    /-clone\d+ starts/,
    /is redirected to b/,
    /quarantines its files/,
  ];
  const minSeeds = isDeep ? 100 : 12;
  for (let seed = 1; seed <= minSeeds || (missingFaults.length > 0 && seed <= 50); seed++) {
    const { violation, trace } = await simulateIdentity(seed);
    assert.equal(violation, null, `seed ${seed}`);
    missingFaults = missingFaults.filter((fault) => !trace.some((line) => fault.test(line)));
  }
  assert.deepEqual(missingFaults, []);
});

test('simulate --identity prints the same trace for the same seed', async () => {
  const args = ['simulate', '--identity', '--seed', '2'];
  const { status, stdout } = await run(repositoryFile('bin/raftwright'), args);
  const { trace } = await simulateIdentity(2);
  assert.equal(status, 0);
  assert.ok(stdout.startsWith(trace.join('\n')));
  assert.match(stdout, /\nVALID\n$/);
});
