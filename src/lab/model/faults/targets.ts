/**
 * Chooses the nodes that a fault hits, with the target specifications of Jepsen's
 * `nemesis.combined`.
 */

import type { Rng } from '../rng.ts';

export const targets = ['one', 'minority', 'majority', 'all'] as const;
export type Target = (typeof targets)[number];

/**
 * Chooses at least one node, even in the smallest cluster. The result is in the order of `nodes`.
 */
export function randomTarget(
  nodes: readonly string[],
  rng: Rng,
): { readonly target: Target; readonly nodes: readonly string[] } {
  const target = rng.pick(targets);
  const chosen = new Set(rng.shuffle(nodes).slice(0, sizeOf(target, nodes.length)));
  return { target, nodes: nodes.filter((node) => chosen.has(node)) };
}

function sizeOf(target: Target, nodeCount: number): number {
  const majority = Math.floor(nodeCount / 2) + 1;
  switch (target) {
    case 'one':
      return 1;
    case 'minority':
      // The largest minority. A cluster of one or two nodes has no minority, so choose one node.
      return Math.max(1, majority - 1);
    case 'majority':
      return majority;
    case 'all':
      return nodeCount;
  }
}
