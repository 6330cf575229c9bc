/** Tests reading Raft roles from node logs. The fixtures are an excerpt of a real Maelstrom run in time zone +05:45. */

import assert from 'node:assert/strict';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { RunFiles } from '../../../../src/lab/run/recorded/files.ts';
import { readMaelstromRun } from '../../../../src/lab/run/recorded/maelstrom-run.ts';
import type { RunRecord } from '../../../../src/lab/show/runs/run-record.ts';
import { repositoryFile } from '../../../support/process.ts';

const scratch = mkdtempSync(join(tmpdir(), 'raftwright-maelstrom-roles-'));
after(() => rmSync(scratch, { recursive: true }));

/** Loads a copy of the fixture run with some files modified. A change that returns null deletes its file. */
function runWith(changes: { readonly [name: string]: (text: string) => string | null } = {}) {
  const directory = mkdtempSync(join(scratch, 'run-'));
  cpSync(repositoryFile('test/lab/run/recorded/maelstrom-roles'), directory, { recursive: true });
  for (const [name, change] of Object.entries(changes)) {
    const path = join(directory, name);
    const text = change(readFileSync(path, 'utf8'));
    if (text === null) rmSync(path);
    else writeFileSync(path, text);
  }
  return readMaelstromRun(new RunFiles(directory));
}

function laneOf({ roles }: RunRecord, node: string): string[] {
  return (roles.get(node) ?? []).map(
    ({ fromMs, toMs, role, term }) => `${Math.round(fromMs)}-${Math.round(toMs)} ${role} ${term}`,
  );
}

test('Raft role changes read from node logs use the same time base as the history and its faults', () => {
  const run = runWith();
  // n0 is cut off, and learns of term 2 when the partition ends.
  assert.deepEqual(
    run.faults.map(({ fromMs, toMs }) => `${Math.round(fromMs)}-${Math.round(toMs)}`),
    ['9144-9527', '9793-11272'],
  );
  assert.deepEqual(laneOf(run, 'n0'), [
    ...['0-9545 leader 1', '9545-9581 follower 2', '9581-9980 follower 2'],
    ...['9980-10002 pre-candidate 2', '10002-10005 follower 3', '10005-12000 follower 3'],
  ]);
  assert.deepEqual(run.roles.get('n1')?.at(-1), {
    fromMs: 10003,
    toMs: 12000,
    role: 'leader',
    term: 3,
    leader: 'n1',
    reason: 'electionWon',
  });
});

test('the times of logged role changes are independent of the time zone, even if it changes during startup', () => {
  for (const [start, zero] of [
    ['2026-12-26T18:44:15.000Z', '2026-12-26 18:44'],
    ['2026-12-26T13:44:15.000-05:00', '2026-12-26 13:44'],
    ['2026-12-26T13:44:15.000-05:00', '2026-12-26 14:44'],
  ]) {
    const run = runWith({
      'jepsen.log': (log) =>
        log.replace(/"2026-[^"]*"/, `"${start}"`).replaceAll('2026-12-27 00:29', `${zero}`),
    });
    assert.deepEqual(run.roles, runWith().roles, zero);
  }
});

test('parsing roles from node logs handles long lines and CRLF, and ignores unrelated lines and changes after the run', () => {
  const crlf = (text: string): string => text.replaceAll('\n', '\r\n');
  const run = runWith({
    'jepsen.log': crlf,
    'node-logs/n0.log': crlf,
    // The log is read in 256 KiB chunks. Make a chunk boundary fall inside the first role change line.
    'node-logs/n1.log': (log) => `${'x'.repeat(2 ** 20 - 80)}\n${log.trimEnd()}`,
    'node-logs/n2.log': (log) =>
      `${log}2026-12-26T18:44:35.000Z n2: leader in term 4, leader n2 (electionWon)\n`,
  });
  assert.deepEqual(run.roles, runWith().roles);
});

test("a node's Raft role ends when it halts or is killed, whether its restart appends to its log file or overwrites it", () => {
  const fault = (f: string, ms: number): string =>
    `{:time ${ms}000000, :type :info, :process :nemesis, :f :${f}, :value {"n0" :done, "n1" :done}}\n`;
  const again = (node: string): string =>
    `2026-12-26T18:44:34.619Z ${node}: follower in term 4, leader n2 (leaderFound)\n`;
  const run = runWith({
    'history.edn': (history) => history + fault('kill', 11500) + fault('start', 11800),
    'node-logs/n0.log': () => again('n0'),
    'node-logs/n1.log': (log) => log + again('n1'),
    'node-logs/n2.log': (log) => `${log}2026-12-26T18:44:34.669Z n2: stopped for good: no space\n`,
  });
  assert.deepEqual(laneOf(run, 'n0'), ['11900-12000 follower 4']);
  assert.deepEqual(laneOf(run, 'n1').slice(-2), ['10003-11500 leader 3', '11900-12000 follower 4']);
  assert.equal(laneOf(run, 'n2').at(-1), '11297-11950 follower 3');
});

test('in an aborted run without a history, the role timeline ends at the last logged role change', () => {
  assert.equal(laneOf(runWith({ 'history.edn': () => null }), 'n1').at(-1), '10003-11297 leader 3');
});

test('the report explains why it shows no Raft roles if node logs are missing or in another format, or the start time is unknown', () => {
  const other = runWith({
    'node-logs/n0.log': () => 'Became leader for term 1\n',
    'node-logs/n1.log': () => '\x1f\x8b no text',
    'node-logs/n2.log': () => null,
  });
  assert.equal(other.roles.size, 0);
  assert.match(other.whyNoRoles, /node-logs\/ contains no role changes/);
  const untimed = runWith({ 'jepsen.log': (log) => log.replace('Relative time', 'Time') });
  assert.equal(untimed.roles.size, 0);
  assert.match(untimed.whyNoRoles, /jepsen\.log does not record/);
});
