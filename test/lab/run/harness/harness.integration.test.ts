/** End-to-end tests of the harness: real processes, verdicts and exit statuses. */

import assert from 'node:assert/strict';
import { existsSync, readFileSync, readlinkSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parseTestFlags } from '../../../../src/lab/cli/test-command.ts';
import { readTrace } from '../../../observe/trace/read-trace.ts';
import { repositoryFile, run } from '../../../support/process.ts';
import { deepTest, deepUnless } from '../../../support/tiers.ts';
import {
  detected,
  exercised,
  linKv,
  nodeProgram,
  raftwright,
  resultsOf,
  runHarnessUntil,
  store,
} from './run-harness.ts';

test('five raftwright nodes are linearizable under partitions, and the run writes all result files', async () => {
  const flags = [
    ...['--node-count', '5', '--time-limit', '4', '--rate', '200', '--concurrency', '4n'],
    ...['--nemesis', 'partition', '--nemesis-interval', '1', '--seed', '11'],
  ];
  const ended = await runHarnessUntil(linKv, flags, [], exercised(/; [1-9]\d* lost to faults/));
  assert.equal(ended.status, 0, ended.stdout);
  assert.match(ended.stdout, /VALID: the history is linearizable/);
  assert.match(ended.stdout, /% of the servable requests were served: \d+ of \d+/);
  assert.match(
    ended.stdout,
    /\d s +\d+ op\/s +ok \d+ +negative \d+ +fail \d+ +info \d+/,
    'live progress',
  );
  assert.match(ended.stdout, /partition \((one|majority|majorities-ring|minority-third)\)/);

  const directory = resultsOf(ended);
  assert.equal(
    join(store, readlinkSync(join(store, 'latest'))),
    directory,
    'store/latest links to the run directory',
  );
  const results = JSON.parse(readFileSync(join(directory, 'results.json'), 'utf8'));
  assert.equal(results.verdict, 'valid');
  assert.equal(results.options.seed, 11);
  const { all } = results.statistics;
  assert.equal(all.invoked, all.ok + all.fail + all.info);
  const { attainable, attained, unattainable, uncertain } = results.bound;
  assert.equal(attainable + unattainable.invoked + uncertain.invoked, all.invoked);
  assert.ok(attained > 0);
  assert.equal(unattainable.answered, 0, 'no unservable request was served');
  const history = readFileSync(join(directory, 'history.jsonl'), 'utf8').trimEnd().split('\n');
  assert.equal(history.filter((line) => JSON.parse(line).type === 'invoke').length, all.invoked);
  const events = [...readTrace(join(directory, 'trace.jsonl')).events];
  const lost = events.filter(({ kind }) => kind === 'lose').length;
  assert.equal(lost, results.statistics.messages.lost);
  assert.ok(lost > 0);
  for (const node of ['n0', 'n1', 'n2', 'n3', 'n4']) {
    assert.match(readFileSync(join(directory, 'node-logs', `${node}.log`), 'utf8'), /in term/);
  }
  const report = readFileSync(join(directory, 'report.html'), 'utf8');
  assert.match(report, /<span class="verdict valid">linearizable/);
  assert.match(report, /<h2>Leaders<\/h2>/, 'roles are read from the node traces');
  assert.match(report, /<a href="diagram.html">/);
  assert.ok(existsSync(join(directory, 'diagram.html')));
  const again = await run(raftwright, ['report', directory]);
  assert.equal(again.status, 0, again.stderr);
  assert.equal(
    readFileSync(join(directory, 'report.html'), 'utf8'),
    report,
    'the regenerated report is identical',
  );

  const checked = await run(raftwright, ['check', join(directory, 'history.jsonl')]);
  assert.equal(checked.status, 0, checked.stdout);
});

deepTest('three nodes pass the harness on a slow network with exponential latency', async () => {
  const ended = await runHarnessUntil(linKv, [
    ...['--node-count', '3', '--time-limit', '5', '--rate', '100', '--latency', '20'],
    ...['--latency-dist', 'exponential', '--seed', '3', '--concurrency', '4n'],
  ]);
  assert.equal(ended.status, 0, ended.stdout);
});

test('nodes are named n1 to n5 without --node-count', async () => {
  const ended = await runHarnessUntil(linKv, ['--time-limit', '0.1'], [], () => true);
  assert.ok(existsSync(join(resultsOf(ended), 'node-logs', 'n5.log')), ended.stdout);
});

const brokenNodes: [what: string, program: string, flags: string[], args: string[]][] = [
  ['each node answers from its own map', 'central-kv', [], ['own']],
  ['reads return values that are 100 ms stale', 'central-kv', ['--concurrency', '2n'], ['stale']],
  // A follower learns that a write is committed at least one network delay after the client does.
  [
    'every Raft node serves reads from its local state',
    'local-reads',
    ['--latency', '20'],
    ['--who', 'all'],
  ],
  [
    'a deposed leader serves reads from its local state',
    'local-reads',
    // With this seed, each of the three nodes is isolated for over a second at some point, so the leader is too.
    ['--nemesis', 'partition', '--nemesis-interval', '1', '--seed', '885', '--time-limit', '8'],
    ['--who', 'leader'],
  ],
];

for (const [what, program, flags, args] of brokenNodes) {
  // The guide has an exercise with `--who all`.
  deepUnless(args.includes('own') || args.includes('all'))(
    `a broken node is caught: ${what}`,
    async () => {
      const base = ['--node-count', '3', '--time-limit', '4', '--rate', '200'];
      const isCaught = detected(/INVALID/);
      const ended = await runHarnessUntil(
        nodeProgram(program),
        [...base, ...flags],
        args,
        isCaught,
      );
      assert.equal(ended.status, 1, ended.stdout);
      assert.match(ended.stdout, /INVALID/);
      const checked = await run(raftwright, ['check', join(resultsOf(ended), 'history.jsonl')]);
      assert.equal(checked.status, 1, 'the recorded history gets the same verdict');
      assert.ok(existsSync(join(resultsOf(ended), 'counterexample.html')));
    },
  );
}

const badLines: [mode: string, pattern: RegExp][] = [
  ['garbage', /not JSON.*Hello, this is a debugging message/],
  ['blank', /a blank line/],
  ['unknown-dest', /no such node in the network: n99/],
  ['extra-field', /unknown top-level field "time"/],
  ['no-body', /body is missing/],
];

for (const [mode, pattern] of badLines) {
  const name = `an invalid stdout line is reported with its cause: ${mode}`;
  deepUnless(mode === 'garbage')(name, async () => {
    const flags = ['--node-count', '2', '--time-limit', '1.5', '--rate', '100'];
    const ended = await runHarnessUntil(
      nodeProgram('protocol-errors'),
      flags,
      [mode],
      detected(pattern),
    );
    assert.equal(ended.status, 1, ended.stdout);
    assert.match(
      ended.stdout,
      /FAULT: node n[01] printed a line to stdout that is not a valid message/,
    );
    assert.match(ended.stdout, pattern);
  });
}

deepTest('a reply with an extra field makes the run invalid', async () => {
  for (const [mode, pattern] of [
    ['extra-reply', /read_ok must not have "term"/],
    ['wrong-reply', /expected write_ok, got wrote/],
  ] as const) {
    const flags = ['--node-count', '2', '--time-limit', '1', '--rate', '100'];
    const ended = await runHarnessUntil(
      nodeProgram('protocol-errors'),
      flags,
      [mode],
      detected(pattern),
    );
    assert.equal(ended.status, 1, ended.stdout);
    assert.match(ended.stdout, pattern);
  }
});

test('a node that forwards requests to the built-in lin-kv service passes, even if it calls console.log', async () => {
  const flags = ['--node-count', '2', '--time-limit', '2', '--rate', '100'];
  const ended = await runHarnessUntil(nodeProgram('protocol-errors'), flags, ['console']);
  assert.equal(ended.status, 0, ended.stdout);
  const log = readFileSync(join(resultsOf(ended), 'node-logs', 'n0.log'), 'utf8');
  assert.match(log, /this must not reach the protocol\nnor this/);
});

test('a node that exits aborts the run, and its last output is shown', async () => {
  const flags = ['--node-count', '2', '--time-limit', '20', '--rate', '100'];
  const ended = await runHarnessUntil(nodeProgram('protocol-errors'), flags, ['crash']);
  assert.equal(ended.status, 255, ended.stdout);
  assert.match(ended.stdout, /node n1 exited with status 3 before the end of the run/);
  assert.match(ended.stdout, /about to divide by zero/);
  const report = /^report up to the failure: (.*)$/m.exec(ended.stdout)?.[1] ?? '';
  assert.match(readFileSync(report, 'utf8'), /node n1 exited with status 3/);
});

test('a node that rejects init aborts the run', async () => {
  const ended = await runHarnessUntil(
    nodeProgram('protocol-errors'),
    ['--node-count', '2'],
    ['no-init'],
  );
  assert.equal(ended.status, 255, ended.stdout);
  assert.match(ended.stdout, /node n0 answered init with .*I would rather not/);
});

test('a run with too few successful operations gets the verdict unknown instead of valid', async () => {
  const flags = ['--node-count', '1', '--time-limit', '0.3', '--rate', '0'];
  const ended = await runHarnessUntil(linKv, flags, [], () => true);
  assert.equal(ended.status, 2, ended.stdout);
  assert.match(ended.stdout, /no read succeeded/);
});

test('raftwright test rejects an invalid flag and names it', async () => {
  const table: [flags: string[], error: RegExp][] = [
    [[], /--bin is required/],
    [['--bin', '/no/such/file'], /--bin does not exist/],
    [['--bin', repositoryFile('package.json')], /--bin is not executable/],
    [['--bin', repositoryFile('bin')], /--bin is not a file/],
    [['--bin', linKv, '--wat'], /Unknown option '--wat'/],
    [['--bin', linKv, '-w', 'queue'], /--workload must be one of lin-kv, .*: queue/],
    [['--bin', linKv, '--node-count', '0'], /--node-count must be a number from 1/],
    [['--bin', linKv, '--nodes', 'a,a'], /--nodes must be distinct names/],
    [['--bin', linKv, '--nodes', 'a,c1'], /--nodes: a node name must not .* client or service: c1/],
    [['--bin', linKv, '--nodes', '../a'], /--nodes: a node name must not contain .*: \.\.\/a/],
    [['--bin', linKv, '--nodes', 'a,b', '--isolate-leader'], /needs at least 3 nodes/],
    [['--bin', linKv, '--rate', 'fast'], /--rate must be a number/],
    [['--bin', linKv, '--concurrency', '3n'], /--concurrency must be a positive multiple of 2n/],
    [['--bin', linKv, '--concurrency', '7'], /multiple of 2n, which is 10 for 5 nodes: 7/],
    [['--bin', linKv, '--latency-dist', 'odd'], /--latency-dist must be one of constant/],
    [
      ['--bin', linKv, '--nemesis', 'partition,fire'],
      /--nemesis must be one of partition, kill, pause: fire/,
    ],
    [['--bin', linKv, '--seed', '1.5'], /--seed must be an integer/],
    [['--bin', linKv, '--time-limit', ''], /--time-limit must be a number/],
  ];
  for (const [flags, error] of table) {
    assert.throws(() => parseTestFlags(flags, () => {}), error, flags.join(' '));
  }
  const ended = await run(raftwright, ['test', '--bin', linKv, '--rate', 'fast']);
  assert.deepEqual([ended.status, ended.stdout], [254, '']);
  assert.match(ended.stderr, /--rate must be a number/);
});
