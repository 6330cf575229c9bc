/** The output and the exit status of `raftwright simulate`. */

import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { UsageError } from '../../../src/cli/exit-status.ts';
import { simulateCommand } from '../../../src/lab/cli/simulate-command.ts';
import { writeSoakPages } from '../../../src/lab/cli/simulation-pages.ts';
import { SimulationSummary } from '../../../src/lab/cli/simulation-summary.ts';
import { allDetectors } from '../../../src/lab/simulate/raft/violation.ts';
import { repositoryFile } from '../../support/process.ts';
import { deepTest } from '../../support/tiers.ts';

const store = mkdtempSync(join(tmpdir(), 'raftwright-simulate-'));
after(() => rmSync(store, { recursive: true }));

function run(...args: readonly string[]): { readonly status: number | null; readonly out: string } {
  const { status, stdout, stderr } = spawnSync(
    process.execPath,
    [repositoryFile('bin/raftwright'), 'simulate', '--store', store, ...args],
    { encoding: 'utf8' },
  );
  return { status, out: stdout + stderr };
}

const short = ['--set', 'faultyMs=300'];

test('simulate exits with 0 for a passing seed, and its trace hash is reproducible', () => {
  const first = run('--seed', '5', ...short);
  assert.equal(first.status, 0);
  assert.match(first.out, /^VALID: every rule held/m);
  const hashOf = (out: string): string | undefined => /^trace hash ([0-9a-f]{16})$/m.exec(out)?.[1];
  assert.ok(hashOf(first.out) !== undefined);
  assert.equal(hashOf(run('--seed', '5', ...short).out), hashOf(first.out));
  assert.notEqual(hashOf(run('--seed', '6', ...short).out), hashOf(first.out));
});

deepTest('simulate --json prints one line, which is the same with one thread and with two', () => {
  const read = (jobs: string) => {
    const { status, out } = run('--seeds', '4', '--jobs', jobs, '--json', ...short);
    assert.equal(status, 0);
    const { verdict, seeds, failures, traceHash, counts } = JSON.parse(out);
    return { verdict, seeds, failures, traceHash, counts };
  };
  const one = read('1');
  assert.deepEqual([one.verdict, one.seeds, one.failures], ['valid', 4, []]);
  assert.deepEqual(read('2'), one);
});

test('simulate rejects invalid flags with a usage error', async () => {
  const cases: [args: string[], message: RegExp][] = [
    [['--seeds', '9..1'], /--seeds must be a number from 9/],
    [['--seeds', 'many'], /--seeds must be a range such as 1\.\.1000/],
    [['--seed', '1', '--seeds', '2'], /--seed and --seeds are mutually exclusive/],
    [['--seed', '4294967296'], /--seed must be a number from 0 to 4294967295/],
    [['--nodes', '0'], /--nodes must be a number from 1 to 25/],
    [['--set', 'faults.loss=2'], /faults.loss=2: must be a number from 0 to 1/],
    [['--set', 'faults.weather=1'], /unknown parameter "faults.weather"/],
    [['--net', 'fishing'], /--net must be one of invariants/],
    [['--jobs', '0'], /--jobs must be/],
    [['--nonsense'], /--nonsense/],
  ];
  for (const [args, message] of cases) {
    await assert.rejects(
      simulateCommand(args),
      (error) => error instanceof UsageError && message.test(error.message),
      args.join(' '),
    );
  }
});

test('simulate tolerates stdout being closed early', () => {
  const { status, stderr } = spawnSync(
    'sh',
    ['-c', `"${process.execPath}" "${repositoryFile('bin/raftwright')}" simulate --help | head -1`],
    { encoding: 'utf8' },
  );
  assert.deepEqual([status, stderr], [0, '']);
});

test('a signal stops a single simulation immediately', async () => {
  const trace = join(store, 'long.jsonl');
  const command = ['simulate', '--seed', '5', '--time-limit', '60', '--json', '--trace', trace];
  const child = spawn(process.execPath, [repositoryFile('bin/raftwright'), ...command]);
  const ended = once(child, 'exit');
  while (!existsSync(trace)) await setTimeout(10);
  child.kill('SIGINT');
  assert.deepEqual(await ended, [null, 'SIGINT']);
});

test('the simulation summary counts seeds that did not run, and does not report them as valid', (context) => {
  const summary = new SimulationSummary({ from: 1, to: 12, isJson: false, store, changes: {} });
  const printed = context.mock.method(process.stdout, 'write', () => true);
  const status = summary.finish();
  printed.mock.restore();
  assert.equal(status, 2);
  assert.match(String(printed.mock.calls.at(-1)?.arguments[0]), /^UNKNOWN: .* 12 more seeds did/);
});

test('a single simulation writes its HTML reports and prints their paths, except with --json or --no-pages', () => {
  const directory = join(store, 'simulation', 'seed-31');
  for (const flag of ['--json', '--no-pages']) {
    assert.equal(run('--seed', '31', flag, ...short).status, 0);
    assert.ok(!existsSync(directory), flag);
  }
  const { status, out } = run('--seed', '31', ...short);
  assert.equal(status, 0);
  assert.ok(out.includes(`report: ${join(directory, 'report.html')}`), out);
  assert.deepEqual(readdirSync(directory).sort(), ['diagram.html', 'report.html']);
});

test('simulating several passing seeds writes only a summary page', () => {
  const ownStore = join(store, 'many');
  const { status, out } = run('--seeds', '40..42', '--store', ownStore, ...short);
  assert.equal(status, 0);
  const page = join(ownStore, 'simulation', 'report.html');
  assert.ok(out.includes(`report: ${page}`), out);
  assert.deepEqual(readdirSync(join(ownStore, 'simulation')), ['report.html']);
  const html = readFileSync(page, 'utf8');
  assert.match(html, /Simulations: seeds 40 to 42/);
  assert.match(html, /<strong>3<\/strong>seeds ran/);
  const hash = /trace hash ([0-9a-f]{16})/.exec(out)?.[1] ?? 'none';
  assert.ok(html.includes(hash));
  assert.match(html, /raftwright simulate --store/);
});

test('simulate writes HTML reports for the first ten failing seeds, and links to them from the summary', async (context) => {
  const ownStore = join(store, 'failing');
  const changes = { faultyMs: 100 };
  const summary = new SimulationSummary({
    from: 1,
    to: 12,
    isJson: false,
    store: ownStore,
    changes,
  });
  const printed = context.mock.method(process.stdout, 'write', () => true);
  const counts = { steps: 1, messages: 1, elections: 0, crashes: 0, committed: 0 };
  for (let seed = 1; seed <= 12; seed++) {
    summary.add({
      seed,
      verdict: 'invalid',
      violation: {
        net: 'invariants',
        rule: 'at most one leader per term',
        node: 'n<1>',
        timeMs: 1234,
        detail: 'first line\nsecond line',
      },
      traceHash: '0',
      simulatedMs: 1000,
      counts: { ...counts, ok: 0, fail: 0, info: 0 },
    });
  }
  printed.mock.restore();
  const [, hint] = printed.mock.calls.map(({ arguments: [text] }) => String(text));
  assert.match(hint ?? '', /raftwright simulate --seed 1 --set faultyMs=100; /);
  const options = { hasSpecification: false, nets: allDetectors };
  const flags = { changes, options, store: ownStore };
  await writeSoakPages(summary, flags, ['--seeds', '1..12']);
  const directory = join(ownStore, 'simulation');
  const html = readFileSync(join(directory, 'report.html'), 'utf8');
  const links = [...html.matchAll(/href="(seed-\d+\/report\.html)"/g)].map(([, link = '']) => link);
  assert.equal(links.length, 10);
  for (const link of links) assert.ok(existsSync(join(directory, link)), link);
  assert.match(
    html,
    /<strong>invariants: at most one leader per term<\/strong><br>first line<\/td>/,
  );
  assert.match(html, /n&lt;1&gt;/);
  assert.match(html, /For seeds without pages, run <code>raftwright simulate --seed N/);
  assert.ok(existsSync(join(directory, 'seed-12.json')), 'every failing seed has a JSON file');
});
