/** The harness draws and checks programs with their own wire formats, and never blames a correct one. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { firstManualProcess } from '../../../../src/lab/model/workload/manual-process.ts';
import { TracedCluster } from '../../../../src/lab/show/runs/traced-cluster.ts';
import type { Body } from '../../../../src/maelstrom/message.ts';
import { integrationTest, isDeep } from '../../../support/tiers.ts';
import { withPreVote } from '../../teach/course/extras.ts';
import { shortRaft } from '../../teach/course/short-raft.ts';
import { variants } from '../../teach/course/variants.ts';
import {
  ambiguousDialects,
  clearDialects,
  type Dialect,
  incompleteDialects,
  tutorial,
} from './dialects.ts';
import { bugs, deliver, nodes, texts, VirtualRun } from './virtual-run.ts';

/** Runs through an election, the isolation of the leader, and the repair of its log. */
async function runFailover(dialect?: Dialect): Promise<VirtualRun> {
  const run = new VirtualRun(shortRaft(), 1, dialect);
  await run.advance(1190);
  run.minority = nodes.filter((_, position) => run.latestStates[position]?.role === 'leader');
  await run.advance(1200);
  run.minority = [];
  await run.advance(1400);
  return run;
}

/** The nodes' final states, with the indexes of the paper. */
function finalStates({ latestStates }: VirtualRun): unknown[] {
  return latestStates.map((state) => {
    assert.ok(state);
    const { role, term, leader, lastIndex, commitIndex, log } = state;
    const dummies = log.filter(([runTerm]) => runTerm === 0).length;
    const runs = log
      .slice(dummies)
      .map(([of, first, last]) => [of, first - dummies, last - dummies]);
    return [role, term, leader, lastIndex - dummies, commitIndex - dummies, runs];
  });
}

/** The rules that are checked in every format. */
const sharedRules = [
  'election-safety',
  'no-second-vote',
  'log-matching',
  'committed-on-a-majority',
  'leader-completeness',
  'state-machine-safety',
];

const inCourseFormat = runFailover();

for (const [name, dialect] of Object.entries(clearDialects)) {
  test(`the inferred states equal those in the course’s format, for ${name}`, async () => {
    const run = await runFailover(dialect);
    assert.deepEqual(finalStates(run), finalStates(await inCourseFormat));
    assert.match(texts(run.traced.history.story), /uncommitted entries of n\d were replaced/);
    const expected = { violations: [], warnings: [], format: 'dialect' };
    assert.deepEqual(run.traced.invariants, {
      ...expected,
      coverage: { tested: sharedRules, untested: [] },
    });
  });
}

for (const [name, [dialect, warning]] of Object.entries(ambiguousDialects)) {
  test(`the checks that could blame a correct Raft are skipped with a reason, for ${name}`, async () => {
    const run = await runFailover(dialect);
    assert.deepEqual(run.traced.invariants?.violations, []);
    assert.equal(run.traced.invariants?.warnings.length, 1);
    assert.match(String(run.traced.invariants?.warnings), warning);
    assert.equal(run.latestStates.filter((state) => state?.role === 'leader').length, 1);
    const hidesLogs = warning.source.startsWith('Logs');
    assert.equal(
      run.latestStates.every((state) => state?.isLogUnknown),
      hidesLogs,
    );
  });
}

test('indexes keep the program’s numbering, unless its log starts at index 0', async () => {
  const lastIndexes = [];
  for (const emptyIndex of [1, 0, -1]) {
    const { traced, latestStates } = await runFailover(tutorial({ emptyIndex }));
    lastIndexes.push(Number(latestStates[0]?.lastIndex));
    assert.equal(/starts at index 0/.test(traced.history.note ?? ''), emptyIndex === -1);
  }
  const [withDummy, asInPaper = 0, fromZero] = lastIndexes;
  assert.deepEqual([withDummy, fromZero], [asInPaper + 1, asInPaper]);
});

/** Makes `candidate` ask n3 for its vote in term 1, and n3 grant it. */
function vote(traced: TracedCluster, candidate: string, extra: Partial<Body> = {}): void {
  deliver(traced, candidate, 'n3', { type: 'request_vote', term: 1, msg_id: 7, ...extra });
  const response = { type: 'request_vote_res', term: 1, vote_granted: true, in_reply_to: 7 };
  deliver(traced, 'n3', candidate, response);
}

test('a violation quotes the messages as the program wrote them', () => {
  const traced = new TracedCluster(nodes);
  vote(traced, 'n1');
  vote(traced, 'n2');
  const [violation] = traced.invariants?.violations ?? [];
  assert.match(String(violation?.text), /no-second-vote/);
  assert.match(
    String(violation?.evidence),
    /n3 → n2 +request_vote_res re #7 term=1 vote_granted=true/,
  );
});

test('a user’s request is found in the log, although the program wraps it in an envelope', () => {
  const traced = new TracedCluster(nodes);
  const request = { f: 'write', key: 1000, value: 101 };
  traced.record({
    timeMs: 0,
    kind: 'invoke',
    operation: 1,
    client: `c${firstManualProcess}`,
    node: 'n1',
    ...request,
  });
  const op = { src: 'c9', body: { type: 'write', key: 1000, value: 101 } };
  const previous = { prev_log_index: 1, prev_log_term: 0 };
  deliver(traced, 'n1', 'n2', {
    type: 'append_entries',
    term: 3,
    ...previous,
    entries: [{ term: 3, op }],
  });
  const [row] = traced.requests.rows(1, traced.history.states, []);
  assert.match(String(row?.entryStatus), /^index 2, term 3: /);
});

test('a later request that may be a pre-vote withdraws the report of a second vote', () => {
  for (const mark of [{ pre_vote: true }, { dry_run: true }, { phase: 'PreVote' }]) {
    const traced = new TracedCluster(nodes);
    vote(traced, 'n1');
    vote(traced, 'n2');
    vote(traced, 'n4', mark);
    assert.deepEqual(traced.invariants?.violations, []);
    assert.match(String(traced.invariants?.warnings), /Votes were not checked .* pre-votes/);
  }
});

test('a node that relays its leader’s requests, or sends them to itself, is no second leader', () => {
  const traced = new TracedCluster(nodes);
  const heartbeat = { type: 'append_entries', term: 1, leader_id: 'n1' };
  deliver(traced, 'n1', 'n2', heartbeat);
  deliver(traced, 'n2', 'n3', heartbeat);
  deliver(traced, 'n1', 'n1', heartbeat);
  deliver(traced, 'n1', 'n1', { type: 'append_entries_res', term: 1, success: true });
  assert.deepEqual(traced.invariants?.violations, []);
  assert.equal(traced.history.states[0]?.at(-1)?.role, 'leader');
});

test('for an unknown format, the cluster view has links and lists the message types, but no roles', () => {
  const traced = new TracedCluster(['n1', 'n2']);
  deliver(traced, 'n1', 'n2', { type: 'vote_request', term: 1 });
  for (const type of ['write', 'logRequest', '\x1b[2J', 'x'.repeat(1000), ...'abcdefghijk'])
    deliver(traced, 'n1', 'n2', { type });
  traced.advance(1000);
  assert.deepEqual(traced.invariants?.coverage.tested, []);
  assert.deepEqual(traced.history.states, [[], []]);
  assert.deepEqual(traced.history.links[0]?.marks, ['.>', '..']);
  assert.match(
    traced.history.note ?? '',
    /\(vote_request, logRequest, \\u001b\[2J, x{40}…, a, b, c, d, e\) .*message-formats\.md$/,
  );
});

test('fields of any JSON type in Raft messages cause no exception and no report', () => {
  const values = [null, true, -5, 1.5, 1e300, 'x', [], [[]], [null], [{}], {}];
  const append = { type: 'append_entries', term: 1, prev_log_index: 1, prev_log_term: 0 };
  const names = [
    'type',
    'term',
    'prev_log_index',
    'prev_log_term',
    'entries',
    'leader_commit',
    'msg_id',
  ];
  for (const name of names) {
    for (const value of values) {
      const traced = new TracedCluster(nodes);
      const body = { ...append, entries: [{ term: 1, op: 1 }], [name]: value } as Body;
      deliver(traced, 'n1', 'n2', body);
      deliver(traced, 'n2', 'n1', { ...body, type: 'append_entries_res', success: true });
      assert.deepEqual(
        traced.invariants?.violations ?? [],
        [],
        `${name}: ${JSON.stringify(value)}`,
      );
      assert.equal(traced.history.states.length, nodes.length);
    }
  }
});

/** A follower that stores a command at the wrong index. Unlike a changed command, that shows in opaque commands. */
const misplacesCommands = [
  'this.log.push(entry);',
  'this.log.push({ ...entry, command: (this.log.at(-1) ?? entry).command });',
] as const;

for (const [rule, bug] of Object.entries({ ...bugs, 'log-matching': misplacesCommands })) {
  integrationTest(`a violation of ${rule} is reported in the tutorial’s format`, async () => {
    for (let seed = 1; seed <= 30; seed++) {
      const run = new VirtualRun(shortRaft([bug]), seed, tutorial());
      // A node may throw after it has lost committed entries.
      await run.partitionRandomly().catch((error) => assert.match(String(error), /keep-running/));
      if (texts(run.traced.invariants?.violations).includes(rule)) return;
    }
    assert.fail('no seed caused the violation');
  });
}

const designs = Object.entries({ ...variants, 'pre-vote': withPreVote });
const allDialects = [
  ...Object.entries({ ...clearDialects, ...incompleteDialects }),
  ...Object.entries(ambiguousDialects).map(([name, [dialect]]) => [name, dialect] as const),
];

for (const [position, [name, dialect]] of allDialects.entries()) {
  integrationTest(
    `partitions and restarts cause no report for correct Rafts, with ${name}`,
    async () => {
      for (let round = 0; round < (isDeep ? designs.length : 2); round++) {
        const [design, replacements] = designs[(2 * position + round) % designs.length] ?? [];
        const losesState = round % 2 === 1;
        const run = new VirtualRun(shortRaft(replacements), 100 * position + round, dialect);
        await run.partitionAndRestart(losesState);
        assert.deepEqual(run.traced.invariants?.violations, [], design);
        // Until an ambiguity shows, a misread message after a restart may end the checks, but it proves no loss.
        const claim = name in ambiguousDialects ? /without persistent state/ : /restart/;
        if (!losesState)
          assert.doesNotMatch(String(run.traced.invariants?.warnings), claim, design);
      }
    },
  );
}

test('votes are checked although the other messages are unknown, and nothing else is said to hold', () => {
  const traced = new TracedCluster(nodes);
  vote(traced, 'n1');
  deliver(traced, 'n1', 'n2', { type: 'replicate', term: 1 });
  const { tested, untested } = traced.invariants?.coverage ?? assert.fail();
  assert.deepEqual(tested, ['no-second-vote']);
  for (const { reason } of untested)
    assert.match(reason, /unless in the unknown messages replicate/);
  vote(traced, 'n2');
  assert.match(String(traced.invariants?.violations[0]?.text), /no-second-vote/);
});
