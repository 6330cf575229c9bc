/** Checks that docs/testing/transactions.md and reports.md match the checker's output. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import {
  anomalyNames,
  modelNames,
  ruledOutBy,
} from '../../../../../src/lab/check/checker/transactions/models.ts';
import { repositoryFile } from '../../../../support/process.ts';
import { everyOrderReport, exampleReports } from './report-examples.ts';

const page = readFileSync(repositoryFile('docs/testing/transactions.md'), 'utf8');
const examples = readFileSync(
  repositoryFile('test/lab/check/checker/transactions/reports.md'),
  'utf8',
);

const fenced = (report: string | undefined): string => `\`\`\`\n${report}\n\`\`\`\n`;

test('reports.md contains the exact report for every anomaly', () => {
  const reports = exampleReports();
  // One example represents all process-order anomalies.
  const isShown = (name: string): boolean =>
    !name.endsWith('-process') || name === 'G-single-process';
  for (const name of anomalyNames.filter(isShown)) {
    const report = reports.get(name);
    assert.ok(report !== undefined, `missing example of ${name}`);
    assert.ok(examples.includes(fenced(report)), `reports.md lacks:\n${report}`);
  }
});

test('reports.md shows the exact report for a history that has a cycle under every possible write order', () => {
  assert.ok(examples.includes(fenced(everyOrderReport())), everyOrderReport());
});

test('transactions.md explains every anomaly, and quotes one report exactly', () => {
  for (const name of anomalyNames) {
    assert.ok(page.includes(`\n| ${name.replace(/-(process|realtime)$/, '')} | `), name);
  }
  assert.ok(page.includes(fenced(exampleReports().get('G-single-realtime'))));
});

test('transactions.md lists the anomalies that each consistency model forbids', () => {
  const rows = new Map<string, readonly [ruledOut: string, includes: string]>();
  for (const [, name = '', ruledOut = '', includes = ''] of page.matchAll(
    /^\| `([\w-]+)` \|([^|]*)\|([^|]*)\|$/gm,
  )) {
    rows.set(name, [ruledOut, includes]);
  }
  const documented = (name: string): readonly string[] => {
    const [ruledOut = '', includes = ''] = rows.get(name) ?? [];
    const direct = ruledOut.split(',').map((it) => it.trim());
    const others = Array.from(includes.matchAll(/`([^`]+)`/g), ([, it = '']) => it);
    return [...direct.filter((it) => it !== ''), ...others.flatMap(documented)];
  };
  for (const name of modelNames) {
    assert.deepEqual(
      [...new Set(documented(name))].toSorted(),
      [...ruledOutBy(name)].toSorted(),
      name,
    );
  }
});
