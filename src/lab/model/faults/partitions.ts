/**
 * The shapes of partitions in Jepsen (documentation of `nemesis.combined`, and partitions seen in
 * runs of Maelstrom).
 */

import type { Grudge } from '../network/maelstrom-network.ts';
import type { Rng } from '../rng.ts';

export const partitionShapes = ['one', 'majority', 'majorities-ring', 'minority-third'] as const;
export type PartitionShape = (typeof partitionShapes)[number];

/** `PartitionShape`, plus more shapes seen in real networks: Jepsen's bridge, one-way cuts, and random cut links. */
export type AnyPartitionShape = PartitionShape | 'bridge' | 'one-deaf' | 'one-mute' | 'some-links';

export const allPartitionShapes: readonly AnyPartitionShape[] = [
  ...partitionShapes,
  'bridge',
  'one-deaf',
  'one-mute',
  'some-links',
];

/** Chooses a partition at random. */
export function randomPartition(
  shape: AnyPartitionShape,
  nodes: readonly string[],
  rng: Rng,
): Grudge {
  const shuffled = rng.shuffle(nodes);
  const [first = ''] = shuffled;
  const others = new Set(shuffled.slice(1));
  switch (shape) {
    case 'bridge':
      return bridge(shuffled);
    case 'one-deaf':
      return new Map([[first, others]]);
    case 'one-mute':
      return new Map(Array.from(others, (node) => [node, new Set([first])]));
    case 'some-links':
      return new Map(nodes.map((node) => [node, new Set(nodes.filter(() => rng.below(5) < 2))]));
    case 'one':
      return split(shuffled, 1);
    case 'majority':
      return split(shuffled, Math.floor(nodes.length / 2));
    case 'minority-third':
      // Isolate fewer than a third of the nodes. In a three-node cluster, no node is isolated.
      return split(shuffled, Math.floor((nodes.length - 1) / 3));
    case 'majorities-ring':
      return nodes.length <= 5 ? smallRing(shuffled) : largeRing(shuffled, rng);
  }
}

/** Cuts all links of one node. */
export function isolate(node: string, nodes: readonly string[]): Grudge {
  return split([node, ...nodes.filter((other) => other !== node)], 1);
}

/** Cuts all links between the first `count` nodes and the rest. */
function split(nodes: readonly string[], count: number): Grudge {
  const here = new Set(nodes.slice(0, count));
  const there = new Set(nodes.slice(count));
  return new Map(nodes.map((node) => [node, here.has(node) ? there : here]));
}

/** Two halves that cannot reach each other, and one node that can reach both. */
function bridge([first = '', ...others]: readonly string[]): Grudge {
  const grudge = new Map(split(others, Math.floor(others.length / 2)));
  grudge.set(first, new Set());
  return grudge;
}

/**
 * Arranges the nodes in a ring. Each node receives from a different majority, which consists of the node and its
 * nearest neighbours. In a three-node cluster, each node receives only from one neighbour, and reaches only the other.
 */
function smallRing(nodes: readonly string[]): Grudge {
  const majority = Math.floor(nodes.length / 2) + 1;
  const middle = Math.floor(majority / 2);
  return new Map(
    nodes.map((node, position) => {
      const senders = new Set<string>();
      for (let offset = -middle; offset < majority - middle; offset++) {
        senders.add(nodes[(position + offset + nodes.length) % nodes.length] ?? node);
      }
      return [node, new Set(nodes.filter((other) => !senders.has(other)))];
    }),
  );
}

/**
 * Builds the `majorities-ring` partition for more than five nodes, by linking the least connected nodes until every
 * node can reach a majority.
 */
function largeRing(nodes: readonly string[], rng: Rng): Grudge {
  const majority = Math.floor(nodes.length / 2) + 1;
  const links = new Map(nodes.map((node) => [node, new Set([node])]));
  const linksOf = (node: string): Set<string> => links.get(node) ?? new Set();
  for (;;) {
    const order = rng.shuffle(nodes).sort((a, b) => linksOf(a).size - linksOf(b).size);
    const [leastConnected = ''] = order;
    if (linksOf(leastConnected).size >= majority) break;
    const partner = order.find((other) => !linksOf(leastConnected).has(other)) ?? leastConnected;
    linksOf(leastConnected).add(partner);
    linksOf(partner).add(leastConnected);
  }
  return new Map(
    nodes.map((node) => [node, new Set(nodes.filter((other) => !linksOf(node).has(other)))]),
  );
}
