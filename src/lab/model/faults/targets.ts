/**
 * Chooses the nodes that a fault hits, with the target specifications of Jepsen's
 * `nemesis.combined`.
 */

import { nextInteger, type Random } from '../../../raft/index.ts';

export const targets = ['one', 'minority', 'majority', 'all'] as const;
export type Target = (typeof targets)[number];

/**
 * Chooses at least one node, even in the smallest cluster. The result is in the order of `nodes`.
 */
export function randomTarget(
  nodes: readonly string[],
  random: Random,
): { readonly target: Target; readonly nodes: readonly string[] } {
  const target = targets[nextInteger(random, 0, targets.length)] ?? 'one';
  const chosen = new Set(shuffle(nodes, random).slice(0, sizeOf(target, nodes.length)));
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

export function shuffle<Item>(nodes: readonly Item[], random: Random): Item[] {
  const shuffled = [...nodes];
  for (let i = shuffled.length - 1; i > 0; i--) {
    const j = nextInteger(random, 0, i + 1);
    [shuffled[i], shuffled[j]] = [shuffled[j] as Item, shuffled[i] as Item];
  }
  return shuffled;
}
