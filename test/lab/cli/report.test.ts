/** Tests the HTML that `raftwright report` generates for recorded runs, and its errors for malformed runs. */

import assert from 'node:assert/strict';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { readMaelstromOutcome } from '../../../src/lab/cli/maelstrom-presets/maelstrom-outcome.ts';
import { reportCommand } from '../../../src/lab/cli/report-command.ts';
import { RunFiles } from '../../../src/lab/run/recorded/files.ts';
import { runLikeProcess } from '../../cli/run-in-process.ts';
import { repositoryFile } from '../../support/process.ts';

const scratch = mkdtempSync(join(tmpdir(), 'raftwright-report-command-'));
after(() => rmSync(scratch, { recursive: true }));

const maelstrom = repositoryFile('test/lab/run/recorded/maelstrom');
let copies = 0;

/** Copies the Maelstrom fixture, and applies `change` to the copy. */
function copyOfMaelstrom(change: (directory: string) => void): string {
  const directory = join(scratch, `maelstrom-${copies++}`);
  cpSync(maelstrom, directory, { recursive: true });
  change(directory);
  return directory;
}

/** Creates a directory with the given files. */
function directoryOf(files: { readonly [name: string]: string }): string {
  const directory = join(scratch, `run-${copies++}`);
  mkdirSync(directory);
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
  return directory;
}

function edit(file: string, from: string | RegExp, to: string): void {
  const text = readFileSync(file, 'utf8');
  const edited = text.replace(from, to);
  assert.notEqual(edited, text, `${from} not found in ${file}`);
  writeFileSync(file, edited);
}

function report(...args: readonly string[]) {
  const { status, out: stdout, err: stderr } = runLikeProcess(reportCommand, ...args);
  return { status, stdout, stderr };
}

function pageText(directory: string, name = 'report.html'): string {
  const html = readFileSync(join(directory, name), 'utf8');
  return html
    .replace(/<(script|style)[^>]*>[\s\S]*?<\/\1>/g, '')
    .replace(/<[^>]+>/g, ' ')
    .replace(/[ \n]+/g, ' ');
}

/** The chart data embedded in the report. */
function dataOf(directory: string) {
  const html = readFileSync(join(directory, 'report.html'), 'utf8');
  return JSON.parse(/id="data">(.*?)<\/script>/s.exec(html)?.[1] ?? 'null');
}

test('the report of a Maelstrom run shows statistics, faults, nodes, and the verdicts of Maelstrom and raftwright', () => {
  const output = join(scratch, 'pages of maelstrom');
  const { status, stdout } = report(maelstrom, '--output', output);
  assert.equal(status, 0, stdout);
  assert.match(stdout, /VALID: 159 operations/);
  const text = pageText(output);
  for (const expected of [
    'lin-kv under Maelstrom: 5 nodes linearizable',
    'invoked ok negative reply fail info',
    'all 159 116 39 2 2',
    'Maelstrom’s verdict valid',
    'Maelstrom’s verdict on the history valid',
    'raftwright’s verdict on the history valid',
    'Maelstrom counts 116 ok, 41 fail, 2 info',
    'Messages between servers: 1\u202f840, 50 lost to faults. Nodes killed: 1, paused: 2.',
    'n2 | n0 n1 n3 n4 (one)',
    'n4 (one)',
    'n1 n3 (some)',
    'command line maelstrom test -w lin-kv --bin bin/lin-kv',
    'Roles are not known, because jepsen.log does not record when the history began.',
    'There is no message diagram',
  ]) {
    assert.ok(text.includes(expected), `${expected}\n${text}`);
  }
  const { lanes, faults } = dataOf(output);
  const conditions = lanes.map((lane: { conditions: { condition: string }[] }) =>
    lane.conditions.map(({ condition }) => condition).join(' '),
  );
  // In the partition n2 | n0 n1 n3 n4, only n2 is isolated.
  assert.deepEqual(conditions, ['', 'paused', 'cut-off', 'paused', 'down']);
  assert.deepEqual(
    faults.map(({ kind, fromMs, toMs }: { kind: string; fromMs: number; toMs: number }) => [
      ...[kind, fromMs, toMs],
    ]),
    [
      ['partition', 1500, 3200],
      ['kill', 3405, 3700],
      ['pause', 3751, 3801],
    ],
  );
  assert.ok(!existsSync(join(output, 'diagram.html')));
});

test("the report begins with a warning if Maelstrom's verdict differs from raftwright's", () => {
  // A read of a value that was never written.
  const withBadRead = copyOfMaelstrom((directory) =>
    edit(
      join(directory, 'history.edn'),
      /:type :ok, :f :read, :value \[0 \d\]/,
      ':type :ok, :f :read, :value [0 77]',
    ),
  );
  const bad = report(withBadRead);
  assert.equal(bad.status, 1, bad.stderr);
  assert.match(
    bad.stdout,
    /WARNING: The two checkers differ: Maelstrom says that the history is linearizable, and raftwright says that it is not linearizable/,
  );
  assert.match(pageText(withBadRead), /invalid The two checkers differ/);
  assert.match(pageText(withBadRead, 'counterexample.html'), /It returned 77/);

  const stricter = copyOfMaelstrom((directory) => {
    edit(join(directory, 'results.edn'), /:workload \{:valid\? true/, ':workload {:valid? false');
    edit(join(directory, 'results.edn'), /:valid\? true\}\n$/, ':valid? false}\n');
  });
  const differing = report(stricter);
  assert.equal(differing.status, 1);
  assert.match(differing.stdout, /Maelstrom says that the history is not linearizable/);
  assert.match(pageText(stricter), /Maelstrom: workload is invalid/);
  // Obsolete pages are deleted.
  cpSync(join(maelstrom, 'history.edn'), join(withBadRead, 'history.edn'));
  assert.equal(report(withBadRead).status, 0);
  assert.ok(!existsSync(join(withBadRead, 'counterexample.html')));
});

test('a key that is lost after a kill makes a run invalid, although Maelstrom accepts it', () => {
  const forgotten = copyOfMaelstrom((directory) =>
    edit(
      join(directory, 'history.edn'),
      /(.*):type :ok, :f :read, :value \[0 \d\]/s,
      '$1:type :fail, :f :read, :value [0 nil], :error [:key-does-not-exist "no"]',
    ),
  );
  const { status, stdout } = report(forgotten);
  assert.equal(status, 1, stdout);
  assert.match(stdout, /Maelstrom says that the history is linearizable.*errors 20 and 22/);
  const { results } = readMaelstromOutcome(new RunFiles(forgotten));
  assert.equal(results.verdict, 'invalid', 'maelstrom/run gets the same verdict');
  assert.equal(readMaelstromOutcome(new RunFiles(maelstrom)).results.verdict, 'valid');
});

test('the report has no warning if both Maelstrom and raftwright find the history invalid', () => {
  const directory = copyOfMaelstrom((copy) => {
    edit(
      join(copy, 'history.edn'),
      /:type :ok, :f :read, :value \[0 \d\]/,
      ':type :ok, :f :read, :value [0 77]',
    );
    edit(join(copy, 'results.edn'), /:workload \{:valid\? true/, ':workload {:valid? false');
    edit(join(copy, 'results.edn'), /:valid\? true\}\n$/, ':valid? false}\n');
  });
  const { status, stdout } = report(directory);
  assert.equal(status, 1);
  assert.doesNotMatch(stdout, /WARNING/);
});

test('report renders an aborted Maelstrom run from the files that exist', () => {
  const crashed = copyOfMaelstrom((directory) => {
    rmSync(join(directory, 'results.edn'));
    rmSync(join(directory, 'jepsen.log'));
    edit(join(directory, 'history.edn'), ':start-partition, :value :one', ':start-partition');
  });
  const { status, stdout } = report(crashed);
  assert.equal(status, 2, stdout);
  const text = pageText(crashed);
  assert.match(text, /unknown .*results\.edn is missing: the run was interrupted/);
  assert.match(text, /The availability bound is unknown/);
  assert.match(text, /n2 \| n0 n1 n3 n4 \(partition\)/, 'the partition shape is not recorded');
  assert.equal(dataOf(crashed).lanes.length, 5, 'the nodes are inferred from their log files');
  const onlyResults = copyOfMaelstrom((directory) => rmSync(join(directory, 'history.edn')));
  assert.equal(report(onlyResults).status, 2);
  assert.match(
    pageText(onlyResults),
    /history\.edn is missing or empty: there is nothing to check/,
  );
});

const history = [
  { time: 1e6, process: 0, type: 'invoke', f: 'write', key: 0, value: 1 },
  { time: 3e6, process: 0, type: 'ok', f: 'write', key: 0, value: 1 },
  {
    time: 4e6,
    process: 'nemesis',
    type: 'info',
    f: 'pause',
    value: { target: 'one', nodes: ['n0'] },
  },
  { time: 5e6, process: 'nemesis', type: 'info', f: 'sing', value: null },
  { time: 6e6, process: 1, type: 'invoke', f: 'read', key: 0, value: null },
  { time: 9e6, process: 1, type: 'ok', f: 'read', key: 0, value: 1 },
]
  .map((event) => `${JSON.stringify(event)}\n`)
  .join('');

const trace = [
  {
    format: 'raftwright-trace',
    version: 1,
    source: 'bench',
    level: 'roles',
    nodes: ['n0', 'n1'],
    startedAtMs: 1000,
    about: { clients: '2' },
  },
  {
    timeMs: 1,
    kind: 'invoke',
    operation: 0,
    client: 'c2',
    node: 'n0',
    f: 'write',
    key: 0,
    value: 1,
  },
  { timeMs: 2, kind: 'send', id: 1, from: 'n0', to: 'n1', body: { type: 'appendRequest' } },
  { timeMs: 3, kind: 'receive', id: 1 },
  { timeMs: 4, kind: 'complete', operation: 0, type: 'ok', value: 1, error: null },
]
  .map((event) => `${JSON.stringify(event)}\n`)
  .join('');

test('report renders an aborted harness run from its history, or else from its trace', () => {
  const broken = directoryOf({ 'history.jsonl': history });
  assert.equal(report(broken).status, 2);
  const text = pageText(broken);
  assert.match(text, /results\.json is missing: the run was aborted/);
  assert.match(text, /Ignored 1 unrecognized nemesis event in history\.jsonl/);
  assert.match(text, /all 2 2 0 0 2\.00 ms/);

  const early = directoryOf({ 'trace.jsonl': '' });
  assert.equal(report(early).status, 2);
  assert.match(pageText(early), /the run was aborted/);

  const what = { fault: 'kill', phase: 'begin', nodes: ['n1'], text: 'n1 (one)' };
  const crashed = directoryOf({
    'trace.jsonl': `${trace}${JSON.stringify({ timeMs: 3, kind: 'fault', ...what })}\n`,
    'results.json': JSON.stringify({ verdict: 'crashed', reasons: ['node n1 has ended'] }),
  });
  const { status, stdout } = report(crashed);
  assert.equal(status, 2, stdout);
  assert.match(
    pageText(crashed),
    /The run was aborted\. The results are partial\. node n1 has ended/,
  );
  assert.match(pageText(crashed), /appendRequest 1 1\.00/);
  assert.match(pageText(crashed), /Run details clients 2/);
  assert.match(pageText(crashed), /killed 0\.00 0\.00 n1 \(one\)/);
  assert.equal(dataOf(crashed).lanes[1].conditions[0].condition, 'down');
  assert.ok(existsSync(join(crashed, 'diagram.html')));
  const links = /href="(diagram\.html#ms=1\.0&amp;operation=0)"/;
  assert.match(readFileSync(join(crashed, 'report.html'), 'utf8'), links);
});

test('report warns if rechecking the history gives a different verdict than the recorded one', () => {
  const results = (verdict: string, reasons: readonly string[]): string =>
    JSON.stringify({ verdict, reasons, strict: false, statistics: null, options: null });
  const valid = directoryOf({
    'history.jsonl': history.replace(/"value":1\}\n$/, '"value":9}\n'),
    'results.json': results('valid', []),
  });
  const { status, stdout } = report(valid);
  assert.equal(status, 1);
  assert.match(
    stdout,
    /WARNING: The recorded verdict on this history is valid, but the checker now reports invalid/,
  );
  // A run that failed for another reason stays invalid, even if its history is valid.
  const faulty = directoryOf({
    'history.jsonl': history,
    'results.json': results('invalid', ['node n0 printed a line to stdout that is no message']),
  });
  assert.equal(report(faulty).status, 1);
  assert.doesNotMatch(report(faulty).stdout, /WARNING/);
});

test('report names a malformed file and the location of the error', () => {
  const cases: [directory: string, message: RegExp][] = [
    [join(scratch, 'nowhere'), /nowhere: no such directory/],
    [directoryOf({ 'notes.txt': '' }), /no run found in .*: expected history\.jsonl/],
    [directoryOf({ 'history.jsonl': '{"process":0}\n' }), /history\.jsonl: line 1: missing type/],
    [directoryOf({ 'results.json': '{' }), /results\.json is not valid JSON/],
    [
      directoryOf({ 'results.json': '{"verdict":"fine"}' }),
      /results\.json: invalid verdict: "fine"/,
    ],
    [directoryOf({ 'results.json': '[]' }), /results\.json is not an object/],
    [directoryOf({ 'trace.jsonl': `${trace}{"kind"\n` }), /trace\.jsonl:6: /],
    [directoryOf({ 'trace.jsonl': 'hello\n' }), /trace\.jsonl/],
    [
      directoryOf({ 'history.edn': '{:process 0,\n :type' }),
      /history\.edn is not a valid lin-kv history: line \d/,
    ],
    [
      directoryOf({ 'history.edn': '{:process 0, :type :invoke, :f :dance, :value "a"}' }),
      /history\.edn is not a valid lin-kv history: line 1: f is "dance"/,
    ],
    [
      directoryOf({ 'results.edn': '{:valid? \n}' }),
      /results\.edn is truncated or malformed: line 1: /,
    ],
    [directoryOf({ 'history.jsonl': '', 'calls.jsonl': '' }), /report of a store test/],
  ];
  for (const [directory, message] of cases) {
    const { status, stderr } = report(directory);
    assert.equal(status, 254, `${directory}: ${stderr}`);
    assert.match(stderr, message);
    assert.doesNotMatch(stderr, /\n {4}at /, 'no stack trace is printed');
  }
  assert.match(report().stderr, /report requires one directory, or two/);
  assert.match(report('a', 'b', 'c').stderr, /report requires one directory, or two/);
  assert.equal(report('--help').status, 0);
  assert.match(report('--help').stdout, /Usage: raftwright report DIR/);
  const file = join(directoryOf({ 'a file': '' }), 'a file');
  assert.match(report(maelstrom, '--output', file).stderr, /--output: /);
});

test('report follows store/latest, and writes the pages to the run directory', () => {
  const directory = copyOfMaelstrom(() => {});
  const latest = join(scratch, 'latest');
  symlinkSync(directory, latest);
  const { status, stdout } = report(latest);
  assert.equal(status, 0);
  assert.ok(stdout.includes(join(latest, 'report.html')));
  assert.ok(existsSync(join(directory, 'report.html')));
});

test('report picks the newest run with a history, and accepts a file in a run directory', () => {
  const store = join(scratch, 'store');
  const [older, newer, broken] = ['20261221T02', '20261221T03', '20261221T04'].map((time) =>
    join(store, 'lin-kv', time),
  ) as [string, string, string];
  cpSync(maelstrom, older, { recursive: true });
  cpSync(maelstrom, newer, { recursive: true });
  mkdirSync(broken);
  writeFileSync(join(broken, 'jepsen.log'), '');
  symlinkSync('lin-kv/20261221T04', join(store, 'latest'));
  for (const directory of [store, join(store, 'lin-kv')]) {
    const { status, stdout } = report(directory);
    assert.equal(status, 0, stdout);
    assert.ok(stdout.startsWith(`${directory} has 3 runs; this is the newest`), stdout);
    assert.ok(stdout.includes(join(newer, 'report.html')));
  }
  assert.ok(report(join(older, 'results.edn')).stdout.includes(join(older, 'report.html')));
  assert.match(report(join(store, 'latest')).stdout, /UNKNOWN: 0 operations/);
});
