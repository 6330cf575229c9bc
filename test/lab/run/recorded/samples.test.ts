/** Tests how `raftwright report` uses a run's metric samples. */

import assert from 'node:assert/strict';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { reportCommand } from '../../../../src/lab/cli/report-command.ts';
import { sampleFamilies } from '../../../../src/lab/run/recorded/sample-families.ts';
import { clusterOfRun } from '../../../../src/lab/show/runs/cluster-of-run.ts';
import { readSamples } from '../../../../src/lab/show/runs/read-samples.ts';
import { registerNodeMetrics } from '../../../../src/maelstrom/node-metrics.ts';
import { linKv } from '../../../../src/maelstrom/workloads/lin-kv.ts';
import { Registry } from '../../../../src/observe/metrics/registry.ts';
import { clusterAt } from '../../../../src/observe/pages/cluster/moment.ts';
import { bucketEndMs } from '../../../../src/observe/samples/sample.ts';
import { runInProcess } from '../../../cli/run-in-process.ts';
import {
  recordedDirectory,
  recordedRun,
  recordedSamples,
  recordedZeroMs,
} from '../../../observe/samples/recorded.ts';
import { Chromium, withoutChromium } from '../../../support/browser/chromium.ts';
import { integrationTest } from '../../../support/tiers.ts';
import { expressions } from '../../../system/monitoring/dashboard.ts';
import { familyOf, metricNamesOf } from '../../../system/monitoring/families.ts';
import { Prometheus } from '../../../system/monitoring/prometheus.ts';
import { promtool, withoutPrometheus } from '../../../system/monitoring/tools.ts';
import {
  linKv as linKvProgram,
  type RunPredicate,
  resultsOf,
  runHarnessUntil,
} from '../harness/run-harness.ts';

function copyOfRun(t: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-samples-'));
  t.after(() => rmSync(directory, { recursive: true }));
  cpSync(recordedDirectory, join(directory, 'run'), { recursive: true });
  return join(directory, 'run');
}

function edit(run: string, node: string, change: (text: string) => string | Buffer): void {
  const file = join(run, 'node-metrics', `${node}.jsonl`);
  writeFileSync(file, change(readFileSync(file, 'utf8')));
}

test('the report shows links as cut exactly during the partitions', () => {
  const history = clusterOfRun(recordedRun) ?? assert.fail();
  const links = [8000, 8100, 9800, 9900].map((ms) => clusterAt(history, [], ms)[2]?.links);
  assert.deepEqual(links, ['>>.', 'xx.', 'xx.', '>>.']);
});

test('metric sample files can be read with CRLF line endings and a byte order mark', (t) => {
  const run = copyOfRun(t);
  edit(run, 'n0', (text) => `\ufeff${text.replaceAll('\n', '\r\n')}`);
  const expected = { byNode: recordedSamples, zeroMs: 0, problems: [] };
  assert.deepEqual(readSamples(run, recordedRun.nodes, 0), expected);
});

test('the report names a truncated, empty or missing samples file, and shows the remaining data', (t) => {
  const run = copyOfRun(t);
  edit(run, 'n0', (text) => text.slice(0, -20));
  edit(run, 'n1', () => '');
  rmSync(join(run, 'node-metrics/n2.jsonl'));
  const { output } = runInProcess(reportCommand, run);
  assert.match(
    output,
    /Skipped 1 line of node-metrics\/n0.jsonl.*\n.*n1.jsonl is empty\n.*of n2 are missing/,
  );
  assert.match(readFileSync(join(run, 'report.html'), 'utf8'), /Cluster state over time/);
});

test('--openmetrics reports an error if the output path is a directory, or the run has no samples', (t) => {
  const run = copyOfRun(t);
  assert.match(
    runInProcess(reportCommand, run, '--openmetrics', run).output,
    /^--openmetrics: EISDIR/,
  );
  rmSync(join(run, 'node-metrics'), { recursive: true });
  const { status, output } = runInProcess(reportCommand, run, '--openmetrics', join(run, 'out'));
  assert.equal(status, 254);
  assert.match(output, /node-metrics has no samples/);
});

test('the OpenMetrics export has the metric types and labels of /metrics, and every second of its buckets from 0.5 ms', () => {
  const registry = new Registry();
  registerNodeMetrics(registry, linKv, '', () => 0);
  for (const family of sampleFamilies) {
    const [live] = registry.collect(new Set([family.name]));
    assert.deepEqual([family.type, family.labels], [live?.type, live?.labels], family.name);
    if (family.type !== 'histogram' || live?.type !== 'histogram') continue;
    const bounds = Array.from({ length: family.bounds }, (_, bucket) => bucketEndMs(bucket) / 1000);
    const expected = live.upperBounds.filter((bound) => bound >= 0.0005);
    assert.deepEqual(
      bounds,
      expected.filter((_, position) => position % 2 === 0),
    );
  }
});

integrationTest(
  'Prometheus imports the OpenMetrics export, and the dashboard queries return its data',
  { skip: withoutPrometheus },
  async (t) => {
    const run = copyOfRun(t);
    const file = join(run, 'metrics.txt');
    runInProcess(reportCommand, run, '--openmetrics', file);
    const prometheus = await Prometheus.start((data) => {
      const { isSuccess, output } = promtool(
        'tsdb',
        'create-blocks-from',
        'openmetrics',
        file,
        data,
      );
      assert.ok(isSuccess, output);
    });
    t.after(() => prometheus.stop());
    const at = (ms: number, expression: string) =>
      prometheus.query(expression, (recordedZeroMs + ms) / 1000);
    const leaders = async (ms: number) =>
      (await at(ms, 'raft_is_leader == 1'))
        .map(({ metric }) => metric['node'])
        .sort()
        .join();
    assert.deepEqual(await Promise.all([5000, 8400, 9000, 20_000].map(leaders)), [
      'n2',
      'n1,n2',
      'n1',
      '',
    ]);

    const exported = new Set(sampleFamilies.map(({ name }) => name));
    const isExported = (name: string): boolean =>
      name === 'up' || exported.has(familyOf(name)?.name ?? '');
    const shown = expressions().filter((expression) => metricNamesOf(expression).every(isExported));
    assert.ok(shown.length >= 25, `${shown.length} expressions`);
    for (const expression of shown) {
      const series = await at(10_000, expression.replaceAll('"raftwright"', '"raftwright-run"'));
      assert.ok(
        series.some(({ value }) => Number.isFinite(value)),
        expression,
      );
    }
  },
);

integrationTest(
  'the report shows leaders, cut links and replaced log entries',
  { skip: withoutChromium },
  async (t) => {
    const run = copyOfRun(t);
    runInProcess(reportCommand, run);
    const browser = Chromium.launch();
    t.after(() => browser.close());
    const url = pathToFileURL(join(run, 'report.html')).href;
    const page = await browser.open(url, { width: 390, height: 900, scheme: 'dark' });
    const count = (selector: string) =>
      page.evaluate(`document.querySelectorAll('${selector}').length`);
    const sentence = (words: string): string =>
      `[...document.querySelectorAll('#story li')].find((it) => it.textContent.includes('${words}'))`;
    for (const fold of ['#cluster', '#metrics']) await page.click(`${fold} summary`);
    await page.until(`document.querySelector('#graphs canvas[width]')`);
    assert.equal(await count('#picture .cut'), 4);
    assert.equal(await count('#graphs canvas[width]'), 7);
    await page.evaluate(`${sentence('n1 was elected in term 2, after 196 ms')}.firstChild.click()`);
    assert.equal(await count('[data-tip^="n2: deposed leader"]'), 1);
    await page.evaluate(
      `${sentence('2 uncommitted entries of n2 were replaced')}.firstChild.click()`,
    );
    assert.notEqual(await count('#logs [data-node=n2] .replaced'), 0);
    assert.equal(await page.overflow(), 0);
    assert.deepEqual(page.errors, []);
    const guide = await browser.open(
      await page.evaluate(`${sentence('replaced')}.querySelector('a').href`),
    );
    assert.match(
      await guide.evaluate(`document.querySelector(':target').textContent`),
      /consistency check/,
    );
  },
);

integrationTest(
  'under the harness, a node writes metric samples across restarts, and keeps them out of its log',
  {},
  async () => {
    const flags = [
      '--node-count',
      '3',
      '--time-limit',
      '4',
      '--rate',
      '50',
      '--nemesis',
      'kill',
      '--nemesis-interval',
      '1',
    ];
    const hasRestart: RunPredicate = (ended) =>
      / restarted in term \d/.test(readFileSync(join(resultsOf(ended), 'report.html'), 'utf8'));
    const ended = await runHarnessUntil(linKvProgram, flags, [], hasRestart);
    assert.ok(hasRestart(ended));
    assert.doesNotMatch(
      readFileSync(join(resultsOf(ended), 'node-logs/n0.log'), 'utf8'),
      /commitIndex/,
    );
  },
);
