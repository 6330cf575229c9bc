/** Stage 12 explains wrong programs. stages.integration.test.ts has the correct ones. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { wholeCluster } from '../../../src/lab/course/cluster/stage.ts';
import { deepUnless } from '../../tiers.ts';
import { type Replacement, shortRaft } from './short-raft.ts';

const timeout = 'electionTimeoutMs * (1 + this.wire.random())';

const voteAgain: Replacement = ['!isFree || ', ''];

const wrong: [rule: string, mistake: Replacement][] = [
  ['no-second-vote', ['this.wire.save({ votedFor: this.votedFor });', '']],
  ['term-never-falls', ['currentTerm: this.currentTerm, votedFor', 'votedFor']],
  ['election-safety', ['count > (this.wire.peers.length + 1) / 2', 'count >= 2']],
  ['log-matching', ['this.log.push(entry);', 'this.log.push({ ...entry, command: null });']],
  ['committed-on-a-majority', ['set(peer, result.matchIndex)', 'set(peer, this.log.length)']],
  ['leader-completeness', [' || !(isLater || isAsLong)', '']],
  ['answer-fits-request', ['client?.term === term', 'client']],
  ['linearizability', ['store.set(key, command.to);', '']],
  ['progress', ['this.nextIndex.set(peer, nextIndex - 1);', 'return;']],
  ['no-message-storm', ['if (result.success &&', 'this.broadcast(); if (result.success &&']],
  ['keep-running', ['this.log.length = index - 1;', 'this.log.length = index - 2;']],
];

for (const [rule, mistake] of wrong) {
  const isSlow = !/^(log-matching|linearizability|keep-running)$/.test(rule);
  deepUnless(!isSlow)(`a program that breaks ${rule} gets a short story that repeats`, async () => {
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
