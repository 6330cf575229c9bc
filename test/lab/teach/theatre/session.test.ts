/** Tests the theatre session, whose state is determined by its script and cursor. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { playScenario } from '../../../../src/lab/simulate/scenario/run.ts';
import { parseScript } from '../../../../src/lab/simulate/scenario/script.ts';
import { cutLinks, messageCommand } from '../../../../src/lab/teach/theatre/commands.ts';
import { describeExpectation } from '../../../../src/lab/teach/theatre/expectation-text.ts';
import { messageAnimationsOf } from '../../../../src/lab/teach/theatre/message-animations.ts';
import { Session } from '../../../../src/lab/teach/theatre/session.ts';
import { epilogueOf, stepsOf } from '../../../../src/lab/teach/theatre/steps.ts';
import { readScenarios } from '../../../scenarios/collection.ts';
import { isDeep } from '../../../support/tiers.ts';

const election = ['cluster n1 n2 n3', 'timeout n1', 'settle', 'propose n1 x', 'settle', ''].join(
  '\n',
);

function playToEnd(text: string): Session {
  const session = new Session(text);
  session.moveTo(Number.POSITIVE_INFINITY);
  assert.equal(session.failure, null);
  return session;
}

function roles({ frame }: Session): string {
  return frame.viewModel.nodes.map(({ id, role, term }) => `${id} ${role} ${term}`).join(', ');
}

/** The trace that the scenario engine produces for the whole script. */
function tracedByEngine(text: string): string {
  return playScenario(parseScript('script', text)).text;
}

test('a theatre session reproduces the recorded trace of every scenario', () => {
  const scenarios = readScenarios();
  assert.ok(scenarios.length > 300);
  for (const { path, text, lines } of scenarios.filter((_, at) => isDeep || at % 8 === 0)) {
    const session = new Session(`${lines.map((line) => line.text).join('\n')}\n`);
    session.moveTo(Number.POSITIVE_INFINITY);
    assert.equal(session.failure, null, path);
    assert.ok(session.isAtEnd, path);
    assert.equal(session.trace, text, path);
  }
});

test('stepping back and forward in a theatre session restores the same frames', () => {
  const session = playToEnd(election);
  const viewModels = [5, 4, 3, 2, 1].map((step) => {
    session.moveTo(step);
    return session.frame.viewModel;
  });
  assert.match(roles(session), /^n1 follower 0/);
  for (const [at, picture] of viewModels.toReversed().entries()) {
    session.moveTo(at + 1);
    assert.equal(session.frame.viewModel, picture);
    const replay = new Session(election);
    replay.moveTo(at + 1);
    assert.deepEqual(replay.frame.viewModel, picture, 'a new session produces the same frame');
  }
});

test('an action after stepping back discards the later steps of a theatre session', () => {
  const session = playToEnd(election);
  session.moveTo(3);
  assert.match(roles(session), /n1 leader 1/);
  session.act('crash n1');
  assert.match(roles(session), /n1 down 1/);
  assert.equal(session.text, 'cluster n1 n2 n3\ntimeout n1\nsettle\ncrash n1\n');
  session.moveTo(3);
  session.act('propose n1 y');
  assert.equal(session.text, 'cluster n1 n2 n3\ntimeout n1\nsettle\npropose n1 y\n');
  assert.equal(session.trace, tracedByEngine(session.text));
});

test('an invalid action reports an error and leaves the theatre session unchanged', () => {
  const session = playToEnd(election);
  for (const cursor of [4, 5]) {
    session.moveTo(cursor);
    const before = { text: session.text, picture: session.frame.viewModel, cursor };
    session.act('propose n1 y', 'restart n2');
    assert.equal(session.failure?.text, 'restart n2');
    assert.match(session.failure?.reason ?? '', /n2 is running: crash it first/);
    const { text, frame } = session;
    assert.deepEqual({ text, picture: frame.viewModel, cursor: session.cursor }, before);
    session.moveTo(Number.POSITIVE_INFINITY);
    assert.equal(session.trace, tracedByEngine(session.text));
  }
  session.act('crash n2');
  assert.equal(session.failure, null);
  assert.equal(session.trace, tracedByEngine(session.text));
});

test('a theatre session plays a script up to its first error, and reports the line', () => {
  const session = new Session('cluster n1 n2\n\n# Now:\ntick\n\ndeliver nonsense\ntick\n');
  session.moveTo(Number.POSITIVE_INFINITY);
  assert.equal(session.cursor, 2);
  const { line, text, reason } = session.failure ?? {};
  assert.deepEqual([line, text], [6, 'deliver nonsense']);
  assert.match(reason ?? '', /unknown message kind "nonsense"/);
  session.moveTo(1);
  assert.equal(session.failure, null);
});

test('a theatre session rejects scripts that exceed the size, node or step limit', () => {
  assert.throws(() => new Session(`# ${'x'.repeat(100_001)}`), /100003 characters/);
  assert.throws(() => new Session('tick\n'.repeat(2001)), /2001 steps, but the limit is 2000/);
  const oversized = new Session(
    `cluster ${Array.from({ length: 10 }, (_, at) => `n${at}`).join(' ')}`,
  );
  oversized.moveTo(1);
  assert.match(oversized.failure?.reason ?? '', /at most 9 nodes/);
});

test('a theatre session explains why an index is uncommitted, including at earlier steps', () => {
  const session = playToEnd(`${election}crash n2 n3\npropose n1 y\n`);
  assert.match(session.explain('n1', 3).join('\n'), /index 3 .*is not committed\n.*1 of 3 voters/);
  assert.deepEqual(session.explain('n2', 1), []);
  session.moveTo(4);
  assert.match(session.explain('n1', 2).join('\n'), /index 2 \(term 1\) is not committed/);
  session.moveTo(7);
  session.act('restart n2');
  assert.equal(session.trace, tracedByEngine(session.text), 'explain() does not change the trace');
});

test('waiting for the next event adds a single tick command to the theatre script', () => {
  const session = playToEnd('cluster n1 n2 n3\n');
  assert.ok(session.tickUntilEvent());
  assert.match(session.text, /^cluster n1 n2 n3\ntick \d+\n$/);
  assert.equal(session.trace, tracedByEngine(session.text));
  assert.match(roles(session), /preCandidate/);
  assert.ok(session.frame.events.length > 0);

  const silent = playToEnd('cluster n1\ncrash n1\n');
  assert.equal(silent.tickUntilEvent(), false);
  assert.equal(silent.text, 'cluster n1\ncrash n1\n');
});

test('a theatre session reports an invariant violation, and plays no further steps', () => {
  const session = new Session(
    [
      'cluster n1 n2 n3 leaseReads=true',
      'elect n1',
      'isolate n1',
      'tick n2 n3 12',
      'quiet drop',
      'elect n2 by n3',
      'read n1 r lease',
      'tick',
    ].join('\n'),
  );
  session.moveTo(Number.POSITIVE_INFINITY);
  assert.equal(session.frame.violation?.rule, 'a read sees what was committed before it');
  assert.match(session.trace, /BROKEN: a read sees .*\n$/);
  assert.equal(session.isAtEnd, false);
  assert.match(
    session.failure?.reason ?? '',
    /the script cannot continue after an invariant violation/,
  );
  const { text } = session;
  session.act('tick');
  assert.match(session.failure?.reason ?? '', /cannot continue/);
  assert.equal(session.text, text);
});

test('in a theatre script, a comment starts a new step, but inspection, quiet and setup commands do not', () => {
  const { lines } = parseScript(
    'it',
    [
      '# rule: A rule that goes on',
      '#   in a second line.',
      '# code: src/raft/log.ts append',
      '#',
      '# A story',
      '# of two lines.',
      '#',
      '# And another.',
      'cluster n1 n2 n3',
      'disk n2 slow',
      'elect n1',
      'expect n1 leader',
      '',
      '# Time passes.',
      'tick',
      'quiet settle',
      'tick',
      '# Look.',
      'expect n1 leader',
      '# The end.',
    ].join('\n'),
  );
  const steps = stepsOf(lines).map(({ narration, lines: at }) => [narration.join('|'), at.length]);
  assert.deepEqual(steps, [
    ['A story of two lines.|And another.', 4],
    ['Time passes.', 3],
    ['Look.', 1],
  ]);
  assert.deepEqual(epilogueOf(lines), ['The end.']);
});

test('the theatre command generated by clicking a message selects exactly that message among similar ones', () => {
  const session = playToEnd(
    'cluster n1 n2 n3\nelect n1\npropose n1 a\npropose n1 b\npropose n1 c\n',
  );
  const { messages } = session.frame.viewModel;
  const toN2 = messages.filter(({ to }) => to === 'n2');
  assert.equal(toN2.length, 3);
  for (const message of toN2) {
    session.moveTo(4);
    session.act(messageCommand('drop', message, messages));
    const remaining = session.frame.viewModel.messages.map(({ number }) => number);
    const expected = messages.map(({ number }) => number).filter((it) => it !== message.number);
    assert.deepEqual(remaining, expected);
    assert.equal(session.trace, tracedByEngine(session.text));
  }
});

test('cutting links in the theatre generates "partition" if it splits the nodes into two groups, and "cut" otherwise', () => {
  const ids = ['n1', 'n2', 'n3'];
  const around = [['n1', 'n2'] as const, ['n1', 'n3'] as const];
  assert.deepEqual(cutLinks(around, true, ids), ['partition n1 | n2 n3']);
  assert.deepEqual(cutLinks(around, false, ids), ['cut n1 n2 n3']);
  assert.deepEqual(cutLinks([['n2', 'n3']], false, ids), ['cut n2 n3']);
});

test('the theatre animates responses after their requests, and ticks in order', () => {
  const session = playToEnd('cluster n1 n2\ntimeout n1\nsettle\n');
  const animations = messageAnimationsOf(session.frame).map(
    ({ message, round, fate }) => `${round} ${message.kind} ${fate}`,
  );
  assert.deepEqual(animations.slice(0, 4), [
    '0 preVoteRequest arrives',
    '1 preVoteResponse arrives',
    '2 voteRequest arrives',
    '3 voteResponse arrives',
  ]);
  session.act('cut from n1 to n2', 'tick 4');
  const ticked = messageAnimationsOf(session.frame);
  assert.deepEqual(
    ticked.map(({ message, round, fate }) => `${round} ${message.kind} ${fate}`),
    ['0 heartbeatRequest leaves', '0 heartbeatRequest leaves'],
  );
  session.act('run 2');
  assert.ok(messageAnimationsOf(session.frame).some(({ fate }) => fate === 'lost'));
});

test('a comment and the commands directly below it are one step, and a user’s action is the next', () => {
  const session = playToEnd('cluster n1 n2 n3\n\n# n1 is back.\ncrash n1\nrestart n1\n');
  assert.deepEqual([session.cursor, session.step?.narration], [2, ['n1 is back.']]);
  assert.match(roles(session), /^n1 follower/);
  session.act('crash n2');
  assert.deepEqual([session.cursor, session.step?.narration], [3, []]);
  assert.match(roles(session), /n2 down/);
});

test('each step of a guided scenario has its own caption, and expectations that are put into words', () => {
  assert.equal(
    describeExpectation('n2 n5 log 1 3'),
    'n2, n5: the log has entries of the terms 1 3',
  );
  assert.equal(describeExpectation('disk n1 vote n2'), 'n1 on disk: voted for n2');
  for (const { path, lines } of readScenarios().filter((it) => it.path.startsWith('guided/'))) {
    const expected = lines.flatMap(({ text }) => /^expect (?!broken)(.*)/.exec(text)?.[1] ?? []);
    for (const step of stepsOf(lines)) {
      assert.notDeepEqual(step.narration, [], path);
      const isAsserted = step.lines.some((at) => lines[at]?.step?.command === 'expect');
      assert.ok(isAsserted, `${path}: no expectation supports "${step.narration}"`);
    }
    for (const text of expected) assert.notEqual(describeExpectation(text), text, path);
  }
});
