import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  makeTopology,
  type TopologyName,
  topologyNames,
} from '../../../../src/lab/check/workloads/topology.ts';

/** Formats a topology compactly, listing each node's neighbours as digits. */
function formatTopology(name: TopologyName, count: number): string {
  const nodes = Array.from({ length: count }, (_, at) => String(at));
  const topology = makeTopology(name, nodes);
  return nodes.map((node) => [...(topology[node] ?? [])].sort().join('')).join(' ');
}

test('makeTopology builds line, grid, tree and fully connected topologies', () => {
  assert.equal(formatTopology('line', 4), '1 02 13 2');
  assert.equal(formatTopology('grid', 9), '13 024 15 046 1357 248 37 468 57');
  assert.equal(formatTopology('grid', 5), '13 024 1 04 13', 'the last row is not full');
  assert.equal(formatTopology('tree2', 7), '12 034 056 1 1 2 2');
  assert.equal(formatTopology('tree', 7), formatTopology('tree2', 7));
  assert.equal(formatTopology('tree3', 6), '123 045 0 0 1 1');
  assert.equal(formatTopology('tree4', 6), '1234 05 0 0 0 1');
  assert.equal(formatTopology('total', 3), '12 02 01');
});

test('every topology is connected, is symmetric, and includes every node', () => {
  for (const name of topologyNames) {
    // A single-node line topology is empty, and omits even that node.
    assert.deepEqual(makeTopology(name, ['n0']), name === 'line' ? {} : { n0: [] });
    for (let count = 2; count <= 30; count++) {
      const nodes = Array.from({ length: count }, (_, at) => `n${at}`);
      const topology = makeTopology(name, nodes);
      assert.deepEqual(Object.keys(topology), nodes);
      const reached = new Set(['n0']);
      for (const node of reached) {
        for (const neighbour of topology[node] ?? []) {
          assert.ok(topology[neighbour]?.includes(node), `${name} of ${count}`);
          reached.add(neighbour);
        }
      }
      assert.equal(reached.size, count, `${name} of ${count}`);
    }
  }
});
