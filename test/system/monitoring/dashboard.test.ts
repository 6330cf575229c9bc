/** The dashboard can be imported, and uses only existing metrics. */

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { integrationTest } from '../../support/tiers.ts';
import { dashboard, expressions, type Panel } from './dashboard.ts';
import { familyOf, metricNamesOf } from './families.ts';
import { promtool, withoutPrometheus } from './tools.ts';

test('dashboard panels have unique IDs and do not overlap', () => {
  const { panels } = dashboard;
  assert.equal(new Set(panels.map(({ id }) => id)).size, panels.length);
  const taken = new Map<string, string>();
  for (const { title, gridPos } of panels) {
    const { x, y, w, h } = gridPos;
    assert.ok(x >= 0 && w > 0 && x + w <= 24 && h > 0, `${title} is outside the grid`);
    for (let column = x; column < x + w; column++) {
      for (let line = y; line < y + h; line++) {
        const cell = `${column},${line}`;
        assert.equal(taken.get(cell), undefined, `${title} overlaps ${taken.get(cell)} at ${cell}`);
        taken.set(cell, title);
      }
    }
  }
});

test('every dashboard panel has a description and a unit, and uses the selected data source', () => {
  const isRow = ({ type }: Panel): boolean => type === 'row';
  assert.ok(dashboard.panels.filter(isRow).length >= 7);
  for (const panel of dashboard.panels.filter((each) => !isRow(each))) {
    const { title, description = '', datasource, targets = [], fieldConfig } = panel;
    assert.notEqual(description, '', title);
    assert.notEqual(fieldConfig?.defaults.unit ?? '', '', title);
    assert.ok(targets.length > 0, title);
    assert.equal(new Set(targets.map(({ refId }) => refId)).size, targets.length, title);
    for (const each of [datasource, ...targets.map((target) => target.datasource)]) {
      assert.equal(each?.uid, '$' + '{datasource}', title);
    }
  }
  assert.equal(dashboard.id, null, 'Grafana assigns the ID on import');
  assert.ok(dashboard.schemaVersion >= 38, 'expected the schema version of Grafana 10 or later');
});

test('stat panels query only the present, so that they show no former leader or outdated value', () => {
  const stats = dashboard.panels.filter(({ type }) => type === 'stat');
  assert.ok(stats.length > 0);
  for (const { title, targets = [] } of stats) {
    for (const { instant, range } of targets) assert.ok(instant && !range, title);
  }
});

test('state timelines are not coloured by thresholds, which would replace the names of the states', () => {
  const timelines = dashboard.panels.filter(({ type }) => type === 'state-timeline');
  assert.ok(timelines.length > 0);
  for (const { title, fieldConfig } of timelines) {
    assert.notEqual(fieldConfig?.defaults.color.mode, 'thresholds', title);
  }
});

test('the dashboard has variables for the data source, cluster and node', () => {
  const variables = dashboard.templating.list.map(({ name, type }) => `${name}: ${type}`);
  assert.deepEqual(variables, ['datasource: datasource', 'job: query', 'node: query']);
  for (const { name, definition } of dashboard.templating.list.slice(1)) {
    assert.match(definition ?? '', new RegExp(`label_values\\(.*, ${name}\\)`));
  }
});

test('dashboard queries use only metrics that nodes export', () => {
  for (const expression of expressions()) {
    const names = metricNamesOf(expression);
    assert.ok(names.length > 0, expression);
    for (const name of names) {
      assert.ok(name === 'up' || familyOf(name) !== undefined, `${name} in ${expression}`);
    }
    assert.match(expression, /job="raftwright"/);
    assert.doesNotMatch(expression, /\$/, 'a Grafana variable was not substituted');
  }
});

integrationTest('Prometheus can parse every dashboard query', { skip: withoutPrometheus }, () => {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-dashboard-'));
  const file = join(directory, 'rules.json'); // JSON is YAML
  const rules = expressions().map((expr, position) => ({ record: `panel:${position}`, expr }));
  writeFileSync(file, JSON.stringify({ groups: [{ name: 'dashboard', rules }] }));
  const { isSuccess, output } = promtool('check', 'rules', file);
  rmSync(directory, { recursive: true });
  assert.ok(isSuccess, output);
  assert.match(output, new RegExp(`${rules.length} rules found`));
});
