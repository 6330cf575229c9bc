/** Tests that the optional stages accept correct programs. blame-extras.integration.test.ts covers buggy programs. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { wholeCluster } from '../../../../src/lab/teach/course/cluster/stage.ts';
import { snapshots } from '../../../../src/lab/teach/course/stages/13-snapshots.ts';
import { preVote } from '../../../../src/lab/teach/course/stages/14-pre-vote.ts';
import { stages } from '../../../../src/lab/teach/course/stages.ts';
import { isDeep } from '../../../support/tiers.ts';
import { snapshotVariants, withPreVote, withSnapshots } from './extras.ts';
import { type Replacement, shortRaft } from './short-raft.ts';
import { ownTerms, variants } from './variants.ts';

const numberings: Record<string, readonly Replacement[]> = {
  'increments its term by one': [],
  'skips terms': [
    ...ownTerms,
    ["'PreVote', term: this.currentTerm + 1", "'PreVote', term: this.nextTerm()"],
    ['this.wire.id, this.currentTerm + 1', 'this.wire.id, this.nextTerm()'],
    ['term !== this.currentTerm + 1', 'term !== this.nextTerm()'],
  ],
};

for (const [name, numbering] of Object.entries(numberings)) {
  test(`a program with snapshots and pre-vote passes all course stages if it ${name}`, async () => {
    const program = shortRaft([...withSnapshots, ...withPreVote, ...numbering]);
    for (const stage of stages) {
      const short = stage.number === 12 && !isDeep ? wholeCluster({ from: 1, to: 2 }) : stage;
      assert.equal((await short.check(program))?.violation.message, undefined, stage.title);
    }
  });
}

for (const [name, variant] of Object.entries(snapshotVariants)) {
  test(`the snapshot stage accepts a correct variant: ${name}`, async () => {
    const failure = await snapshots.check(shortRaft([...withSnapshots, ...variant]));
    assert.equal(failure?.violation.message, undefined, failure?.situation);
  });
}

const timeout = 'electionTimeoutMs * (1 + this.wire.random())';

const designs: Record<string, readonly Replacement[]> = {
  default: [],
  slow: [
    [timeout, '1900 + 100 * this.wire.random()'],
    ['maxEntriesPerMessage = 64', 'maxEntriesPerMessage = 1'],
    ['heartbeatMs = 50', 'heartbeatMs = 100'],
  ],
  'short timeouts': [
    [timeout, '150 + 100 * this.wire.random()'],
    ['electionTimeoutMs = 300', 'electionTimeoutMs = 150'],
  ],
  'no-op': [
    [
      "this.role = 'leader';",
      "this.role = 'leader'; this.log.push({ term: this.currentTerm, command: null }); this.wire.save({ log: this.log });",
    ],
  ],
  'check-quorum': variants['check-quorum'] ?? assert.fail(),
  'request timeout': variants['a leader answers with error 13 after a second'] ?? assert.fail(),
};

const extras = [
  { stage: snapshots, solution: withSnapshots, first: 'take-snapshot' },
  { stage: preVote, solution: withPreVote, first: 'ask-before-campaigning' },
];

for (const { stage, solution, first } of extras) {
  test(`${stage.title}: a solution without the feature fails with ${first}`, async () => {
    assert.equal((await stage.check(shortRaft()))?.violation.rule.name, first);
  });

  for (const [name, design] of Object.entries(designs)) {
    test(`${stage.title}: the "${name}" variant passes without implementing the other optional stage`, async () => {
      const failure = await stage.check(shortRaft([...solution, ...design]));
      assert.equal(failure?.violation.message, undefined, failure?.situation);
    });
  }
}
