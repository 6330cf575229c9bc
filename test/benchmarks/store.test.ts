import assert from 'node:assert/strict';
import { test } from 'node:test';
import { summaryTable, table } from './benchmark.ts';
import { withMarkedText, withSection } from './page.ts';
import { settle } from './settle.ts';
import { type MeasuredRound, mainThreadTable, resultTable } from './store-results.ts';

const roundsOf = (
  waitsMs: readonly number[],
  cpuMs: number,
  failures: string[] = [],
): MeasuredRound[] => [
  {
    waitsMs,
    cpuMs,
    mainThreadsMs: [cpuMs / 8, cpuMs / 2],
    failures,
    elapsedMs: 1000,
    memoryBytes: 1e6,
  },
];

test('benchmark ratios exceed 1 when raftwright is better, and fixed-rate workloads compare latency', () => {
  const text = resultTable([
    { name: 'busy', isPaced: false, own: roundsOf([1, 3], 1), peer: roundsOf([5], 4, ['lost']) },
    { name: 'calm', isPaced: true, own: roundsOf([8], 1), peer: roundsOf([1], 2) },
  ]);
  const rows = text.split('\n').slice(2, 5);
  assert.deepEqual(
    rows.map((row) => row.split(' | ').slice(1, 3)),
    [
      ['2.00', '8.00'],
      ['0.13', '2.00'],
      ['**0.50**', '**4.00**'],
    ],
  );
  assert.match(text, /Failed operations in busy: 0 \/ 1\.$/);
});

test('benchmark ratios compare only rounds of the same run', () => {
  const own = [...roundsOf([1], 1), ...roundsOf([1], 10)];
  const peer = [...roundsOf([1], 2), ...roundsOf([1], 30)];
  const text = resultTable([{ name: 'busy', isPaced: false, own, peer }]);
  assert.ok(text.includes('| busy | 1.00 | 2.00 to 3.00 |'), text);
});

test('the benchmark derives its throughput bound from the busiest main thread', () => {
  const own = roundsOf([1, 1], 1);
  const text = mainThreadTable([{ name: 'busy', isPaced: false, own, peer: own }]);
  assert.equal(text.split('\n').at(-1), '| busy | 250 | 4,000 |');
});

test('the CPU time of a benchmark round includes background work until the members are idle', async () => {
  const members = { cpuMs: 1000 };
  const periods = [900, 300, 20];
  const wait = async (): Promise<void> => {
    members.cpuMs += periods.shift() ?? 500;
  };
  assert.equal(await settle(members, wait), 2200);
  await assert.rejects(settle(members, wait), /still busy 120 s after the load/);
});

test('withSection replaces only the section with the same heading, or appends a new one', () => {
  const page =
    '# Page\n\n## Store as it grows\n\na\n\n## Store\n\nb\n\n### Part\n\nc\n\n## Last\n\nd\n';
  assert.equal(withSection(page, '## Store\n\nnew\n'), page.replace('b\n\n### Part\n\nc', 'new'));
  assert.equal(withSection(page, '## Other\n\ne\n'), `${page}\n## Other\n\ne\n`);
});

test('withMarkedText replaces only the text between the markers of its command', () => {
  const page = (text: string): string =>
    `<!-- other -->\n\na\n\n<!-- end -->\n\n<!-- make -->\n\n${text}\n\n<!-- end -->\n\nb\n`;
  assert.equal(withMarkedText(page('old'), 'make', 'new'), page('new'));
  assert.throws(() => withMarkedText(page('old'), 'absent', 'new'), /lacks the markers/);
  assert.throws(() => withMarkedText('<!-- make -->\n', 'make', 'new'), /lacks the markers/);
});

test('a benchmark summary table has the selected columns, and the whole table is printed', () => {
  const rows = [
    ['a', 'b', 'c'],
    [1, 2, 3],
  ];
  const printed: string[] = [];
  const print = (line: string): void => void printed.push(line);
  assert.equal(summaryTable(rows, ['c', 'a'], print), '| c | a |\n|---|---|\n| 3 | 1 |');
  assert.deepEqual(printed, [table(rows)]);
  assert.throws(() => summaryTable(rows, ['d'], print), /no column "d"/);
});
