/** Tests how stage 12 reports buggy programs. stages.integration.test.ts checks that it accepts correct programs. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  checkCluster,
  optionalStageSeeds,
  wholeCluster,
} from '../../../../src/lab/teach/course/cluster/stage.ts';
import { failureText } from '../../../../src/lab/teach/course/failure-text.ts';
import { deepUnless, isDeep } from '../../../support/tiers.ts';
import { clusterFailures, clusterMistakes, snapshotMistakes } from './cluster-mistakes.ts';
import { snapshotVariants, withPreVote, withSnapshots } from './extras.ts';
import { type Replacement, shortRaft } from './short-raft.ts';

const timeout = 'electionTimeoutMs * (1 + this.wire.random())';

const voteAgain: Replacement = ['!isFree || ', ''];

for (const [rule, mistake] of clusterMistakes) {
  const isSlow = !/^(log-matching|linearizability|keep-running)$/.test(rule);
  deepUnless(!isSlow)(
    `stage 12 reports a violation of ${rule} with a short, reproducible trace`,
    async () => {
      const failure = await wholeCluster().check(shortRaft([mistake]));
      assert.equal(failure?.violation.rule.name, rule);
      assert.match(failure.situation, /--seed \d+ reproduces this run/);
      assert.ok(failure.trace.length <= 37, `the trace has ${failure.trace.length} events`);
    },
  );
}

test('stage 12 reports a failure as not reproducible if the program ignores its seed', async () => {
  const unseededRandomness: Replacement[] = [
    ['const heartbeatMs', 'let draws = 0;\nconst heartbeatMs'],
    [timeout, '300 + ((++draws * 137) % 293)'],
  ];
  const failure = await wholeCluster().check(shortRaft([voteAgain, ...unseededRandomness]));
  assert.equal(failure?.violation.rule.name, 'no-second-vote');
  assert.match(failure.situation, /not reproducible/);
});

for (const [name, [rule, mistake]] of Object.entries(snapshotMistakes)) {
  deepUnless(/merge|second/.test(name))(
    `the cluster test with compaction reports ${rule} if ${name}`,
    async () => {
      const program = shortRaft([...withSnapshots, mistake]);
      const failure = await checkCluster(program, { seeds: optionalStageSeeds, compacts: true });
      assert.equal(failure?.violation.rule.name, rule);
      assert.match(failure.situation, /Rerunning this stage reproduces this run/);
      assert.match(failure.violation.rule.hints[0] ?? '', /has a `compact`/);
      assert.ok(failure.trace.some((it) => it.kind === 'message' && it.message.src === 'disk'));
    },
  );
}

/** A variant in which the leader sends all snapshot chunks at once, and the follower drops out-of-order chunks. */
const inOrderOnly: readonly Replacement[] = [
  [
    'this.sentSnapshots.set(this.wire.send(peer, request), request);',
    `const text = JSON.stringify(data);
    for (let offset = 0; offset < text.length; offset += 4) {
      const chunk = { ...request, offset, data: text.slice(offset, offset + 4), done: offset + 4 >= text.length };
      const id = this.wire.send(peer, chunk);
      if (chunk.done) this.sentSnapshots.set(id, chunk);
    }`,
  ],
  [
    'this.hasInstalled(peer, result, request.lastIncludedIndex);',
    'this.nextIndex.set(peer, Math.max(this.nextIndex.get(peer), request.lastIncludedIndex + 1));',
  ],
  [
    'const data = request.data;',
    `if (request.offset === 0) this.incoming = { term, index, text: '' };
    const { incoming } = this;
    if (incoming?.term !== term || incoming.index !== index || incoming.text.length !== request.offset) return;
    incoming.text += request.data;
    if (!request.done) return;
    const data = JSON.parse(incoming.text);`,
  ],
];

const correctSnapshotVariants = {
  'one message': [],
  'chunks in order': inOrderOnly,
  ...snapshotVariants,
};

for (const [name, design] of Object.entries(correctSnapshotVariants)) {
  test(`a correct Raft with snapshots and pre-vote passes the cluster test with compaction: ${name}`, async () => {
    const program = shortRaft([...withSnapshots, ...withPreVote, ...design]);
    const seeds = { from: 2, to: isDeep ? 30 : 3 };
    const failure = await checkCluster(program, { seeds, compacts: true });
    assert.equal(failure?.violation.message, undefined);
  });
}

/** Patterns in a violation message, each with the pattern of the trace step that must accompany it. */
const mentionPatterns: readonly (readonly [RegExp, (...parts: string[]) => string])[] = [
  [/the (read|write|cas) of (c\d+)/g, (type, client) => `${client} → n\\d +${type} `],
  [/the answer to the \w+ of (c\d+)/g, (client) => `→ ${client} `],
  [/(?:for|the last request, from) (c\d+)/g, (client) => `${client} → `],
  [
    /(?:It returned|have held|(?<!false),| or) (\d+)[;.,]/g,
    (value) => `write .*value=${value}$|to=${value}$`,
  ],
  [/sent leaderCommit (\d+)/g, (index) => `leaderCommit=${index}\\b`],
  [/log ended at index (\d+)/g, (index) => `RequestVote .*lastLogIndex=${index}\\b`],
  [/ends at index (\d+) with term (\d+)/g, (i, t) => `Index=${i} lastIncludedTerm=${t}\\b`],
  [/entry of term (\d+) at index (\d+)/g, (term, index) => entry(index, term)],
  [/entry with index (\d+) and term (\d+)/g, (index, term) => entry(index, term)],
  [/at index (\d+) had term (\d+)/g, (index, term) => entry(index, term)],
  [/at index (\d+) had .* then term (\d+)/g, (index, term) => entry(index, term)],
  [/at index (\d+),.* an entry of term (\d+) there/g, (index, term) => entry(index, term)],
  [/commits index (\d+)/g, (index) => entry(index, '\\d+')],
  [/the votes of (n\d) and (n\d)/g, (node, voter) => `${voter} → ${node} .*voteGranted=true`],
  [
    /from (n\d) in term (\d+).* then for (n\d)/g,
    (n, t, to) => `${n} → ${to} .*term=${t}\\b|${n} → .*RequestVote #.*term=${t}\\b`,
  ],
  [/from (n\d).* after its restart/g, (node) => `${node} restarts`],
];

function entry(index: string, term: string): string {
  return `term ${term} at index ${index}:|Index=${index} (prevLog|lastIncluded)Term=${term}\\b`;
}

test('the printed failure trace includes every request, entry and message that the violation mentions', async () => {
  const displayOptions = { columns: 10_000, hints: 0, rerunCommand: '', diagram: null };
  let checked = 0;
  for (const failure of await clusterFailures()) {
    const text = failureText(wholeCluster(), failure, displayOptions);
    const steps = text.split('\n').filter((line) => /^ *\d+ ms /.test(line));
    assert.equal(steps.length, failure.trace.length, text);
    for (const [name, stepOf] of mentionPatterns) {
      for (const [mention, ...parts] of failure.violation.message.matchAll(name)) {
        const step = new RegExp(stepOf(...parts));
        assert.ok(
          steps.some((it) => step.test(it)),
          `no step shows "${mention}":\n${text}`,
        );
        checked += 1;
      }
    }
  }
  assert.ok(checked > 50, `only ${checked} mentions were checked`);
});
