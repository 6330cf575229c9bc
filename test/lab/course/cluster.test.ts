/** Stage 12 accepts correct programs of different designs, and explains wrong ones. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { wholeCluster } from '../../../src/lab/course/cluster/stage.ts';
import { isDeep } from '../../deep.ts';
import { type Replacement, shortRaft } from './short-raft.ts';

const timeout = 'electionTimeoutMs * (1 + this.wire.random())';

const oneEntryWithEachHeartbeat: Replacement[] = [
  ['maxEntriesPerMessage = 64', 'maxEntriesPerMessage = 1'],
  ['heartbeatMs = 50', 'heartbeatMs = 100'],
  ['this.broadcast();\n      this.advance', 'this.advance'],
  ['if (result.matchIndex < this.log.length) this.sendAppendEntries(peer);', ''],
  ['nextIndex - 1);\n      this.sendAppendEntries(peer);', 'nextIndex - 1);'],
];

const correct: Record<string, Replacement[]> = {
  'the short Raft': [],
  'the slowest Raft': [[timeout, '1900 + 100 * this.wire.random()'], ...oneEntryWithEachHeartbeat],
  'a hasty Raft': [[timeout, '150 + 20 * this.wire.random()'], ...oneEntryWithEachHeartbeat],
};

for (const [name, replacements] of Object.entries(correct)) {
  test(`${name} passes`, async () => {
    const stage = wholeCluster({ from: 1, to: isDeep ? 200 : 6 });
    assert.equal(await stage.check(shortRaft(replacements)), null);
  });
}

const voteAgain: Replacement = ['!isFree || ', ''];

const wrong: [rule: string, mistake: Replacement][] = [
  ['no-second-vote', ['this.wire.save({ votedFor: this.votedFor });', '']],
  ['term-never-falls', ['currentTerm: this.currentTerm, votedFor', 'votedFor']],
  ['election-safety', ['count > (this.wire.peers.length + 1) / 2', 'count >= 2']],
  ['committed-on-a-majority', ['set(peer, result.matchIndex)', 'set(peer, this.log.length)']],
  ['leader-completeness', [' || !(isLater || isAsLong)', '']],
  ['answer-fits-request', ['client?.term === term', 'client']],
  ['linearizability', ['store.set(key, command.to);', '']],
  ['progress', ['this.nextIndex.set(peer, nextIndex - 1);', 'return;']],
  ['keep-running', ['this.log.length = index - 1;', 'this.log.length = index - 2;']],
];

for (const [rule, mistake] of wrong) {
  test(`a program that breaks ${rule} gets a short story that repeats`, async () => {
    const failure = await wholeCluster().check(shortRaft([mistake]));
    assert.equal(failure?.mistake.rule.name, rule);
    assert.match(failure.situation, /--seed \d+ repeats it/);
    assert.ok(failure.story.length <= 37, `${failure.story.length} happenings`);
  });
}

test('a program whose chance ignores the seed is told that its run does not repeat', async () => {
  const ownChance: Replacement[] = [
    ['const heartbeatMs', 'let draws = 0;\nconst heartbeatMs'],
    [timeout, '300 + ((++draws * 137) % 293)'],
  ];
  const failure = await wholeCluster().check(shortRaft([voteAgain, ...ownChance]));
  assert.equal(failure?.mistake.rule.name, 'no-second-vote');
  assert.match(failure.situation, /does not repeat/);
});
