/** The course stages accept correct Raft implementations. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { wholeCluster } from '../../../../src/lab/teach/course/cluster/stage.ts';
import { stages } from '../../../../src/lab/teach/course/stages.ts';
import { deepTest, deepUnless, isDeep } from '../../../support/tiers.ts';
import { solutionUpToPage } from './partial-solution.ts';
import { shortRaft } from './short-raft.ts';
import { variants } from './variants.ts';
import { assertVerdict, verdict } from './verdict.ts';

const singleNodeStages = stages.filter(({ number }) => number <= 11);

test('the reference solution passes course stages 0 to 12', async () => {
  const cluster = wholeCluster({ from: 1, to: isDeep ? 12 : 3 });
  await assertVerdict(shortRaft(), [...singleNodeStages, cluster], 'passes');
});

for (const [name, replacements] of Object.entries(variants)) {
  const isCommon = /^(pipelining|reads by|pre-vote,|a candidate repeats|forwarding)/.test(name);
  deepUnless(isCommon)(`a correct Raft passes stages 0 to 11: ${name}`, async () => {
    await assertVerdict(shortRaft(replacements), singleNodeStages, 'passes');
  });

  deepTest(`a correct Raft passes stage 12: ${name}`, async () => {
    assert.equal(await verdict(shortRaft(replacements), [wholeCluster()]), 'passes');
  });
}

for (const { number } of singleNodeStages) {
  test(`a solution built from course pages 0 to ${number} passes exactly stages 0 to ${number}`, async () => {
    const start = number === 11 ? 'passes' : `stage ${number + 1},`;
    await assertVerdict(solutionUpToPage(number), singleNodeStages, start);
  });
}

deepTest('a solution built from course pages 0 to 11 passes stage 12', async () => {
  assert.equal(await verdict(solutionUpToPage(11), [wholeCluster()]), 'passes');
});
