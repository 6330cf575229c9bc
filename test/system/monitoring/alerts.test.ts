/** Checks monitoring/alerts.yml with Prometheus' own tool. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { repositoryFile } from '../../support/process.ts';
import { integrationTest } from '../../support/tiers.ts';
import { familyOf, metricNamesOf } from './families.ts';
import { promtool, withoutPrometheus } from './tools.ts';

const rules = readFileSync(repositoryFile('monitoring/alerts.yml'), 'utf8');
const tests = readFileSync(repositoryFile('monitoring/alerts.test.yml'), 'utf8');

interface Alert {
  readonly name: string;
  readonly text: string;
  readonly expression: string;
}

const alerts: readonly Alert[] = rules
  .split(/^ {6}- alert: /m)
  .slice(1)
  .map((text) => ({
    name: text.split('\n')[0] ?? '',
    text,
    expression: /expr: ([\s\S]*?)\n {8}(?:for|labels):/.exec(text)?.[1]?.replace('|-', '') ?? '',
  }));

/** Returns the text of a YAML field, whether it is on one line or folded over several. */
function field(text: string, name: string): string {
  const [, value = ''] = new RegExp(`${name}: ([^\\n]*(?:\\n {12}[^\\n]*)*)`).exec(text) ?? [];
  return value;
}

integrationTest(
  'promtool accepts the Prometheus configuration and the alert rules',
  { skip: withoutPrometheus },
  () => {
    for (const args of [
      ['config', repositoryFile('monitoring/prometheus.yml')],
      ['rules', repositoryFile('monitoring/alerts.yml')],
    ]) {
      const { isSuccess, output } = promtool('check', ...args);
      assert.ok(isSuccess, output);
    }
  },
);

integrationTest(
  'each alert fires when it should and is silent when it should not',
  {
    skip: withoutPrometheus,
  },
  () => {
    const { isSuccess, output } = promtool(
      'test',
      'rules',
      repositoryFile('monitoring/alerts.test.yml'),
    );
    assert.ok(isSuccess, output);
  },
);

test('every alert has a test that it fires, and every delayed alert a test that it does not fire early', () => {
  assert.ok(alerts.length >= 15);
  for (const { name } of alerts) {
    const alertQuery = `- expr: 'ALERTS{alertname="${name}",alertstate="firing"}'\n        eval_time: \\w+\n`;
    assert.match(tests, new RegExp(`${alertQuery}        exp_samples:\n          - labels`), name);
    if (!/^ {8}for:/m.test(alerts.find((alert) => alert.name === name)?.text ?? '')) continue;
    assert.match(tests, new RegExp(`${alertQuery}        exp_samples: \\[\\]`), name);
  }
});

test('every alert has a severity, a summary and a description', () => {
  for (const { name, text } of alerts) {
    assert.match(name, /^Raftwright[A-Z]/);
    assert.match(text, /labels: \{severity: (critical|warning|info)\}/, name);
    assert.match(field(text, 'summary'), /\{\{ \$labels\.(job|node) \}\}/, name);
    assert.ok(field(text, 'description').length > 60, `the description of ${name} is too short`);
  }
});

/** Whether `metric` is documented as specific to the store or to the library. */
function isSpecificMetric(metric: string): boolean {
  const page = `docs/${/^(raftwright|etcd)_/.test(metric) ? 'store' : 'library'}/monitoring.md`;
  return readFileSync(repositoryFile(page), 'utf8').includes(`\`${metric}\``);
}

test('alert expressions use only metrics that nodes export', () => {
  for (const { name, expression } of alerts) {
    const names = metricNamesOf(expression);
    assert.ok(names.length > 0, `${name}: ${expression}`);
    for (const metric of names) {
      assert.ok(
        metric === 'up' ||
          rules.includes(`- record: ${metric}\n`) ||
          isSpecificMetric(metric) ||
          familyOf(metric) !== undefined,
        `${name} reads ${metric}`,
      );
    }
  }
});

test('alert descriptions mention only existing metrics', () => {
  for (const [word] of rules.matchAll(/\b(?:raft|kv|process|nodejs|maelstrom)_[a-z0-9_]+\b/g)) {
    assert.ok(familyOf(word) ?? familyOf(`${word}_sum`) ?? isSpecificMetric(word), word);
  }
});
