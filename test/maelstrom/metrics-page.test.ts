/** docs/maelstrom/metrics.md lists every metric family. `UPDATE=1`, or `make metrics`, writes its tables. */

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { repositoryFile } from '../support/process.ts';
import { fullRegistry, renderTables } from './metrics-page.ts';

const page = repositoryFile('docs/maelstrom/metrics.md');
const marker = '<!-- What follows is written by `make metrics`. -->\n\n';

test('docs/maelstrom/metrics.md lists exactly the metric families of a node', () => {
  const [head = '', ...rest] = readFileSync(page, 'utf8').split(marker);
  assert.equal(rest.length, 1, `expected exactly one marker before the tables: ${marker}`);
  const text = head + marker + renderTables(fullRegistry().collect());
  if (process.env['UPDATE'] === '1') writeFileSync(page, text);
  assert.equal(
    readFileSync(page, 'utf8'),
    text,
    'docs/maelstrom/metrics.md is out of date: run make metrics',
  );
});

test("every metric's help text is a complete sentence", () => {
  for (const { name, help } of fullRegistry().families()) {
    assert.match(help, /^[A-Z0-9].*\.$/, name);
    assert.ok(help.length <= 400, `${name}: help text is too long (${help.length} characters)`);
  }
});

test('counters export all known label values as 0 from the start', () => {
  // Peer labels are known only after startup, and the registry's own counters are labelled by family.
  const isDynamic = (label: string): boolean => label === 'peer' || label === 'family';
  for (const family of fullRegistry().collect()) {
    if (family.type !== 'counter' || family.labels.some(isDynamic)) continue;
    if (family.name === 'process_cpu_seconds_total') continue;
    if (family.name === 'kv_duplicate_requests_total') continue; // absent until the state machine exists
    assert.ok(family.samples.length >= 1, family.name);
    for (const { labels, value } of family.samples)
      assert.equal(value, 0, `${family.name} ${labels}`);
  }
});

test('metrics use seconds and bytes, and declare their unit', () => {
  for (const { name, unit } of fullRegistry().families()) {
    for (const known of ['seconds', 'bytes']) {
      if (new RegExp(`_${known}(_total)?$`).test(name)) assert.equal(unit, known, name);
    }
    assert.doesNotMatch(name, /_(ms|milliseconds|minutes|kb|kilobytes)(_|$)/);
  }
});
