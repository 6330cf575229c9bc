/** Interrupted Maelstrom runs, which have `jepsen.log` but no `history.edn`. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { RunFiles } from '../../../../src/lab/run/recorded/files.ts';
import { findRun } from '../../../../src/lab/run/recorded/find-run.ts';
import { readMaelstromRun } from '../../../../src/lab/run/recorded/maelstrom-run.ts';
import { repositoryFile } from '../../../support/process.ts';

const scratch = mkdtempSync(join(tmpdir(), 'raftwright-maelstrom-log-'));
after(() => rmSync(scratch, { recursive: true }));

/** A log with one message per second. `|` stands for a tab. */
function logOf(...messages: readonly string[]): string {
  const lines = ['Relative time begins now', ...messages].map(
    (message, second) =>
      `2026-12-27 00:29:${10 + second},000{GMT}\tINFO\t[jepsen worker 0] jepsen.util: ${message.replaceAll('|', '\t')}\n`,
  );
  return `{:nodes ["n0" "n1"]\n :time-limit 600}\n${lines.join('')}`;
}

function directoryWith(log: string | Buffer): string {
  const directory = mkdtempSync(join(scratch, 'run-'));
  writeFileSync(join(directory, 'jepsen.log'), log);
  return directory;
}

const runOf = (log: string | Buffer) => readMaelstromRun(new RunFiles(directoryWith(log)));
const write = ['0|:invoke|:write|[0 1]', '0|:ok|:write|[0 1]'];
const read = '1|:invoke|:read|[0 nil]';
const staleCounter = ['0|:invoke|:add|2', '0|:ok|:add|2', '1|:invoke|:read|nil', '1|:ok|:read|0'];

test('an interrupted Maelstrom run gets its operations, partitions and duration from jepsen.log', () => {
  const run = runOf(
    logOf(
      ':nemesis|:info|:start-partition|:one',
      ':nemesis|:info|:start-partition|[:isolated {"n0" #{"n1"}, "n1" #{"n0"}}]',
      ...write,
      read,
    ),
  );
  assert.deepEqual([run.statistics.all.invoked, run.statistics.all.ok], [2, 1]);
  assert.deepEqual(
    run.faults.map(({ fromMs, toMs }) => [fromMs, toMs]),
    [[2000, 5000]],
  );
  assert.deepEqual([run.verdict, run.durationMs], ['unknown', 5000]);
  assert.match(run.reasons.join(' '), /was interrupted.*rebuilt from jepsen\.log/);
});

test('a run interrupted before its first operation does not use the time limit as its duration', () => {
  assert.equal(runOf(logOf()).durationMs, 0);
});

test('a linearizability violation in jepsen.log makes an interrupted run invalid', () => {
  assert.equal(runOf(logOf(...write, read, '1|:ok|:read|[0 2]')).verdict, 'invalid');
});

test('the history rebuilt from jepsen.log is unaffected by CRLF, a newer logger name, node output or a truncated line', () => {
  const log = logOf(...write, read);
  const longer = logOf(...write, read, '1|:fail|:read|[0 nil]|é');
  for (const variant of [
    log.replaceAll('\n', '\r\n'),
    log.replaceAll('jepsen.util', 'jepsen.print'),
    longer.replace('jepsen.util: 1\t:fail', 'maelstrom.process: 1\t:fail'),
    longer.slice(0, -6),
    Buffer.from(longer).subarray(0, -2),
  ]) {
    assert.deepEqual(runOf(variant).events, runOf(log).events);
  }
});

test('times in a history rebuilt from jepsen.log never decrease, even if the log timestamps do', () => {
  const { events } = runOf(logOf(...write).replace(':12,000', ':10,500'));
  assert.deepEqual(
    events.map(({ time }) => time),
    [1e9, 1e9],
  );
});

test('a history rebuilt from jepsen.log includes client crashes, and errors logged as keywords, vectors or plain text', () => {
  const errors = [':net-timeout', '[:key-does-not-exist "no"]', '[odd "text]'];
  const failures = errors.flatMap((error) => [read, `1|:fail|:read|[0 nil]|${error}`]);
  const { operations } = runOf(logOf(...failures, read, 'Process 1 crashed'));
  assert.deepEqual(
    operations.map(({ type, error }) => [type, error]),
    [
      ['fail', 'net-timeout'],
      ['fail', [':key-does-not-exist', 'no']],
      ['fail', '[odd "text]'],
      ['info', 'indeterminate'],
    ],
  );
});

test('the last reads in jepsen.log count as final reads only if the workload completed', () => {
  const staleSet = [...staleCounter.slice(0, -1), '1|:ok|:read|[]'];
  for (const messages of [staleCounter, staleSet]) {
    assert.equal(runOf(logOf(...messages)).verdict, 'unknown');
    assert.equal(runOf(logOf(...messages, 'Run complete, writing')).verdict, 'invalid');
  }
});

test('a malformed event is reported with its line number in jepsen.log', () => {
  assert.throws(() => runOf(logOf(...write, '1|:ok|:read|[0 1]')), /jepsen\.log .*line 6/);
});

test('findRun picks the newest run with operations, even if it was interrupted', () => {
  const store = join(scratch, 'store');
  for (const [run, name, text] of [
    ['1', 'history.edn', ''],
    ['2', 'jepsen.log', logOf(...write)],
    ['3', 'jepsen.log', logOf()],
  ] as const) {
    mkdirSync(join(store, run), { recursive: true });
    writeFileSync(join(store, run, name), text);
  }
  assert.equal(findRun(store)?.directory, join(store, '2'));
});

test('raftwright check reads the jepsen.log of an interrupted run, and reports that the history was rebuilt', () => {
  const file = join(directoryWith(logOf(...staleCounter)), 'jepsen.log');
  const { status, stdout } = spawnSync(repositoryFile('bin/raftwright'), ['check', file], {
    encoding: 'utf8',
  });
  assert.equal(status, 2, stdout);
  assert.match(stdout, /was interrupted.*\n.*rebuilt from jepsen\.log/);
});

test('raftwright diagram suggests raftwright report for a Maelstrom run', () => {
  const args = ['diagram', directoryWith(logOf(...write))];
  const { status, stderr } = spawnSync(repositoryFile('bin/raftwright'), args);
  assert.equal(status, 254);
  assert.match(String(stderr), /use raftwright report/);
});
