/** Tests the harness with kill and pause faults: the bugs that it detects, and how it cleans up. */

import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { readTrace } from '../../../observe/trace/read-trace.ts';
import { Child, hangMs, run } from '../../../support/process.ts';
import { deepTest, deepUnless } from '../../../support/tiers.ts';
import {
  detected,
  exercised,
  linKv,
  nodeProgram,
  type RunPredicate,
  raftwright,
  resultsOf,
  runHarnessUntil,
  store,
} from './run-harness.ts';

/** Uses ten keys at a time, because a single key may regain its lost value by chance. */
const kills: readonly string[] = [
  ...['--node-count', '1', '--rate', '300', '--seed', '686', '--time-limit', '3'],
  ...['--concurrency', '20n'],
  ...['--nemesis', 'kill', '--nemesis-interval', '0.6'],
];

deepTest('synced writes survive a kill, and runs share no data', async () => {
  const data = mkdtempSync(join(store, 'data-'));
  let runs = 0;
  const isKilledTwice: RunPredicate = (ended) => {
    runs++;
    return exercised(/nodes restarted: ([2-9]|\d\d)/)(ended);
  };
  for (let times = 0; times < 2; times++) {
    const ended = await runHarnessUntil(
      nodeProgram('central-kv'),
      kills,
      ['durable', data],
      isKilledTwice,
    );
    assert.equal(ended.status, 0, ended.stdout);
    assert.match(ended.stdout, /; kills every 0.6 s;/);
    assert.match(ended.stdout, / {2}kill n0/, 'the progress line shows the kill');
    assert.match(ended.stdout, /nodes killed: \d+, paused: 0/);
    assert.match(ended.stdout, /nodes restarted: \d+; time to init_ok: median \d+ ms/);
  }
  assert.equal(readdirSync(data).length, runs, 'each run has its own data directory');
});

for (const [what, mode] of [
  ['its unsynced writes', 'lazy'],
  ['everything', 'forgetful'],
] as const) {
  const name = `a broken node is caught: it loses ${what} when it is killed`;
  deepUnless(mode === 'lazy')(name, async () => {
    const data = mkdtempSync(join(store, 'data-'));
    const ended = await runHarnessUntil(
      nodeProgram('central-kv'),
      kills,
      [mode, data],
      detected(/INVALID/),
    );
    assert.equal(ended.status, 1, ended.stdout);
    const history = join(resultsOf(ended), 'history.jsonl');
    const checked = await run(raftwright, ['check', history]);
    assert.equal(checked.status, 1, 'the recorded history gets the same verdict');
  });
}

test('a node that cannot restart aborts the run', async () => {
  const data = mkdtempSync(join(store, 'data-'));
  const isAborted: RunPredicate = ({ status }) => status === 255;
  const ended = await runHarnessUntil(
    nodeProgram('central-kv'),
    kills,
    ['locked', data],
    isAborted,
  );
  assert.equal(ended.status, 255, ended.stdout);
  assert.match(ended.stdout, /node n0 answered init with .*EEXIST: file already exists/);
});

deepTest(
  'the harness catches a node whose tick-based lease does not expire while it is paused',
  async () => {
    const flags = ['--node-count', '3', '--time-limit', '4', '--rate', '300', '--seed', '4'];
    // Writes are slow, because they wait for leases to expire. Use many clients, so that at least one cas succeeds.
    const many = [...flags, '--concurrency', '16n'];
    const pauses = [...many, '--nemesis', 'pause', '--nemesis-interval', '0.3'];
    const right = await runHarnessUntil(
      nodeProgram('leases'),
      pauses,
      ['clock'],
      exercised(/paused: [1-9]/),
    );
    assert.equal(right.status, 0, right.stdout);
    const wrong = await runHarnessUntil(
      nodeProgram('leases'),
      pauses,
      ['ticks'],
      detected(/INVALID/),
    );
    assert.equal(wrong.status, 1, wrong.stdout);
  },
);

test('three raftwright nodes with default settings survive kills, pauses and partitions', async () => {
  const flags = [
    ...['--node-count', '3', '--time-limit', '4', '--rate', '200', '--seed', '2'],
    ...['--nemesis', 'pause,partition,kill', '--nemesis-interval', '1'],
  ];
  const faultsPattern = /paused: [1-9].*nodes restarted: [1-9]/s;
  const ended = await runHarnessUntil(linKv, flags, [], exercised(faultsPattern));
  assert.equal(ended.status, 0, ended.stdout);
  const log = readFileSync(join(resultsOf(ended), 'node-logs', 'n0.log'), 'utf8');
  const [, data] = /data in (.*)\/n0\n/.exec(log) ?? [];
  assert.ok(data !== undefined && !existsSync(data), `the harness removes the data: ${log}`);
  const results = JSON.parse(readFileSync(join(resultsOf(ended), 'results.json'), 'utf8'));
  assert.deepEqual(results.options.faults, ['partition', 'kill', 'pause']);
  const { faults } = results.statistics;
  assert.ok(faults.pauses > 0 && faults.restarts > 0, JSON.stringify(faults));
  const events = [...readTrace(join(resultsOf(ended), 'trace.jsonl')).events];
  const lost = events.filter(({ kind }) => kind === 'lose').length;
  assert.equal(lost, results.statistics.messages.lost);
  const bundles = events.flatMap((event) =>
    event.kind === 'send' && event.body.type === 'bundle' ? [event.body] : [],
  );
  assert.ok(bundles.length > 0);
  for (const { parts } of bundles)
    assert.ok(Array.isArray(parts), 'the parts of a bundle are decoded');
});

test('interrupting a run twice while a node is paused leaves no process behind', async () => {
  const data = mkdtempSync(join(store, 'data-'));
  const child = new Child(raftwright, [
    ...[
      'test',
      '--bin',
      nodeProgram('central-kv'),
      '--store',
      store,
      '--rate',
      '50',
      '--seed',
      '4',
    ],
    ...['--node-count', '3', '--nemesis', 'pause', '--nemesis-interval', '1', '--log-stderr'],
    ...['--', 'durable', data],
  ]);
  await child.until(({ stdout }) => stdout.includes('  pause n'));
  child.process.kill('SIGINT');
  child.process.kill('SIGTERM');
  const { stdout } = await child.ended;
  const pids = nodePids(stdout);
  assert.equal(pids.length, 3, stdout);
  for (const pid of pids) await ended(pid);
});

/** Returns a script that starts a node without `exec`. The node keeps running when its stdin is closed. */
function wrapperWithoutExec(): string {
  const path = join(mkdtempSync(join(store, 'wrapper-')), 'node.sh');
  const timer = '--import=data:text/javascript,setInterval(Date,1000)';
  const line = `'${process.execPath}' '${timer}' '${nodeProgram('central-kv')}' "$@"`;
  writeFileSync(path, `#!/bin/sh\n${line}\nexit\n`, { mode: 0o755 });
  return path;
}

function startWrappedNode(flags: readonly string[]): Child {
  const data = mkdtempSync(join(store, 'data-'));
  return new Child(raftwright, [
    ...['test', '--bin', wrapperWithoutExec(), '--store', store, '--node-count', '1'],
    ...[...flags, '--log-stderr', '--', 'durable', data],
  ]);
}

const nodePids = (stdout: string): number[] =>
  [...stdout.matchAll(/: pid (\d+)/g)].map(([, pid]) => Number(pid));

test('a node that a script starts without exec is killed, restarted, and stopped at the end', async () => {
  const child = startWrappedNode(['--nemesis', 'kill', '--nemesis-interval', '0.5']);
  await child.until(({ stdout }) => nodePids(stdout).length > 1);
  child.process.kill('SIGINT');
  const { stdout } = await child.ended;
  assert.match(stdout, /report: /);
  for (const pid of nodePids(stdout)) await ended(pid);
});

test('no node outlives a harness whose terminal is closed', async () => {
  const child = startWrappedNode([]);
  await child.until(({ stdout }) => nodePids(stdout).length > 0);
  child.process.kill('SIGHUP');
  for (const pid of nodePids((await child.ended).stdout)) await ended(pid);
});

test('two simultaneous signals, as sent by timeout(1), stop the run gracefully and write its results', async () => {
  const flags = ['test', '--bin', linKv, '--store', store, '--rate', '50', '--node-count', '1'];
  const child = new Child(raftwright, flags);
  await child.until(({ stdout }) => stdout.includes(' op/s'));
  child.process.kill('SIGTERM');
  child.process.kill('SIGTERM');
  assert.match((await child.ended).stdout, /interrupted.*report: /s);
});

test('a run that is interrupted before its nodes have started aborts immediately, and prints the reason', async () => {
  const flags = ['test', '-w', 'echo', '--bin', '/bin/cat', '--store', store, '--node-count', '1'];
  const child = new Child(raftwright, flags);
  await child.until(({ stdout }) => stdout.includes('1 node'));
  child.process.kill('SIGINT');
  const { status, stdout } = await child.ended;
  assert.equal(status, 255);
  assert.match(stdout, /aborted: the run was interrupted before every node had answered init/);
});

/** Waits until the process with this PID has exited. */
async function ended(pid: number): Promise<void> {
  for (let waitedMs = 0; isAlive(pid); waitedMs += 20) {
    assert.ok(waitedMs < hangMs, `process ${pid} is still running`);
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

test("a run removes its nodes' temporary data, and that of a harness that was killed", async () => {
  const TMPDIR = mkdtempSync(join(store, 'tmp-'));
  const runs = (): string[] => readdirSync(join(TMPDIR, `raftwright-${process.geteuid?.()}`));
  const args = ['test', '-w', 'lin-kv', '--bin', linKv, '--store', store, '--node-count', '1'];
  const flags = ['--log-stderr', '--time-limit', `${hangMs / 1000}`];
  const killed = new Child(raftwright, [...args, ...flags], { TMPDIR });
  await killed.until(({ stdout }) => stdout.includes('leader in term'));
  killed.process.kill('SIGKILL');
  await killed.ended;
  assert.equal(runs().length, 1);
  await run(raftwright, [...args, '--time-limit', '0.1'], { TMPDIR });
  assert.deepEqual(runs(), []);
});
