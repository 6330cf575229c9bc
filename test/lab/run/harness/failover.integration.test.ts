/** `--isolate-leader` with real processes. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { describeFailover } from '../../../../src/lab/run/harness/failover.ts';
import { repositoryFile } from '../../../support/process.ts';
import { exercised, linKv, nodeProgram, resultsOf, runHarnessUntil } from './run-harness.ts';

const failover =
  /^failover: (n\d), the leader of term (\d+), was isolated at .*; (n\d) took over in term (\d+) at/m;

test('"make run" reports a leader failover that matches the node logs', async () => {
  const makefile = readFileSync(repositoryFile('Makefile'), 'utf8').replaceAll('\\\n', '');
  const [, recipe = ''] = /^run:[\s\S]*?--bin bin\/lin-kv (.*)/m.exec(makefile) ?? [];
  assert.match(recipe, /--isolate-leader/);
  const ended = await runHarnessUntil(
    linKv,
    [...recipe.split(/\s+/), '--time-limit', '5'],
    [],
    exercised(failover),
  );
  assert.equal(ended.status, 0, ended.stdout);
  const [, first, firstTerm, second, secondTerm] = failover.exec(ended.stdout) ?? [];
  assert.notEqual(first, second);
  assert.doesNotMatch(ended.stdout, /proves little|message types/);
  const read = (file: string): string => readFileSync(join(resultsOf(ended), file), 'utf8');
  assert.match(read('trace.jsonl'), new RegExp(`"${first} \\| [n\\d ]+ \\(leader\\)"`));
  assert.match(read(`node-logs/${first}.log`), new RegExp(`: leader in term ${firstTerm}\\b`));
  assert.match(read(`node-logs/${second}.log`), new RegExp(`: leader in term ${secondTerm}\\b`));
});

test('--isolate-leader infers the leader of a course solution, and the report shows its roles', async () => {
  const flags = '--node-count 3 --time-limit 5 --isolate-leader'.split(' ');
  const ended = await runHarnessUntil(
    repositoryFile('bin/short-raft'),
    flags,
    [],
    exercised(failover),
  );
  assert.match(ended.stdout, failover);
  assert.match(ended.stdout, /invariants: held/);
  assert.match(ended.stdout, /proves little.* course check \S*bin\/short-raft$/m);
  assert.match(readFileSync(join(resultsOf(ended), 'report.html'), 'utf8'), /"role":"leader"/);
});

test('--isolate-leader waits for a first election that begins late', async () => {
  const flags = '--node-count 3 --time-limit 9 --rate 100 --isolate-leader'.split(' ');
  const program = nodeProgram('late-election');
  const { stdout } = await runHarnessUntil(program, flags, [], exercised(failover));
  assert.match(stdout, failover);
});

test('--isolate-leader reports no failover if the node program does not reveal its Raft role', async () => {
  const flags = '--node-count 3 --time-limit 3 --isolate-leader'.split(' ');
  const { stdout } = await runHarnessUntil(nodeProgram('central'), flags, [], () => true);
  assert.match(stdout, /^no failover observed: .* trace of roles/m);
  assert.doesNotMatch(stdout, /partition \(leader\)/);
});

test('--isolate-leader does not hold back the other faults for nodes that serve without messages', async () => {
  const flags = '-w echo --node-count 3 --time-limit 4 --isolate-leader --nemesis partition';
  const begun = /^no failover observed: .*harness\.md$/m;
  const { stdout } = await runHarnessUntil(
    nodeProgram('plain'),
    flags.split(' '),
    [],
    exercised(begun),
  );
  assert.match(stdout, begun);
});

test('--isolate-leader reports no failover if the run ends before the leader is isolated or replaced', () => {
  const leader = { node: 'n0', term: 1, fromMs: 2000 };
  assert.match(describeFailover(null, [leader]), /^no failover .* no leader was known in time/);
  assert.match(describeFailover(null, [], true), /The faults of --nemesis had not begun$/);
  assert.match(
    describeFailover(leader, [leader]),
    /^no failover .* n0, .* no other node took over/,
  );
});
