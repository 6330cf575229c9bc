/** A scenario stops at the first violation, and reports it. */

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { scenarioCommand } from '../../../../src/lab/cli/scenario-command.ts';
import { ScenarioChecker } from '../../../../src/lab/simulate/scenario/checker.ts';
import { playScenario, runScenario } from '../../../../src/lab/simulate/scenario/run.ts';
import { parseScript } from '../../../../src/lab/simulate/scenario/script.ts';
import { attemptScript } from '../../../../src/lab/simulate/shrinking/shrink-script.ts';
import {
  asLogIndex,
  asNodeId,
  asTerm,
  InvariantViolation,
  Raft,
} from '../../../../src/raft/index.ts';
import { withSendBeforePersist } from '../shrinking/broken-core.ts';

const script = ['cluster n1 n2', 'disk slow', 'timeout n1', 'deliver', 'deliver', 'sync', 'tick'];
const election = [
  'cluster n1 n2',
  '',
  'timeout n1',
  'deliver preVoteRequest',
  'deliver preVoteResponse',
  'deliver voteRequest',
  'tick n1',
].join('\n');

const rule = 'a candidate asks for votes only after its own vote is durable';

/** Runs a command, and returns its exit status and its output. */
async function capture(run: () => number): Promise<{ status: number; printed: string }> {
  const { write } = process.stdout;
  let printed = '';
  process.stdout.write = (text: string | Uint8Array): boolean => {
    printed += String(text);
    return true;
  };
  try {
    return { status: run(), printed };
  } finally {
    process.stdout.write = write;
  }
}

test('a specification violation stops a scenario at the line that causes it', async () => {
  await withSendBeforePersist(() => {
    const { violation, text } = playScenario(parseScript('it', election));
    assert.deepEqual(
      [violation?.by, violation?.node, violation?.location],
      ['specification', 'n1', 'it:5'],
    );
    assert.equal(violation?.rule, rule);
    assert.ok(text.includes('deliver preVoteResponse\n  n1 ← n2 preVoteResponse term=0'), text);
    const end = /\n {2}BROKEN: a candidate asks .* \(n1\): .*\ndeliver voteRequest\ntick n1\n$/s;
    assert.match(text, end, 'later commands are not run');
    assert.throws(
      () => runScenario(parseScript('it', election)),
      /^ScriptError: it:5: BROKEN: a cand/,
    );
  });
});

test('"expect broken RULE" passes only if the preceding scenario command violated that rule', async () => {
  const whole = election.split('\n').slice(0, 5).join('\n');
  const run = (...more: readonly string[]) =>
    playScenario(parseScript('it', [whole, ...more].join('\n')));
  await withSendBeforePersist(() => {
    const { violation, failures } = run(`expect broken ${rule}`, 'deliver nonsense');
    assert.deepEqual([violation, failures], [null, []]);
    assert.match(run('expect broken another').failures[0] ?? '', /but it: a candidate asks/);
    assert.equal(run('expect n1 leader', `expect broken ${rule}`).violation?.rule, rule);
    const early = whole.replace('\n\n', '\nexpect broken nothing\n');
    assert.equal(
      playScenario(parseScript('it', early)).violation?.rule,
      rule,
      '"expect broken" does not cover later commands',
    );
  });
  assert.deepEqual(run(`expect broken ${rule}`).failures, [
    `it:6: expect broken ${rule}\n  but it: nothing`,
  ]);
});

test('specification checks are off in scenarios that forge messages or preset logs or terms', async () => {
  await withSendBeforePersist(() => {
    for (const line of ['term n1 1', 'log n1 1', 'receive n1 timeoutNow from n2 term=0']) {
      const lines = election.replace('\n\n', `\n${line}\n`);
      assert.equal(playScenario(parseScript('it', lines)).violation, null, line);
    }
  });
});

test('the scenario checker records a failed assertion of the core as a violation', () => {
  const checker = new ScenarioChecker(['n1']);
  const fail = (): never => {
    throw new InvariantViolation('it cannot be');
  };
  assert.throws(() => checker.watch('n1', fail), /it cannot be/);
  assert.deepEqual(checker.violation, { by: 'core', rule: 'it cannot be', node: 'n1', detail: '' });
});

test('the scenario checker records an unexpected exception from the core as a violation', () => {
  const { step } = Raft.prototype;
  Raft.prototype.step = () => {
    throw new RangeError('too far');
  };
  try {
    const { violation } = attemptScript(['cluster n1 n2', 'crash n2', 'tick n2', 'tick n1']);
    assert.deepEqual([violation?.by, violation?.rule], ['core', 'RangeError: too far']);
  } finally {
    Raft.prototype.step = step;
  }
});

test('the scenario checker keeps only the first violation', () => {
  const checker = new ScenarioChecker(['n1', 'n2', 'n3']);
  const vote = (to: string) => () =>
    checker.sent({
      kind: 'voteResponse',
      from: asNodeId('n1'),
      to: asNodeId(to),
      term: asTerm(1),
      granted: true,
      lastLogIndex: asLogIndex(0),
      lastLogTerm: asTerm(0),
    });
  assert.throws(vote('n2'));
  assert.throws(vote('n3'));
  assert.equal(checker.violation?.rule, 'a vote is durable before it is sent');
});

test('raftwright scenario exits with 0 on success and 1 on failure, and rejects invalid scripts', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'scenario-'));
  const file = (text: string): string => {
    const path = join(directory, 'script.txt');
    writeFileSync(path, text);
    return path;
  };
  try {
    const good = await capture(() => scenarioCommand([file(`${election}\nexpect n1 candidate`)]));
    assert.equal(good.status, 0);
    assert.match(good.printed, /n1 becomes candidate in term 1/);
    const wrong = await capture(() => scenarioCommand([file(`${election}\nexpect n1 leader`)]));
    assert.equal(wrong.status, 1);
    assert.match(wrong.printed, /script.txt:8: expect n1 leader\n {2}but n1: candidate\n$/);
    const broken = await withSendBeforePersist(() =>
      capture(() => scenarioCommand([file(election)])),
    );
    assert.equal(broken.status, 1);
    assert.match(
      broken.printed,
      /script.txt:5: broken: a candidate asks for votes only after its own vote is durable\n$/,
    );
    const refused = /script.txt:6: sync\n.*NODE is missing/s;
    await assert.rejects(
      capture(() => scenarioCommand([file(script.join('\n'))])),
      refused,
    );
    await assert.rejects(
      capture(() => scenarioCommand(['/no/such/file'])),
      /cannot be read/,
    );
    await assert.rejects(
      capture(() => scenarioCommand([])),
      /requires at least one file/,
    );
    const help = await capture(() => scenarioCommand(['--help']));
    assert.deepEqual([help.status, help.printed.slice(0, 6)], [0, 'Usage:']);
  } finally {
    rmSync(directory, { recursive: true });
  }
});
