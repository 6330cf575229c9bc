import assert from 'node:assert/strict';
import { test } from 'node:test';
import { describeGrudge } from '../../../../src/lab/model/faults/nemesis.ts';
import { randomPartition } from '../../../../src/lab/model/faults/partitions.ts';
import type { Grudge } from '../../../../src/lab/model/network/maelstrom-network.ts';
import { Rng } from '../../../../src/lab/model/rng.ts';

const names = (count: number) => Array.from({ length: count }, (_, position) => `n${position}`);

/** For each node, the nodes that it receives from, including itself. */
function reachableSenders(grudge: Grudge, nodes: readonly string[]): string[][] {
  return nodes.map((node) => nodes.filter((other) => !grudge.get(node)?.has(other)));
}

/** The sizes of the groups into which a partition splits the nodes. */
function groupSizes(grudge: Grudge, nodes: readonly string[]): number[] {
  const groups = new Set(reachableSenders(grudge, nodes).map((group) => group.join()));
  return [...groups].map((group) => group.split(',').length).sort();
}

test('partition shapes split clusters of three to nine nodes into groups of the expected sizes', () => {
  const table: [size: number, one: number[], majority: number[], minorityThird: number[]][] = [
    [3, [1, 2], [1, 2], [3]],
    [4, [1, 3], [2, 2], [1, 3]],
    [5, [1, 4], [2, 3], [1, 4]],
    [7, [1, 6], [3, 4], [2, 5]],
    [9, [1, 8], [4, 5], [2, 7]],
  ];
  for (const [size, one, majority, minorityThird] of table) {
    const nodes = names(size);
    for (let seed = 0; seed < 20; seed++) {
      const partitionFor = (shape: Parameters<typeof randomPartition>[0]) =>
        groupSizes(randomPartition(shape, nodes, new Rng(seed)), nodes);
      assert.deepEqual(partitionFor('one'), one);
      assert.deepEqual(partitionFor('majority'), majority);
      assert.deepEqual(partitionFor('minority-third'), minorityThird);
    }
  }
});

test('in a majorities-ring partition, each node receives messages from a different majority', () => {
  for (const size of [3, 5, 7, 9]) {
    const nodes = names(size);
    for (let seed = 0; seed < 20; seed++) {
      const views = reachableSenders(
        randomPartition('majorities-ring', nodes, new Rng(seed)),
        nodes,
      );
      for (const view of views) assert.ok(view.length > size / 2, `${size}: ${view}`);
      if (size <= 5) {
        assert.equal(new Set(views.map((view) => view.join())).size, size);
        for (const view of views) assert.equal(view.length, Math.floor(size / 2) + 1);
      }
    }
  }
});

test('a three-node ring partition has only one-way links, but stays connected', () => {
  const nodes = names(3);
  for (let seed = 0; seed < 20; seed++) {
    const grudge = randomPartition('majorities-ring', nodes, new Rng(seed));
    const hears = (node: string, other: string) => !grudge.get(node)?.has(other);
    for (const [a, b] of [
      ['n0', 'n1'],
      ['n1', 'n2'],
      ['n0', 'n2'],
    ] as const) {
      assert.notEqual(hears(a, b), hears(b, a));
    }
  }
});

test('the partitioned nodes differ between seeds, and repeat for the same seed', () => {
  const nodes = names(5);
  const partitionFor = (seed: number) =>
    describeGrudge(randomPartition('one', nodes, new Rng(seed)), nodes);
  const distinct = new Set(Array.from({ length: 50 }, (_, seed) => partitionFor(seed)));
  assert.equal(distinct.size, 5);
  assert.equal(partitionFor(7), partitionFor(7));
});

test('describeGrudge summarizes a partition by its groups, or by which nodes can reach each other', () => {
  const nodes = names(3);
  const cut = new Map([
    ['n0', new Set(['n1', 'n2'])],
    ['n1', new Set(['n0'])],
    ['n2', new Set(['n0'])],
  ]);
  assert.equal(describeGrudge(cut, nodes), 'n0 | n1 n2');
  assert.equal(describeGrudge(new Map(), nodes), 'nobody is cut off');
  assert.equal(
    describeGrudge(new Map([['n0', new Set(['n1'])]]), nodes),
    'n0 hears n2, n1 hears n0 n2, n2 hears n0 n1',
  );
  assert.equal(
    describeGrudge(new Map([['n0', new Set(['n1'])]]), names(25)),
    'each node hears 23 to 24 of the 24 others',
  );
});
