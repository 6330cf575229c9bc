/** Tests the partitions inferred from link states. In the fixtures, `>` is a working link, `x` cut and `.` unused. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { noGraphs } from '../../../src/observe/pages/cluster/graphs.ts';
import { type ClusterHistory, stateOf } from '../../../src/observe/pages/cluster/history.ts';
import { partitionsOf } from '../../../src/observe/pages/cluster/partitions.ts';
import { withRelaying } from '../../../src/observe/pages/cluster/relaying.ts';
import { someSample } from '../samples/recorded.ts';

function historyOf(...steps: string[][]): ClusterHistory {
  const nodes = steps[0]?.map((_, position) => `n${position}`) ?? [];
  const links = steps.map((marks, step) => ({ atMs: 500 * step, marks }));
  return { nodes, links, states: [], story: [], graphs: noGraphs };
}

const minorityOf = (history: ClusterHistory) =>
  partitionsOf(
    history,
    history.nodes.map(() => []),
  )[0]?.minority;

test('a single cut link marks neither of its ends as cut off', () => {
  assert.deepEqual(minorityOf(historyOf(['.x>', 'x..', '>..'])), []);
});

test('traffic from just before a leader was isolated does not make its followers appear cut off', () => {
  const history = historyOf(['.xxxx', '>....', '>....', 'x....', 'x....']);
  assert.deepEqual(minorityOf(history), ['n0']);
});

test('the cluster view mentions relaying only for a leader that commits entries without two-way links to a majority', () => {
  const lessonsFor = (marks: string[], commitIndex: number, atMs = 500): string[] => {
    const first = {
      ...stateOf(someSample, 0),
      role: 'leader',
      atMs,
      lastIndex: 5,
      commitIndex: 4,
    } as const;
    const states = [[first, { ...first, atMs: atMs + 500, lastIndex: 9, commitIndex }]];
    return withRelaying({ ...historyOf(marks), states }).story.map(({ lesson }) => lesson);
  };
  const ring = ['.>x', 'x.>', '>x.'];
  assert.deepEqual(lessonsFor(ring, 6), ['relaying']);
  assert.deepEqual(lessonsFor(ring, 5), []);
  assert.deepEqual(lessonsFor(['.>x', '>.x', 'xx.'], 6), []);
  const minorityOfTwo = ['.>xxx', '>.xxx', 'xx.>>', 'xx>.>', 'xx>>.'];
  assert.deepEqual(lessonsFor(minorityOfTwo, 6), []);
  assert.deepEqual(lessonsFor(ring, 6, 0), [], 'the commit may predate the partition');
});
