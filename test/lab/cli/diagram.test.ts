/** Tests that `raftwright diagram` renders a trace as an HTML page. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { diagramCommand } from '../../../src/lab/cli/diagram-command.ts';
import { scenarioCommand } from '../../../src/lab/cli/scenario-command.ts';
import { Model } from '../../../src/lab/show/pages/browser/diagram/model.ts';
import { runInProcess } from '../../cli/run-in-process.ts';
import { directory, fileOf, simulatedTrace } from '../../observe/trace/simulated.ts';
import { repositoryFile, run } from '../../support/process.ts';
import { deepTest } from '../../support/tiers.ts';

const tempPath = (name: string): string => join(directory, name);

deepTest(
  'diagram renders a simulated run with its elections, crashes, faults and operations',
  async () => {
    const trace = fileOf((await simulatedTrace(17, {})).lines);
    const page = tempPath('page.html');
    const flags = ['--output', page, '--title', 'Seed <17>'];
    const { status, output } = runInProcess(diagramCommand, trace, ...flags);
    assert.equal(status, 0, output);
    assert.match(output, /page\.html: 0\.\d MB/);
    const html = readFileSync(page, 'utf8');
    assert.match(html, /<h1>Seed &lt;17&gt;<\/h1>/);
    const data = /<script type="application\/json" id="data">(.*)<\/script>/.exec(html)?.[1] ?? '';
    const model = new Model(JSON.parse(data));
    const types = new Set(Array.from(model.messages.sentMs, (_, message) => model.typeOf(message)));
    for (const type of ['voteRequest', 'voteResponse', 'appendRequest', 'heartbeatRequest']) {
      assert.ok(types.has(type), type);
    }
    const roles = new Set(model.spans.flat().map(({ role }) => role));
    assert.deepEqual([...roles].sort(), [
      'candidate',
      'down',
      'follower',
      'leader',
      'preCandidate',
    ]);
    assert.ok(model.faults.some(({ kind, toMs, fromMs }) => kind === 'kill' && toMs > fromMs));
    assert.ok(model.operations.some(({ outcome }) => outcome === 'ok'));
    assert.ok(model.marks.some(({ kind }) => kind === 'crash'));
    // No message arrives before it was sent, and a leader's messages carry a term in which it leads.
    const { sentMs, endMs, term, from, fate } = model.messages;
    assert.ok(sentMs.every((ms, message) => (endMs[message] ?? 0) >= ms));
    assert.ok(fate.some((one) => one === 0) && fate.some((one) => one === 2));
    sentMs.forEach((ms, message) => {
      if (model.typeOf(message) !== 'appendRequest') return;
      const led = model.spans[model.messages.origin[message] ?? 0]?.some(
        (span) => span.role === 'leader' && span.term === term[message] && span.fromMs <= ms,
      );
      assert.ok(led, `${model.nameOf(from[message] ?? 0)} at ${ms}`);
    });
  },
);

test('diagram renders the trace of a scenario', () => {
  const [trace, page] = [tempPath('scenario.jsonl'), tempPath('scenario.html')];
  const script = repositoryFile('test/scenarios/elections/candidate-rejects-other-candidates.txt');
  assert.equal(runInProcess(scenarioCommand, script, '--trace', trace).status, 0);
  assert.equal(runInProcess(diagramCommand, trace, '-o', page).status, 0);
  const data = /id="data">(.*)<\/script>/.exec(readFileSync(page, 'utf8'))?.[1] ?? '';
  const model = new Model(JSON.parse(data));
  const types = Array.from(model.messages.sentMs, (_, message) => model.typeOf(message));
  assert.ok(types.includes('voteRequest'));
  assert.ok(model.spans.flat().some(({ role }) => role === 'candidate'));
});

test('diagram names a missing or invalid trace file in its error', async () => {
  const { status, stderr } = await run(repositoryFile('bin/raftwright'), ['diagram']);
  assert.equal(status, 254);
  assert.match(
    stderr,
    /^raftwright diagram: diagram requires at least one trace file; .*\n$/,
    'expected one line without a stack trace',
  );
  const wrong = fileOf(['{"a":1}']);
  const cases: [args: string[], message: RegExp][] = [
    [[wrong], /\.jsonl:1: not a trace/],
    [[tempPath('missing.jsonl')], /missing\.jsonl/],
    [[wrong, '--size', '3'], /--size/],
  ];
  for (const [args, message] of cases) {
    const { status, output } = runInProcess(diagramCommand, ...args);
    assert.equal(status, 254, output);
    assert.match(output, message);
  }
});

test('diagram reports an unwritable output file', async () => {
  const trace = fileOf((await simulatedTrace(5, { faultyMs: 300 })).lines);
  const { status, output } = runInProcess(
    diagramCommand,
    trace,
    '--output',
    tempPath('no/such/page.html'),
  );
  assert.equal(status, 254, output);
  assert.match(output, /cannot write .*page\.html/);
});
