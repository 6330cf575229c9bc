import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { repositoryFile } from '../support/process.ts';
import { alternate, comparisonCells } from './comparison.ts';
import { etcdRaft } from './etcd-raft.ts';
import { withMarkedText } from './page.ts';

test('compared programs take turns to go first, and keep their own results', async () => {
  let count = 0;
  assert.deepEqual(await alternate(3, async () => ++count), { own: [1, 4, 5], peer: [2, 3, 6] });
});

test('the ratio of two medians exceeds 1 when raftwright is better, for rates and for latencies', () => {
  const samples = { own: [9000, 2000, 1000], peer: [500, 1, 600] };
  const cells = (better: 'higher' | 'lower'): string[] =>
    comparisonCells({ name: 'metric', digits: 0, better }, samples);
  assert.deepEqual(cells('higher'), ['2,000', '500', '4.00']);
  assert.deepEqual(cells('lower'), ['2,000', '500', '0.25']);
});

test("the README has the markers for the comparison with etcd's Raft", () => {
  const readme = readFileSync(repositoryFile('README.md'), 'utf8');
  assert.doesNotThrow(() => withMarkedText(readme, `make bench ARGS=${etcdRaft.name}`, 'table'));
});
