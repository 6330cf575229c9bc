/** The extras accept correct programs, and name the rule that a wrong one breaks. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { wholeCluster } from '../../../src/lab/course/cluster/stage.ts';
import { snapshots } from '../../../src/lab/course/stages/13-snapshots.ts';
import { preVote } from '../../../src/lab/course/stages/14-pre-vote.ts';
import { stages } from '../../../src/lab/course/stages.ts';
import { isDeep } from '../../tiers.ts';
import { snapshotVariants, withPreVote, withSnapshots } from './extras.ts';
import { type Replacement, shortRaft } from './short-raft.ts';

test('a program with both extras passes all stages', async () => {
  const program = shortRaft([...withSnapshots, ...withPreVote]);
  for (const stage of stages) {
    const short = stage.number === 12 && !isDeep ? wholeCluster({ from: 1, to: 2 }) : stage;
    assert.equal((await short.check(program))?.mistake.message, undefined, stage.title);
  }
});

for (const [name, variant] of Object.entries(snapshotVariants)) {
  if (name.endsWith('at once')) continue;
  test(`Snapshots: a program passes with ${name}`, async () => {
    const failure = await snapshots.check(shortRaft([...withSnapshots, ...variant]));
    assert.equal(failure?.mistake.message, undefined, failure?.situation);
  });
}

const timeout = 'electionTimeoutMs * (1 + this.wire.random())';

const designs: Record<string, Replacement[]> = {
  usual: [],
  slow: [
    [timeout, '1900 + 100 * this.wire.random()'],
    ['maxEntriesPerMessage = 64', 'maxEntriesPerMessage = 1'],
    ['heartbeatMs = 50', 'heartbeatMs = 100'],
  ],
  hasty: [
    [timeout, '150 + 20 * this.wire.random()'],
    ['electionTimeoutMs = 300', 'electionTimeoutMs = 150'],
  ],
  'no-op': [
    [
      "this.role = 'leader';",
      "this.role = 'leader'; this.log.push({ term: this.currentTerm, command: null }); this.wire.save({ log: this.log });",
    ],
  ],
};

type Wrong = [rule: string, ...mistake: Replacement];

/** From now on, the snapshot shows the live map. */
const shareTheMap = "Object.defineProperty(this.snapshot, 'data', { get: () => [...this.store] })";

const wrongSnapshots: Wrong[] = [
  ['take-snapshot', 'const index = this.lastApplied;', 'const index = this.log.length;'],
  [
    'send-snapshot',
    'this.sentSnapshots.set(this.wire.send(peer, request), request)',
    'this.wire.send(peer, request)',
  ],
  ['indexes-go-on', '?.term ?? this.snapshot.term', '?.term ?? 0'],
  ['save-snapshot', 'this.store = new Map(this.snapshot.data);', ''],
  ['refuse-stale-snapshot', 'if (term < this.currentTerm) return;', ''],
  [
    'install-snapshot',
    'this.restore(); // installed',
    'this.commitIndex = this.lastApplied = index;',
  ],
  ['delete-conflicting-log', 'this.termAt(index) === lastIncludedTerm', 'true'],
  ['keep-later-entries', 'this.termAt(index) === lastIncludedTerm', 'false'],
  ['ignore-late-snapshot', 'if (index <= this.commitIndex) return;', ''],
  [
    'ignore-late-snapshot',
    'index <= this.commitIndex) return;',
    'index <= this.snapshot.index) return;',
  ],
  ['send-snapshot', 'result, request.lastIncludedIndex)', 'result, this.log.length)'],
  ['copy-the-map', 'this.log.slice(index));', `this.log.slice(index)); ${shareTheMap};`],
  ['copy-the-map', '// restarted', `${shareTheMap};`],
  ['copy-the-map', '// installed', `${shareTheMap};`],
];

const wrongPreVotes: Wrong[] = [
  [
    'ask-before-campaigning',
    "'PreVote', term: this.currentTerm + 1",
    "'PreVote', term: ++this.currentTerm",
  ],
  [
    'ask-before-campaigning',
    "this.role = 'asking';",
    "if (this.role === 'candidate') return this.startElection(); this.role = 'asking';",
  ],
  ['count-pre-votes', "this.role !== 'asking' || ", ''],
  ['count-pre-votes', 'this.preVotes.add(voter)', 'this.preVotes.add({})'],
  ['count-current-pre-votes', ' || term !== this.currentTerm + 1', ''],
  [
    'learn-term-from-refusal',
    '&& body.voteGranted) return this.onGrant(',
    ') return body.voteGranted && this.onGrant(',
  ],
  ['grant-pre-vote', ' && isUpToDate', ''],
  ['protect-the-leader', ' && !hasLeader', ''],
  ['protect-the-leader', "hasLeader = this.role === 'leader' || ", 'hasLeader = '],
  ['pre-vote-changes-nothing', '!hasLeader;', '!hasLeader; if (voteGranted) this.enterTerm(term);'],
  [
    'pre-vote-changes-nothing',
    '!hasLeader;',
    '!hasLeader; if (voteGranted) this.resetElectionTimer();',
  ],
];

const extras = [
  { stage: snapshots, solution: withSnapshots, first: 'take-snapshot', wrong: wrongSnapshots },
  { stage: preVote, solution: withPreVote, first: 'ask-before-campaigning', wrong: wrongPreVotes },
];

for (const { stage, solution, first, wrong } of extras) {
  test(`${stage.title}: the short Raft is told what to build`, async () => {
    assert.equal((await stage.check(shortRaft()))?.mistake.rule.name, first);
  });

  for (const [name, design] of Object.entries(designs)) {
    test(`${stage.title}: the ${name} design passes without the other extra`, async () => {
      const failure = await stage.check(shortRaft([...solution, ...design]));
      assert.equal(failure?.mistake.message, undefined, failure?.situation);
    });
  }

  for (const [rule, ...mistake] of wrong) {
    test(`${stage.title}: a change of \`${mistake[0]}\` breaks ${rule}`, async () => {
      const failure = await stage.check(shortRaft([...solution, mistake]));
      assert.equal(failure?.mistake.rule.name, rule, failure?.mistake.message);
    });
  }
}
