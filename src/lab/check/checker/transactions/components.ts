/**
 * Finds strongly connected components; every cycle lies within one. Uses Tarjan's algorithm ("Depth-first search and
 * linear graph algorithms", 1972) with an explicit stack, because a path can be as long as the history.
 */

import type { Graph } from './graph.ts';

/** The component number of nodes that are not on any cycle. */
export const noComponent = -1;

/**
 * Returns each node's component number, or `noComponent` for single-node components.
 *
 * @param follows selects the edges to follow, by label
 */
export function componentsOf(
  graph: Graph<unknown>,
  follows: (edgeLabel: number) => boolean,
): Int32Array {
  const { nodeCount, start, to, labels } = graph;
  const components = new Int32Array(nodeCount).fill(noComponent);
  /** The 1-based discovery index of each node; 0 if unvisited. */
  const order = new Int32Array(nodeCount);
  /** Tarjan's low-link value: for each node, the lowest discovery index known to be in the same component. */
  const low = new Int32Array(nodeCount);
  const isOnStack = new Uint8Array(nodeCount);
  const nextEdge = start.slice();
  const stack: number[] = [];
  const path: number[] = [];
  let visited = 0;
  let found = 0;

  const visit = (node: number): void => {
    visited++;
    order[node] = visited;
    low[node] = visited;
    isOnStack[node] = 1;
    stack.push(node);
    path.push(node);
  };
  const lower = (node: number, bound: number): void => {
    if (bound < (low[node] ?? 0)) low[node] = bound;
  };
  /** Descends to the next unvisited successor. Returns false if there is none. */
  const advance = (node: number): boolean => {
    const end = start[node + 1] ?? 0;
    for (let edge = nextEdge[node] ?? 0; edge < end; edge++) {
      if (!follows(labels[edge] ?? 0)) continue;
      const target = to[edge] ?? 0;
      if (order[target] === 0) {
        nextEdge[node] = edge + 1;
        visit(target);
        return true;
      }
      if (isOnStack[target] === 1) lower(node, order[target] ?? 0);
    }
    return false;
  };
  const leave = (node: number): void => {
    path.pop();
    const before = path.at(-1);
    if (before !== undefined) lower(before, low[node] ?? 0);
    if (low[node] !== order[node]) return;
    const members = stack.splice(stack.lastIndexOf(node));
    for (const member of members) isOnStack[member] = 0;
    if (members.length === 1) return;
    for (const member of members) components[member] = found;
    found++;
  };

  for (let root = 0; root < nodeCount; root++) {
    if (order[root] !== 0) continue;
    visit(root);
    for (let node = path.at(-1); node !== undefined; node = path.at(-1)) {
      if (!advance(node)) leave(node);
    }
  }
  return components;
}

/** How many nodes the largest component has; 0 when there is none. */
export function largestComponentSize(components: Int32Array): number {
  const sizes = new Map<number, number>();
  for (const it of components) if (it !== noComponent) sizes.set(it, (sizes.get(it) ?? 0) + 1);
  let largest = 0;
  for (const size of sizes.values()) if (size > largest) largest = size;
  return largest;
}
