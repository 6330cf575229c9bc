/** Tests `raftwright trace`, and the --trace flag of the commands that record traces. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { traceCommand } from '../../../src/lab/cli/trace-command.ts';
import { runLikeProcess } from '../../cli/run-in-process.ts';
import { readTrace } from '../../observe/trace/read-trace.ts';
import { repositoryFile } from '../../support/process.ts';

const directory = mkdtempSync(join(tmpdir(), 'raftwright-trace-command-'));
after(() => rmSync(directory, { recursive: true }));

function run(
  command: string,
  ...args: readonly string[]
): { readonly status: number | null; readonly out: string; readonly err: string } {
  if (command === 'trace' && args.length > 0) return runLikeProcess(traceCommand, ...args);
  const { status, stdout, stderr } = spawnSync(
    process.execPath,
    [repositoryFile('bin/raftwright'), command, ...args],
    { encoding: 'utf8', maxBuffer: 1 << 28 },
  );
  return { status, out: stdout, err: stderr };
}

const file = (name: string): string => join(directory, name);

const simulated = file('simulated.jsonl');
const simulation = run('simulate', '--seed', '5', '--set', 'faultyMs=600', '--trace', simulated);

test('simulate --trace writes a trace without changing the run', () => {
  assert.equal(simulation.status, 0, simulation.err);
  const plain = run('simulate', '--seed', '5', '--set', 'faultyMs=600');
  const hashOf = (out: string): string | undefined => /^trace hash \w+$/m.exec(out)?.[0];
  assert.equal(hashOf(simulation.out), hashOf(plain.out));
  const { about, source } = readTrace(simulated).header;
  assert.equal(source, 'simulation');
  assert.equal(about['command'], 'raftwright simulate --seed 5 --set faultyMs=600');
});

test('--trace requires a single run and a writable file', () => {
  assert.match(
    run('simulate', '--seeds', '2', '--trace', file('x')).err,
    /--trace needs a single run/,
  );
  const none = run('simulate', '--seed', '1', '--trace', join(directory, 'none', 'x'));
  assert.equal(none.status, 254);
  assert.match(none.err, /cannot write the trace: ENOENT/);
});

test('trace check replays a recorded simulation without differences or violations', () => {
  const { status, out } = run('trace', 'check', simulated);
  assert.equal(status, 0, out);
  assert.match(out, /^\d+ starts, \d+ steps, \d+ drains; \d+ leaders?, \d+ entries committed$/m);
  assert.match(out, /^VALID: /m);
});

test('trace check detects a modified trace, and reports the line', () => {
  const changed = file('changed.jsonl');
  const lines = readFileSync(simulated, 'utf8').split('\n');
  const at = lines.findIndex((line) => line.includes('"commitIndex":1,"appliedIndex":0}'));
  lines[at] = (lines[at] ?? '').replace(
    /"commitIndex":1,"appliedIndex":0\}\}$/,
    '"commitIndex":2,"appliedIndex":0}}',
  );
  writeFileSync(changed, lines.join('\n'));
  const { status, out } = run('trace', 'check', changed);
  assert.equal(status, 1, out);
  assert.ok(out.includes(`${changed}:${at + 1}: at `), out);
  assert.match(out, /has commitIndex 1, but had 2 in the trace/);
  assert.match(out, /^DIFFERENT: /m);
});

test('trace explain prints what a node is waiting for at a given time', () => {
  const { status, out } = run('trace', 'explain', simulated, '--node', 'n1', '--at', '300');
  assert.equal(status, 0, out);
  assert.match(out, /^n1 at 300\.000 ms, its last event .*:\d+ at \d+\.\d+ ms:\nn1 is \w+ in term/);
  const index = run('trace', 'explain', simulated, '--node', 'n1', '--index', '9000');
  assert.match(index.out, /index 9000 is not in the log/);
  const before = run('trace', 'explain', simulated, '--node', 'n1', '--at=-1');
  assert.equal(before.out, 'n1 is not running at -1.000 ms: it has not started yet\n');
  const unknownNode = run('trace', 'explain', simulated, '--node', 'n9');
  assert.equal(unknownNode.status, 254);
  assert.match(unknownNode.err, /no node n9 in this trace; nodes: n1/);
  assert.match(run('trace', 'explain', simulated).err, /explain requires exactly one --node/);
});

test('trace show prints one line per significant event, and applies filters', () => {
  const all = run('trace', 'show', simulated).out.split('\n');
  assert.ok(all.length > 100);
  assert.ok(all.some((line) => / {2}n\d becomes leader in term \d+ \(electionWon\)$/.test(line)));
  assert.ok(all.some((line) => /c\d+ asks n\d: (read|write|cas) /.test(line)));
  assert.ok(
    all.every((line) => !line.includes(' tick')),
    'ticks are omitted',
  );
  const some = run('trace', 'show', simulated, '--from', '100', '--to', '200')
    .out.trimEnd()
    .split('\n');
  for (const line of some) assert.ok(Number(line.trim().split(' ')[0]) <= 200, line);
  const crash = run('trace', 'show', simulated, '--kind', 'lose', '--kind', 'start').out;
  assert.match(crash, /n1 starts: term=0 vote=nobody last=0@0/);
  const nodeSteps = run('trace', 'show', simulated, '--node', 'n2', '--kind', 'step').out.trimEnd();
  assert.ok(nodeSteps.split('\n').every((line) => /^ *[\d.]+ {2}n2 /.test(line)));
  const completions = run('trace', 'show', simulated, '--node', 'n2', '--kind', 'complete').out;
  const [, operation = ''] = /\(operation (\d+)\)/.exec(completions) ?? [];
  const invocations = run('trace', 'show', simulated, '--kind', 'invoke').out;
  assert.match(
    invocations,
    new RegExp(` asks n2: .*\\(operation ${operation}\\)`),
    '--node shows its own completions',
  );
  const every = run('trace', 'show', simulated, '--all').out;
  assert.match(every, /n1 tick \| follower 0 last=0@0 disk=0 commit=0/);
});

test('trace merge leaves a single trace unchanged', () => {
  const merged = file('merged.jsonl');
  assert.equal(run('trace', 'merge', simulated, '--output', merged).status, 0);
  assert.equal(readFileSync(merged, 'utf8'), readFileSync(simulated, 'utf8'));
  assert.equal(run('trace', 'merge', simulated).out, readFileSync(simulated, 'utf8'));
});

test('trace shiviz writes a log that begins with its parsing regex', () => {
  const log = file('log.txt');
  assert.equal(run('trace', 'shiviz', simulated, '--output', log, '--to', '300').status, 0);
  const [pattern = '', empty, ...rest] = readFileSync(log, 'utf8').split('\n');
  assert.equal(empty, '');
  const found = [...rest.join('\n').matchAll(new RegExp(pattern, 'g'))];
  assert.ok(found.length > 20);
  assert.match(found[0]?.groups?.['event'] ?? '', /^0\.000 ms n1 starts/);
});

test('scenario --trace writes a trace, and trace check skips invariants if the script forged state', () => {
  const path = file('scenario.jsonl');
  const play = (script: string): { readonly status: number | null; readonly out: string } => {
    const played = run('scenario', repositoryFile(`test/scenarios/${script}.txt`), '--trace', path);
    assert.equal(played.status, 0, played.err);
    return run('trace', 'check', path);
  };
  const fair = play('elections/leader-is-replaced-when-it-crashes');
  assert.equal(fair.status, 0);
  assert.match(fair.out, /^VALID: /m);
  const forged = play('durability/term-survives-a-restart');
  assert.equal(forged.status, 0, forged.out);
  assert.match(
    forged.out,
    /^Every core behaves as recorded\. The script creates states that no cluster can/m,
  );
});

test('trace rejects invalid flags and files that are not traces', () => {
  const cases: readonly (readonly [args: readonly [string, ...string[]], pattern: RegExp])[] = [
    [['trace'], /^Usage: raftwright trace COMMAND/],
    [['trace', 'tell', simulated], /--trace must be one of|trace must be one of show, merge/],
    [['trace', 'show'], /trace show requires at least one file/],
    [['trace', 'check', simulated, '--node', 'n1'], /trace check does not accept --node/],
    [['trace', 'show', simulated, '--kind', 'later'], /--kind must be one of start, step/],
    [['trace', 'show', simulated, '--node', 'N1', '--to', '9'], /no node or client N1 .* n1 n2/],
    [['trace', 'show', simulated, '--from', '9', '--to', '8'], /--from 9 is after --to 8/],
    [['trace', 'show', repositoryFile('package.json')], /package\.json:1: not a trace/],
    [['trace', 'check', file('missing')], /missing cannot be read: ENOENT/],
    [['trace', 'merge', simulated, simulated], /each cover a whole run: simulation and simulation/],
    [['trace', 'merge', simulated, '--output', simulated], /is also an input trace/],
    [
      ['trace', 'merge', simulated, '--output', directory],
      /cannot write the --output file: EISDIR/,
    ],
    ...(existsSync('/dev/full')
      ? [[['trace', 'merge', simulated, '--output', '/dev/full'], /--output file: ENOSPC/] as const]
      : []),
  ];
  for (const [args, pattern] of cases) {
    const { status, err } = run(...args);
    assert.equal(status, 254, args.join(' '));
    assert.match(err, pattern);
  }
  assert.match(run('trace', '--help').out, /^Usage: raftwright trace COMMAND FILE/);
});
