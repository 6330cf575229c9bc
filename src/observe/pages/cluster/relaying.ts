/** Detects commits that depended on relayed messages, because the leader had no two-way links to a majority. */

import { sampleIntervalMs } from '../../samples/sample.ts';
import type { Span } from '../timeline.ts';
import type { ClusterEvent } from './events.ts';
import type { ClusterHistory } from './history.ts';
import { cut, type LinkStates } from './links.ts';
import { reachesMajority } from './partitions.ts';

/**
 * Adds an explanation to the event list for each partition in which a leader committed entries only because other nodes
 * relayed its messages. Use it only on histories built from metric samples.
 */
export function withRelaying(history: ClusterHistory): ClusterHistory {
  const { nodes, states, links, story } = history;
  const relayEvents = nodes.flatMap((node, position) =>
    spansNeedingRelays(links, position).flatMap(({ fromMs, toMs }): ClusterEvent[] => {
      // The start and end of an inferred partition can each be off by one sample interval.
      const [first, ...later] = (states[position] ?? []).filter(
        ({ atMs, role }) =>
          role === 'leader' && fromMs + sampleIntervalMs <= atMs && atMs < toMs - sampleIntervalMs,
      );
      // Look for the commit of an entry that was appended during the partition. Older entries prove nothing, because
      // they may have been replicated before the partition began.
      const proof = first && later.find(({ commitIndex }) => commitIndex > first.lastIndex);
      if (proof === undefined) return [];
      const text = `${node} commits without two-way links to a majority, because other nodes relay its messages. Relaying is not part of Raft.`;
      return [{ atMs: proof.atMs, text, lesson: 'relaying' }];
    }),
  );
  return { ...history, story: [...story, ...relayEvents].sort((a, b) => a.atMs - b.atMs) };
}

/** The periods in which a node can exchange messages with a majority only through other nodes. */
function spansNeedingRelays(links: readonly LinkStates[], node: number): Span[] {
  const needsRelays = links.map(({ marks }) => {
    const isOpen = (from: number, to: number): boolean => marks[from]?.[to] !== cut;
    const twoWay = [...marks.keys()].filter((other) => isOpen(node, other) && isOpen(other, node));
    return (
      2 * twoWay.length <= marks.length &&
      reachesMajority(marks, node, isOpen) &&
      reachesMajority(marks, node, (to, from) => isOpen(from, to))
    );
  });
  return links.flatMap(({ atMs }, position) => {
    if (!needsRelays[position] || needsRelays[position - 1]) return [];
    return { fromMs: atMs, toMs: links[needsRelays.indexOf(false, position)]?.atMs ?? Infinity };
  });
}
