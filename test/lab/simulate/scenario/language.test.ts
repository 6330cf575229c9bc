/** The scenario language: its errors, its output, and its documentation. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import {
  expectations,
  nodeExpectations,
} from '../../../../src/lab/simulate/scenario/expectations.ts';
import { formatMessage, parseForged } from '../../../../src/lab/simulate/scenario/messages.ts';
import { formatEntries, parseEntries } from '../../../../src/lab/simulate/scenario/notation.ts';
import { Requests } from '../../../../src/lab/simulate/scenario/requests.ts';
import { commands, runScenario } from '../../../../src/lab/simulate/scenario/run.ts';
import { type CheckedNode, SafetyChecker } from '../../../../src/lab/simulate/scenario/safety.ts';
import { parseScenario, type Scenario } from '../../../../src/lab/simulate/scenario/script.ts';
import { printTrace } from '../../../../src/lab/simulate/scenario/trace.ts';
import { asNodeId, asTerm, type Effect, type Message } from '../../../../src/raft/index.ts';
import { diffLines } from '../../../scenarios/diff.ts';
import { repositoryFile } from '../../../support/process.ts';

const header = [
  '# rule: A rule is a sentence.',
  '# source: paper 5.2, Figure 2; dissertation 9.6',
  '# code: src/raft/elections.ts handleVoteRequest, handleVoteResponse; src/raft/quorum.ts hasQuorum',
  '',
];

function scenario(...lines: readonly string[]): Scenario {
  return parseScenario('topic/name.txt', `${[...header, ...lines].join('\n')}\n`);
}

function traceOf(...lines: readonly string[]): readonly string[] {
  return runScenario(scenario(...lines))
    .text.split('\n')
    .filter((line) => line.startsWith('  '))
    .map((line) => line.slice(2));
}

test('parseScenario returns the rule, sources, code references and topic', () => {
  const { topic, name, rule, sources, code } = scenario('cluster n1');
  assert.deepEqual([topic, name, rule], ['topic', 'name', 'A rule is a sentence.']);
  assert.deepEqual(sources, ['paper 5.2, Figure 2', 'dissertation 9.6']);
  assert.deepEqual(
    code.map(({ file, name }) => `${file} ${name}`),
    [
      'src/raft/elections.ts handleVoteRequest',
      'src/raft/elections.ts handleVoteResponse',
      'src/raft/quorum.ts hasQuorum',
    ],
  );
});

test('parseScenario rejects a header with a missing or unknown field', () => {
  const without = (line: number) => header.filter((_, at) => at !== line).join('\n');
  assert.throws(() => parseScenario('t/n.txt', without(0)), /t\/n\.txt:1: .*"# rule: \.\.\."/);
  assert.throws(() => parseScenario('t/n.txt', without(1)), /must name its source/);
  assert.throws(() => parseScenario('t/n.txt', without(2)), /"# code: .*" is missing/);
  const wrong = header.join('\n').replace('source', 'origin');
  assert.throws(
    () => parseScenario('t/n.txt', wrong),
    /:2: unknown header field "origin"; known: rule/,
  );
});

test('an invalid scenario command is reported with file, line and the valid alternatives', () => {
  const run = (line: string) => () => runScenario(scenario('cluster n1 n2 n3', line));
  assert.throws(
    run('timeuot n1'),
    /^ScriptError: topic\/name\.txt:6: timeuot n1\n.*known: .*timeout/,
  );
  assert.throws(
    run('timeout n9'),
    /name\.txt:6: .*\n {2}unknown node "n9"; known: n1 n2 n3\n.*usage/,
  );
  assert.throws(run('settle n1 n2 now'), /unknown node "now"/);
  assert.throws(run('timeout n1 n2'), /unexpected argument "n2"/);
  assert.throws(
    run('deliver voteRequest'),
    /no voteRequest in flight; currently in flight: nothing/,
  );
  assert.throws(
    run('receive n1 hello from n2'),
    /unknown message kind "hello"; known: preVoteRequest/,
  );
  assert.throws(
    run('receive n1 voteRequest from n2 lastt=1'),
    /unknown argument "lastt=1"; .*last=/,
  );
  assert.throws(run('receive n1 voteRequest from n2 term=1 last=4@9'), /invalid message/);
  assert.throws(run('expect n1 taller'), /unknown property "taller"; known: follower/);
  assert.throws(run('expect n1 leader of the band'), /unexpected argument "of the band"/);
  assert.throws(run('cluster n1 patience=3'), /unknown setting "patience"; known: seed election/);
  // Properties of `Object.prototype` are not keywords.
  assert.throws(run('constructor n1'), /unknown command "constructor"; known/);
  assert.throws(run('expect constructor'), /unknown expectation "constructor"; known/);
  assert.throws(run('expect n1 toString 1'), /unknown property "toString"; known/);
  assert.throws(run('expect disk n1 valueOf 1'), /unknown disk property "valueOf"; known/);
  assert.throws(run('cluster n1 toString=3'), /unknown setting "toString"; known/);
});

test('a scenario rejects counts that would take too much time or memory', () => {
  const run = (line: string) => () => runScenario(scenario('cluster n1 n2 n3', line));
  assert.throws(run('tick n1 99999999'), /COUNT must be at most 10000, not 99999999/);
  assert.throws(run('run 10001'), /COUNT must be at most 10000, not 10001/);
  assert.throws(run('log n1 1..99999999@1'), /the last index must be at most 10000, not 99999999/);
  assert.throws(
    run('cluster n1 electionTimeoutTicks=9..99999999'),
    /must be at most 10000, not 99999999/,
  );
  assert.throws(run('term n1 9007199254740993'), /TERM must be a non-negative integer/);
});

test('a failed scenario expectation reports the actual value', () => {
  const { failures } = runScenario(scenario('cluster n1 n2', 'elect n1', 'expect n1 n2 leader'));
  assert.deepEqual(failures, ['topic/name.txt:7: expect n1 n2 leader\n  but n2: follower']);
});

test('"expect count" does not count messages that the network duplicated', () => {
  const duplicate = ['mark', 'tick n1 2', 'duplicate heartbeatRequest to n2'];
  const lines = ['cluster n1 n2', 'elect n1', ...duplicate, 'expect count 1 heartbeatRequest'];
  assert.deepEqual(runScenario(scenario(...lines)).failures, []);
});

test('runScenario writes each trace below its command, and keeps the other lines', () => {
  const lines = ['cluster n1', '# It is alone.', 'tick n1', '', 'expect n1 leader'];
  const once = runScenario(scenario(...lines)).text;
  assert.equal(
    once,
    [
      ...header,
      'cluster n1',
      '# It is alone.',
      'tick n1',
      '  n1 becomes preCandidate in term 0 (electionTimeout)',
      '  n1 becomes candidate in term 1 (preVoteWon)',
      '  n1 saves term=1 vote=n1',
      '  n1 becomes leader in term 1 (electionWon)',
      '  n1 saves entries=1@1:noop',
      '  n1 applies 1@1:noop',
      '',
      'expect n1 leader',
      '',
    ].join('\n'),
  );
  assert.equal(
    runScenario(parseScenario('topic/name.txt', once)).text,
    once,
    'a second run reproduces the text',
  );
});

test('a scenario trace prints a message only once if it is sent and delivered in one command', () => {
  assert.deepEqual(traceOf('cluster n1 n2', 'timeout n1', 'quiet deliver', 'settle').slice(0, 4), [
    'n1 becomes preCandidate in term 0 (electionTimeout)',
    'n1 → n2 preVoteRequest term=1 round=1 last=0@0',
    'n1 ← n2 preVoteResponse term=0 round=1 granted',
    '  n1 becomes candidate in term 1 (preVoteWon)',
  ]);
});

test('"hide" omits events from a scenario trace, but keeps the events nested in them', () => {
  const trace = traceOf('cluster n1 n2', 'hide messages disk', 'timeout n1', 'deliver', 'deliver');
  assert.deepEqual(trace, [
    'n1 becomes preCandidate in term 0 (electionTimeout)',
    'n1 becomes candidate in term 1 (preVoteWon)',
  ]);
});

test('a scenario trace prints unknown messages and effects field by field', () => {
  const from = asNodeId('n1');
  const message = { kind: 'greeting', from, to: asNodeId('n2'), term: 3, at: { x: [1, 2] } };
  assert.equal(
    formatMessage(message as unknown as Message<string>),
    'greeting term=3 at={x=[1 2]}',
  );
  const effect = { kind: 'waves', entries: parseEntries('1,1', 0) } as unknown as Effect<string>;
  const event = { data: { kind: 'effect', node: from, effect }, children: [] } as const;
  assert.deepEqual(printTrace([event], new Requests(), new Set()), ['n1 waves entries=1..2@1']);
});

test('log entries round-trip through the scenario notation', () => {
  const text = '3..5@2,6@2:noop,7@3:a,8@3';
  assert.equal(formatEntries(parseEntries(text, 2)), text);
  assert.equal(formatEntries(parseEntries('2,2,2:noop,3', 2)), '3..4@2,5@2:noop,6@3');
  assert.throws(() => parseEntries('9@2', 2), /leaves a gap: the next index is 3/);
});

test('membership entries round-trip through the scenario notation', () => {
  const text = '3@2:{n1,n2},4@2:{n1,n2>n2,n3+n4},5@2:{n2+n4}';
  const [plain, joint] = parseEntries(text, 2);
  assert.equal(formatEntries(parseEntries(text, 2)), text);
  assert.deepEqual(plain?.kind === 'membership' && plain.membership, {
    voters: ['n1', 'n2'],
    outgoing: [],
    learners: [],
  });
  assert.deepEqual(joint?.kind === 'membership' && joint.membership, {
    voters: ['n2', 'n3'],
    outgoing: ['n1', 'n2'],
    learners: ['n4'],
  });
  assert.throws(() => parseEntries('1@1:{n1;n2}', 0), /not a membership like \{n1,n2\}/);
});

test('snapshot messages round-trip through the scenario notation', () => {
  const part = 'term=2 snapshot=3@2 members=1:{n1,n2>n1+n3} offset=2 data=a,b last round=4';
  const forge = (kind: string, text: string) =>
    formatMessage(
      parseForged(kind, 'n1', asNodeId('n2'), text.split(' '), {
        term: 0,
        round: 0,
        preVoteRound: 0,
      }),
    );
  assert.equal(forge('snapshotRequest', part), `snapshotRequest ${part}`);
  for (const result of ['expects=5', 'installed']) {
    const answer = `term=2 snapshot=3 offset=2 ${result} round=4`;
    assert.equal(forge('snapshotResponse', answer), `snapshotResponse ${answer}`);
  }
});

test('the "log" command can start a node with a snapshot and later entries', () => {
  const lines = ['cluster n1 n2', 'log n1 1 1:a 1:{n1} 2 snapshot=3', 'quiet timeout n1'];
  const { failures } = runScenario(
    scenario(
      ...lines,
      'expect n1 snapshot 3',
      'expect n1 first 4',
      'expect n1 log 2 3',
      'expect n1 applied 1@1 a 4@2',
      'expect n1 membership {n1}',
      'expect disk n1 snapshot 3@1',
    ),
  );
  assert.deepEqual(failures, []);
});

test('with "disk slowSnapshots", a snapshot stays pending until "save"', () => {
  const trace = traceOf(
    'cluster n1 snapshotEntries=2 trailingEntries=1',
    'disk slowSnapshots',
    'quiet tick n1',
    'propose n1 a',
    'save n1 fails',
    'propose n1 b c',
    'save n1',
    'crash n1',
    'restart n1',
  );
  assert.deepEqual(trace, [
    'n1 saves entries=2@1:a',
    'n1 applies 2@1:a, and answers a',
    'n1 takes snapshot 2@1 members=0:{n1}',
    'n1 cannot save snapshot 2@1',
    'n1 saves entries=3@1:b',
    'n1 applies 3@1:b, and answers b',
    'n1 saves entries=4@1:c',
    'n1 applies 4@1:c, and answers c',
    'n1 takes snapshot 4@1 members=0:{n1}',
    'n1 saves snapshot 4@1',
    'n1 compacts its log to 3',
    'n1 crashes',
    'n1 restarts as follower: term=1 vote=n1 snapshot 4@1 log 4@1:c',
  ]);
});

test('the scenario safety check detects two leaders in a term, and two commands at an index', () => {
  const leaderChange = (term: number): CheckedNode['roleChanges'][number] => ({
    kind: 'roleChange',
    role: 'leader',
    previousRole: 'candidate',
    term: asTerm(term),
    leader: null,
    reason: 'electionWon',
  });
  const check = (...nodes: readonly Omit<CheckedNode, 'id'>[]) =>
    new SafetyChecker().check(nodes.map((node, at) => ({ id: asNodeId(`n${at + 1}`), ...node })));
  const emptyNode = { roleChanges: [], applied: [], restored: { index: 0, commands: [] } };
  const applied = (text: string) => ({ ...emptyNode, applied: parseEntries(text, 0) });
  const leading = (term: number) => ({ ...emptyNode, roleChanges: [leaderChange(term)] });
  const restored = (index: number, ...commands: readonly string[]) => ({
    ...emptyNode,
    restored: { index, commands },
  });
  assert.equal(check(leading(1), leading(2), applied('1,2:a'), applied('1')), null);
  assert.equal(check(leading(2), leading(2)), 'n1 and n2 both lead term 2');
  assert.match(`${check(applied('1,2:a'), applied('1,2:b'))}`, /n2 commits 2@2:b where 2@2:a is/);
  assert.equal(check(applied('1:noop,2:a'), restored(2, 'a'), restored(3, 'a', 'b')), null);
  assert.match(`${check(applied('1:a,2:b'), restored(2, 'b'))}`, /n2 restores b where a b is/);
});

test('diffLines shows the changed lines with context', () => {
  const before = ['a', 'b', 'c', 'd', 'e', 'f'].join('\n');
  const after = ['a', 'b', 'c', 'D', 'e', 'f', 'g'].join('\n');
  assert.equal(
    diffLines(before, after, 1),
    ['  ...', '     3  c', '-    4  d', '+    4  D', '     5  e', '     6  f', '+    7  g'].join(
      '\n',
    ),
  );
});

test('the scenario README documents every command and expectation', () => {
  const page = readFileSync(repositoryFile('test/scenarios/README.md'), 'utf8').replaceAll(
    /\s+/g,
    ' ',
  );
  for (const { usage, description } of Object.values(commands)) {
    assert.ok(
      page.includes(`- \`${usage}\`: ${description}`),
      `test/scenarios/README.md lacks: ${usage}: ${description}`,
    );
  }
  const usages = [...Object.values(expectations).map(({ usage }) => usage), ...nodeExpectations];
  for (const usage of usages) {
    assert.ok(
      page.includes(`- \`expect ${usage}\``),
      `test/scenarios/README.md lacks: expect ${usage}`,
    );
  }
});
