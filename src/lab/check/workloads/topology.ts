/** The topologies that Maelstrom offers to nodes. */

export const topologyNames = ['line', 'grid', 'tree', 'tree2', 'tree3', 'tree4', 'total'] as const;
export type TopologyName = (typeof topologyNames)[number];

/** The neighbours of each node. */
export type Topology = { readonly [node: string]: readonly string[] };

/**
 * Returns the neighbours of each node in the named topology:
 *
 * - `line`: the previous and the next node (for a single node, the result is empty);
 * - `grid`: rows of ⌈√n⌉ nodes, with the neighbours left, right, above and below;
 * - `tree2`, `tree3`, `tree4`: trees with 2, 3 or 4 children per node, filled level by level; `tree` is `tree2`;
 * - `total`: all other nodes.
 */
export function makeTopology(name: TopologyName, nodes: readonly string[]): Topology {
  if (name === 'line' && nodes.length === 1) return {};
  const neighboursOf = neighbourPositions(name, nodes.length);
  return Object.fromEntries(
    nodes.map((node, position) => [
      node,
      neighboursOf(position).flatMap((neighbour) => nodes[neighbour] ?? []),
    ]),
  );
}

/**
 * Returns a function that maps a node's index to its neighbours' indexes. The caller must drop indexes that are out of
 * range.
 */
function neighbourPositions(
  name: TopologyName,
  count: number,
): (position: number) => readonly number[] {
  switch (name) {
    case 'line':
      return (position) => [position - 1, position + 1];
    case 'grid': {
      const side = Math.ceil(Math.sqrt(count));
      return (position) => [
        position + side,
        position - side,
        ...(position % side < side - 1 ? [position + 1] : []),
        ...(position % side > 0 ? [position - 1] : []),
      ];
    }
    case 'tree':
    case 'tree2':
      return treeOf(2);
    case 'tree3':
      return treeOf(3);
    case 'tree4':
      return treeOf(4);
    case 'total':
      return (position) =>
        Array.from({ length: count }, (_, other) => other).filter((other) => other !== position);
  }
}

function treeOf(branches: number): (position: number) => readonly number[] {
  return (position) => [
    ...(position > 0 ? [Math.floor((position - 1) / branches)] : []),
    ...Array.from({ length: branches }, (_, child) => branches * position + 1 + child),
  ];
}
