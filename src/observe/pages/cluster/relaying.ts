/** Explains why a leader still commits when it lacks two-way links to a majority. */

import type { Span } from '../timeline.ts';
import type { ClusterHistory } from './history.ts';
import { cut, type LinkStates } from './links.ts';
import type { Sentence } from './story.ts';

/**
 * Adds an explanation to the event list for each partition in which a leader committed entries only because other nodes
 * relayed its messages. Use it only on histories built from metric samples.
 */
export function withRelaying(history: ClusterHistory): ClusterHistory {
  const { nodes, states, links, story } = history;
  const sentences = nodes.flatMap((node, position) =>
    spansWithoutQuorum(links, position).flatMap(({ fromMs, toMs }): Sentence[] => {
      const [first, ...later] = (states[position] ?? []).filter(
        ({ atMs, role }) => role === 'leader' && fromMs <= atMs && atMs < toMs,
      );
      // Look for the commit of an entry appended during the partition. Older entries may have been replicated before
      // it.
      const proof = first && later.find(({ commitIndex }) => commitIndex > first.lastIndex);
      if (proof === undefined) return [];
      const text = `${node} commits without two-way links to a majority, because other nodes relay its messages. Relaying is not part of Raft.`;
      return [{ atMs: proof.atMs, text, lesson: 'relaying' }];
    }),
  );
  return { ...history, story: [...story, ...sentences].sort((a, b) => a.atMs - b.atMs) };
}

/** The times in which a node can send and receive, but lacks two-way links to a majority. */
function spansWithoutQuorum(links: readonly LinkStates[], node: number): Span[] {
  const lacksQuorum = links.map(({ marks }) => {
    const receivers = [...marks.keys()].filter((other) => marks[node]?.[other] !== cut);
    const senders = [...marks.keys()].filter((other) => marks[other]?.[node] !== cut);
    const twoWay = receivers.filter((other) => senders.includes(other));
    return receivers.length > 1 && senders.length > 1 && 2 * twoWay.length <= marks.length;
  });
  return links.flatMap(({ atMs }, position) => {
    if (!lacksQuorum[position] || lacksQuorum[position - 1]) return [];
    return { fromMs: atMs, toMs: links[lacksQuorum.indexOf(false, position)]?.atMs ?? Infinity };
  });
}
