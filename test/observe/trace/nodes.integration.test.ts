/** Tests the traces that real node processes write, under the test harness and standalone. */

import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { checkTrace } from '../../../src/lab/check/invariants/trace-check.ts';
import { parseNodeFlags } from '../../../src/maelstrom/node-flags.ts';
import { traceFile } from '../../../src/maelstrom/watching/node-trace.ts';
import {
  mergeTraces,
  readLocatedTrace,
  type Trace,
  type TraceEvent,
  tracesAt,
} from '../../../src/observe/trace/index.ts';
import {
  exercised,
  linKv,
  nodeProgram,
  type RunPredicate,
  raftwright,
  resultsOf,
  runHarnessUntil,
  store,
} from '../../lab/run/harness/run-harness.ts';
import { Child, longTimeoutFlags, type ProcessResult, run } from '../../support/process.ts';
import { deepTest } from '../../support/tiers.ts';
import { readTrace } from './read-trace.ts';

function count({ events }: Trace, matches: (event: TraceEvent) => boolean): number {
  let found = 0;
  for (const event of events) if (matches(event)) found++;
  return found;
}

const nodes = ['n0', 'n1', 'n2'];

const restarts = exercised(/nodes restarted: [1-9]/);

deepTest(
  'the traces of killed and partitioned nodes merge and satisfy all invariants',
  async () => {
    const data = mkdtempSync(join(store, 'data-'));
    const mergedPath = join(data, 'whole.jsonl');
    const flags = [
      ...['--node-count', '3', '--time-limit', '5', '--rate', '150', '--seed', '2'],
      ...['--nemesis', 'kill,partition', '--nemesis-interval', '0.7', '--trace', mergedPath],
    ];
    const checkRun = (ended: ProcessResult) =>
      checkTrace(mergeTraces(tracesAt(resultsOf(ended)).map(readLocatedTrace)));
    const hasEnoughActivity: RunPredicate = (ended) => {
      const { violation, starts, committed } = checkRun(ended);
      const isEnough = starts > 3 && committed > 50 && ended.status !== 2;
      return violation !== null || ended.status === 1 || isEnough;
    };
    const ended = await runHarnessUntil(linKv, flags, ['--data-dir', data], hasEnoughActivity);
    assert.equal(ended.status, 0, ended.stdout);
    const directory = resultsOf(ended);
    assert.deepEqual(
      tracesAt(directory).map((path) => path.slice(directory.length + 1)),
      ['trace.jsonl', ...nodes.map((node) => `trace/${node}.jsonl`)],
    );

    const result = checkRun(ended);
    assert.equal(result.violation, null, JSON.stringify(result.violation));
    assert.ok(result.hasInvariants);
    assert.ok(result.starts > 3, 'some nodes were restarted');
    assert.ok(result.committed > 50);
    assert.deepEqual(
      checkTrace(readLocatedTrace(mergedPath)),
      result,
      'the test harness merges in the same way',
    );
    const checked = await run(raftwright, ['trace', 'check', directory]);
    assert.equal(checked.status, 0, checked.stdout + checked.stderr);

    const merged = readTrace(mergedPath);
    assert.deepEqual([merged.header.source, merged.header.level], ['bench', 'full']);
    const { statistics } = JSON.parse(readFileSync(join(directory, 'results.json'), 'utf8'));
    assert.equal(
      count(merged, ({ kind }) => kind === 'invoke'),
      statistics.all.invoked,
    );
    assert.equal(
      count(merged, ({ kind }) => kind === 'lose'),
      statistics.messages.lost,
    );
    const isKill = (event: TraceEvent): boolean =>
      event.kind === 'fault' && event.fault === 'kill' && event.phase === 'begin';
    assert.ok(count(merged, isKill) > 0);
    const isEarlyStart = ({ kind, timeMs }: TraceEvent): boolean => kind === 'start' && timeMs < 0;
    assert.equal(count(merged, isEarlyStart), 3, 'nodes start before the clients');
  },
);

deepTest(
  'without --trace, a run still records role changes and the role of each killed node',
  async () => {
    const data = mkdtempSync(join(store, 'data-'));
    const flags = ['--node-count', '3', '--time-limit', '3', '--rate', '100', '--seed', '4'];
    const kills = ['--nemesis', 'kill', '--nemesis-interval', '0.5'];
    const ended = await runHarnessUntil(
      linKv,
      [...flags, ...kills],
      ['--data-dir', data],
      restarts,
    );
    assert.equal(ended.status, 0, ended.stdout);
    const directory = resultsOf(ended);
    const logged = /(follower|preCandidate|candidate|leader) in term (\d+), .* \((\w+)\)$/;
    for (const node of nodes) {
      const trace = readTrace(join(directory, 'trace', `${node}.jsonl`));
      assert.equal(trace.header.level, 'roles');
      const traced: string[] = [];
      for (const event of trace.events) {
        assert.ok(event.kind === 'start' || event.kind === 'role', event.kind);
        if (event.kind === 'role') traced.push(`${event.role} ${event.term} ${event.reason}`);
      }
      // Each change was logged to stderr at the time of its trace event, or just before.
      const log = readFileSync(join(directory, 'node-logs', `${node}.log`), 'utf8');
      const loggedChanges = log.split('\n').flatMap((line) => {
        const [, role, term, reason] = logged.exec(line) ?? [];
        return role === undefined ? [] : [`${role} ${term} ${reason}`];
      });
      assert.ok(loggedChanges.length > 0);
      assert.deepEqual(traced, loggedChanges);
    }
  },
);

deepTest('trace checking detects nodes that lose their persistent state', async () => {
  const flags = ['--node-count', '3', '--time-limit', '4', '--rate', '100', '--seed', '4'];
  const kills = ['--nemesis', 'kill', '--nemesis-interval', '0.5'];
  const mergedPath = join(store, 'forgetful.jsonl');
  const findViolation = () => checkTrace(readLocatedTrace(mergedPath)).violation;
  const all = [...flags, ...kills, '--trace', mergedPath];
  const ended = await runHarnessUntil(linKv, all, ['--in-memory'], () => findViolation() !== null);
  const violation = findViolation();
  assert.match(violation?.rule ?? '', /^a node remembers its/, ended.stdout);
  const checked = await run(raftwright, ['trace', 'check', mergedPath]);
  assert.equal(checked.status, 1);
  assert.match(checked.stdout, /forgetful\.jsonl:\d+: at .*: a node remembers its .*\(n\d\)/);
});

test('the test harness writes its own trace even if the nodes write none', async () => {
  const flags = ['--node-count', '3', '--time-limit', '1', '--rate', '50', '--seed', '1'];
  const mergedPath = join(store, 'bench-only.jsonl');
  const ended = await runHarnessUntil(
    nodeProgram('central-kv'),
    [...flags, '--trace', mergedPath],
    ['own'],
  );
  const { header } = readTrace(mergedPath);
  assert.equal(header.level, 'roles');
  const checked = await run(raftwright, ['trace', 'check', resultsOf(ended)]);
  assert.equal(checked.status, 254);
  assert.match(checked.stderr, /the trace has no steps of any node/);
});

/** Starts a standalone node, sends it one write, and kills it. */
async function runOnce(
  path: string,
  env: Record<string, string>,
  flags: readonly string[] = [],
): Promise<Child> {
  const args = ['--trace', path, ...longTimeoutFlags, ...flags];
  return await writeAndKill(
    new Child(linKv, args, { TMPDIR: mkdtempSync(join(store, 'tmp-')), ...env }),
  );
}

async function writeAndKill(child: Child): Promise<Child> {
  const send = (body: object): void =>
    child.write(`${JSON.stringify({ src: 'c1', dest: 'n1', body })}\n`);
  send({ type: 'init', msg_id: 1, node_id: 'n1', node_ids: ['n1'] });
  await child.until(({ stdout }) => stdout.includes('init_ok'));
  send({ type: 'write', msg_id: 2, key: 1, value: 2 });
  await child.until(({ stdout }) => stdout.includes('write_ok'));
  child.process.kill('SIGKILL');
  await child.ended;
  return child;
}

const startsIn = (path: string): number => count(readTrace(path), ({ kind }) => kind === 'start');

deepTest(
  'a restarted node appends to its trace in the same run, and overwrites it in a new run',
  async () => {
    const base = mkdtempSync(join(store, 'alone-'));
    const path = join(base, 'trace.jsonl');
    const nodeTrace = join(base, 'trace.n1.jsonl');
    const data = ['--data-dir', join(base, 'data')];
    await runOnce(path, { RAFTWRIGHT_RUN: 'one' }, data);
    const first = readFileSync(nodeTrace, 'utf8');
    assert.equal(startsIn(nodeTrace), 1);
    assert.equal(checkTrace(readLocatedTrace(nodeTrace)).violation, null);

    // Simulate a kill in the middle of a line.
    writeFileSync(nodeTrace, `${first}{"timeMs":12,"kind":"st`);
    await runOnce(path, { RAFTWRIGHT_RUN: 'one' }, data);
    assert.ok(readFileSync(nodeTrace, 'utf8').startsWith(first), 'the earlier events are kept');
    assert.equal(startsIn(nodeTrace), 2);
    const result = checkTrace(readLocatedTrace(nodeTrace));
    assert.equal(result.violation, null, JSON.stringify(result.violation));
    assert.ok(result.hasInvariants && result.committed >= 3);

    await runOnce(path, { RAFTWRIGHT_RUN: 'two' }, data);
    assert.equal(startsIn(nodeTrace), 1);
    assert.equal(readTrace(nodeTrace).header.about['run'], 'two');
  },
);

test('a node logs an unwritable trace file and keeps serving', async () => {
  const base = mkdtempSync(join(store, 'alone-'));
  const other = join(base, 'notes.n1.txt');
  writeFileSync(other, 'my notes\n');
  const { stderr } = await runOnce(join(base, 'notes.txt'), {});
  assert.match(
    stderr,
    /cannot write .*notes\.n1\.txt, so tracing is disabled: .*already exists: not a trace/,
  );
  assert.equal(
    readFileSync(other, 'utf8'),
    'my notes\n',
    'a file that is not a trace is not overwritten',
  );
  const missing = await runOnce(join(other, 'below', 'trace.jsonl'), {});
  assert.match(missing.stderr, /tracing is disabled: (ENOTDIR|EEXIST)/);
  // Use a path where Node.js's recursive mkdir would loop forever.
  const below = await runOnce('/proc/none/trace.jsonl', {});
  assert.match(below.stderr, /tracing is disabled: (ENOENT|EACCES)/);
});

test('a node logs a full disk while tracing and keeps serving', async () => {
  const base = mkdtempSync(join(store, 'alone-'));
  // Limit the file size to simulate a full disk.
  const script = `ulimit -f 2; exec '${linKv}' ${longTimeoutFlags.join(' ')} --in-memory --trace '${join(base, 'trace.jsonl')}'`;
  const { stderr } = await writeAndKill(new Child('/bin/sh', ['-c', script]));
  assert.match(stderr, /cannot write .*trace\.n1\.jsonl, so tracing is disabled: EFBIG/);
  const trace = readTrace(join(base, 'trace.n1.jsonl'));
  assert.equal(
    count(trace, ({ kind }) => kind === 'start'),
    1,
    'the partial trace is readable',
  );
});

test('--trace with a directory writes one file per node, at the selected level', async () => {
  const base = mkdtempSync(join(store, 'alone-'));
  await runOnce(`${join(base, 'traces')}/`, { RAFTWRIGHT_TRACE_LEVEL: 'roles' });
  const trace = readTrace(join(base, 'traces', 'n1.jsonl'));
  assert.equal(trace.header.level, 'roles');
  assert.equal(
    count(trace, (event) => event.kind === 'role' && event.role === 'leader'),
    1,
  );
  const wrong = await run(linKv, ['--trace', 'x', '--trace-level', 'half']);
  assert.equal(wrong.status, 254);
  assert.match(wrong.stderr, /--trace-level must be one of full, roles: half/);
});

test('a node without --trace writes no trace and does no tracing work', () => {
  const traceOptionsOf = (args: readonly string[], env: Record<string, string>): unknown => {
    return parseNodeFlags(args, env)?.trace;
  };
  // Without a trace option, no observer is called for the core's steps.
  assert.equal(traceOptionsOf([], {}), null);
  assert.equal(traceOptionsOf(['--trace-level', 'roles'], { RAFTWRIGHT_TRACE: '' }), null);
  const env = { RAFTWRIGHT_TRACE: 'there/', RAFTWRIGHT_TRACE_LEVEL: 'roles' };
  assert.deepEqual(traceOptionsOf([], env), { path: 'there/', level: 'roles' });
  const flags = ['--trace', 'here.jsonl', '--trace-level', 'full'];
  assert.deepEqual(
    traceOptionsOf(flags, env),
    { path: 'here.jsonl', level: 'full' },
    'flags override the environment',
  );
});

test('a node ID cannot make the trace file escape its directory', () => {
  assert.equal(traceFile('a/trace.jsonl', 'n1'), 'a/trace.n1.jsonl');
  assert.equal(traceFile('a.b/trace', 'n1'), 'a.b/trace.n1');
  assert.equal(traceFile('a/', 'n1'), 'a/n1.jsonl');
  assert.equal(traceFile('a/', '../n1'), 'a/..%2Fn1.jsonl');
  assert.equal(traceFile('a/', '..'), 'a/%2E%2E.jsonl');
});
