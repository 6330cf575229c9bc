/** The time series of the live page, computed from consecutive scrapes. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Registry } from '../../../src/observe/metrics/registry.ts';
import { textFormat } from '../../../src/observe/metrics/text-format.ts';
import { parseMetrics } from '../../../src/observe/pages/browser/live/prometheus-text.ts';
import { StatusHistory } from '../../../src/observe/pages/browser/live/status-history.ts';
import {
  Line,
  maxPoints,
  type Source,
} from '../../../src/observe/pages/browser/live/time-series.ts';
import type { LiveStatus } from '../../../src/observe/pages/live-status.ts';
import { logColumns } from '../../../src/observe/pages/log-columns.ts';
import { quantileOf } from '../../../src/observe/pages/quantile.ts';

test('parseMetrics round-trips the Prometheus text format', () => {
  const registry = new Registry();
  registry.gauge({ name: 'raft_term', help: 'Of "this".\nTerm.' }).set(7);
  const odd = 'a "b" \\ {c}, d="e"\n,';
  registry
    .counter({ name: 'kv_total', help: 'x', labels: ['op', 'code'] })
    .labels(odd, '')
    .inc(3);
  registry.histogram({ name: 'kv_seconds', help: 'x', upperBounds: [0.001, 1] }).observe(0.5);
  registry.gauge({ name: 'kv_low', help: 'x' }).set(Number.NEGATIVE_INFINITY);
  const scrape = parseMetrics(textFormat.encode(registry.collect()));
  const plain = (name: string) =>
    scrape.get(name)?.map(({ labels, value }) => [{ ...labels }, value]);
  assert.deepEqual(plain('raft_term'), [[{}, 7]]);
  assert.deepEqual(plain('kv_total'), [[{ op: odd, code: '' }, 3]]);
  assert.deepEqual(plain('kv_seconds_bucket'), [
    [{ le: '0.001' }, 0],
    [{ le: '1' }, 1],
    [{ le: '+Inf' }, 1],
  ]);
  assert.deepEqual(plain('kv_low'), [[{}, Number.NEGATIVE_INFINITY]]);
});

test('parseMetrics skips lines that are not samples', () => {
  const text = ['', '# EOF', 'not a sample', '{} 1', 'a{b="c} 1', 'a 1 1234567', '__proto__ 3'];
  const scrape = parseMetrics(text.join('\n'));
  assert.equal(scrape.get('a')?.at(-1)?.value, 1);
  assert.equal(scrape.get('__proto__')?.[0]?.value, 3);
});

function valuesOf(source: Source, scrapes: readonly string[]): (number | null)[] {
  const line = new Line(source);
  for (const [second, text] of scrapes.entries()) line.add(parseMetrics(text), 1000 * second);
  return line.points.map(({ value }) => value);
}

test("a plotted rate is a counter's increase per second, and has a gap if the counter was reset or is missing", () => {
  const source: Source = { kind: 'rate', family: 'a_total' };
  const scrapes = ['a_total{x="1"} 5\na_total{x="2"} 5', 'a_total 30', 'a_total 30', 'a_total 4'];
  assert.deepEqual(valuesOf(source, [...scrapes, 'a_total 6', '', 'a_total 9']), [
    ...[null, 20, 0, null, 2],
    ...[null, null],
  ]);
});

test('a plotted rate can be filtered by labels', () => {
  const source: Source = {
    kind: 'rate',
    family: 'a_total',
    where: ({ code }) => code === 'ok',
  };
  const scrape = (ok: number, other: number) =>
    `a_total{code="ok"} ${ok}\na_total{code="11"} ${other}`;
  assert.deepEqual(valuesOf(source, [scrape(1, 1), scrape(4, 9)]), [null, 3]);
});

test('a quantile is interpolated linearly within its bucket, as in Prometheus', () => {
  const buckets = [
    [1, 10],
    [2, 10],
    [4, 20],
    [Number.POSITIVE_INFINITY, 20],
  ] as const;
  assert.equal(quantileOf(buckets, 0.25), 0.5);
  assert.equal(quantileOf(buckets, 0.5), 1);
  assert.equal(quantileOf(buckets, 0.75), 3);
  assert.equal(quantileOf(buckets, 1), 4);
  const beyond = [[1, 1] as const, [Number.POSITIVE_INFINITY, 100] as const];
  assert.equal(quantileOf(beyond, 0.99), 1, 'a quantile is capped at the last finite bound');
  assert.equal(quantileOf([[1, 0]], 0.5), null);
  assert.equal(quantileOf([], 0.5), null);
});

test('a plotted quantile covers the last ten seconds, and resets when the node restarts', () => {
  const source: Source = { kind: 'quantile', family: 'a', quantile: 0.5 };
  const scrape = (below: number, all: number) =>
    `a_bucket{le="1"} ${below}\na_bucket{le="2"} ${all}\na_bucket{le="+Inf"} ${all}`;
  const quiet = Array.from({ length: 12 }, () => scrape(10, 20));
  const values = valuesOf(source, [scrape(0, 0), scrape(10, 20), ...quiet, scrape(2, 2)]);
  assert.deepEqual(values.slice(0, 3), [null, 1, 1]);
  assert.equal(values.at(-2), null, 'no observations in the last ten seconds');
  assert.equal(values.at(-1), null, 'decreasing counts mean that the node restarted');
  // 1,000 fast observations predate the gap in scrapes, and 10 slow ones were made after scraping resumed.
  const [before, after] = [scrape(1000, 1000), scrape(1000, 1010)];
  assert.deepEqual(
    valuesOf(source, ['', before, after]),
    [null, null, 1.5],
    'a newly opened page ignores earlier observations',
  );
  assert.deepEqual(valuesOf(source, [before, '', before, after]).slice(1), [null, null, 1.5]);
});

test('a time series keeps only five minutes, however long the page is open', () => {
  const values = valuesOf(
    { kind: 'value', family: 'a' },
    Array.from({ length: 3 * maxPoints }, (_, second) => `a ${second}`),
  );
  assert.equal(values.length, maxPoints);
  assert.equal(values.at(-1), 3 * maxPoints - 1);
});

test("the node page's log columns cover all indexes, and separate the entries whose status differs", () => {
  const own = { lastIndex: 5e8 + 90, durableIndex: 5e8 + 60, commitIndex: 5e8, appliedIndex: 17 };
  const progress = { leader: 'n0', matchIndex: 1000, nextIndex: 1100, mode: 'probe' };
  const logs = [
    { node: 'n0', role: 'leader', terms: [], ...own },
    { node: 'n1', role: '', terms: [], lastIndex: 1000, commitIndex: 5e8, progress },
  ];
  assert.deepEqual(
    logColumns(logs, 1000).map(({ lastIndex }) => lastIndex),
    [17, 1000, 1099, 1100, 5e8, 5e8 + 60, 5e8 + 90],
  );
});

const statusOf = (fields: Partial<LiveStatus>): LiveStatus =>
  ({ node: 'n0', startedMs: 1000, nowMs: 2000, roleChanges: [], ...fields }) as LiveStatus;
const change = (atMs: number) =>
  ({ atMs, role: 'follower', term: 1, leader: null, reason: 'started' }) as const;

test('the node page keeps its record of unresponsive periods and role changes when the node restarts', () => {
  const history = new StatusHistory();
  history.recordNoResponse();
  assert.equal(history.silentSinceMs, null, 'no outage is recorded before the first response');
  history.recordResponse(statusOf({ roleChanges: [change(1000)] }), 500);
  assert.equal(history.nodeMs(700), 2200);
  history.recordNoResponse();
  history.recordNoResponse();
  assert.equal(history.silentSinceMs, 2000);
  history.recordResponse(
    statusOf({ startedMs: 9000, nowMs: 9500, roleChanges: [change(9000)] }),
    8000,
  );
  assert.equal(history.silentSinceMs, null);
  assert.deepEqual(history.silences, [{ fromMs: 2000, toMs: 9500 }]);
  assert.deepEqual(
    history.changes.map(({ atMs }) => atMs),
    [1000, 9000],
  );
});

test('the node page resets its history when a different node takes over the port', () => {
  const history = new StatusHistory();
  history.recordResponse(statusOf({ roleChanges: [change(1000)] }), 0);
  history.recordNoResponse();
  history.recordResponse(statusOf({ node: 'n7', roleChanges: [change(5000)] }), 0);
  assert.deepEqual(
    history.changes.map(({ atMs }) => atMs),
    [5000],
  );
  assert.deepEqual(history.silences, []);
});

test('the history of the node page is bounded', () => {
  const history = new StatusHistory();
  for (let incarnation = 1; incarnation <= 500; incarnation++) {
    const roleChanges = [change(incarnation), change(incarnation + 0.5)];
    history.recordResponse(
      statusOf({ startedMs: incarnation, nowMs: incarnation, roleChanges }),
      incarnation,
    );
    history.recordNoResponse();
  }
  assert.ok(history.changes.length <= 512);
  assert.ok(history.silences.length <= 64);
});
