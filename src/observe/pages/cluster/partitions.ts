/** Infers partitions, and the nodes that they cut off, from the states of links. */

import type { ConditionSpan, Fault } from '../timeline.ts';
import type { ClusterHistory } from './history.ts';
import { carrying, cut } from './links.ts';

/** The description of a partition lists at most this many cut links. Beyond that, it gives only their number. */
const namedLinksMax = 6;

export interface Partition extends Fault {
  readonly minority: readonly string[];
}

/**
 * Returns one partition for each period in which links were cut. Cut links are discovered gradually, so each partition
 * is described by the last link states of its period.
 */
export function partitionsOf(
  { nodes, links }: ClusterHistory,
  absences: readonly (readonly ConditionSpan[])[],
): Partition[] {
  const hasCuts = links.map(({ marks }) => marks.some((outgoing) => outgoing.includes(cut)));
  return links.flatMap(({ marks }, position): Partition[] => {
    if (!hasCuts[position] || hasCuts[position + 1]) return [];
    const states = links.slice(hasCuts.lastIndexOf(false, position) + 1, position + 1);
    const fromMs = states[0]?.atMs ?? 0;
    const toMs = links[position + 1]?.atMs ?? Infinity;
    const isAbsent = absences.map((nodeAbsences) =>
      nodeAbsences.some((it) => it.fromMs < toMs && it.toMs > fromMs),
    );
    // Use only the later half of the link states: the earlier ones still show traffic from before the partition.
    const later = states.slice(states.length >> 1).map((state) => state.marks);
    const isCutOff = cutOffNodes(marks, later, isAbsent);
    const minority = nodes.filter((_, node) => isCutOff[node]);
    const text = minority.length > 0 ? `${minority.join(' ')} cut off` : cutsText(nodes, marks);
    return [{ kind: 'partition', fromMs, toMs, text, minority }];
  });
}

type Marks = readonly string[];

/**
 * Returns, for each node, whether the links known to be cut separate it from every majority. In a large cluster, many
 * links are unused, so their state is unknown. A node therefore also counts as cut off if a majority communicates
 * without it, and its links to at least two nodes of that majority are cut. Two are required because a single cut link
 * does not show which end is isolated.
 */
function cutOffNodes(
  last: Marks,
  later: readonly Marks[],
  isAbsent: readonly boolean[],
): boolean[] {
  const isCut = (a: number, b: number): boolean => last[a]?.[b] === cut || last[b]?.[a] === cut;
  const wasUsed = (a: number, b: number): boolean =>
    later.some((marks) => marks[a]?.[b] === carrying || marks[b]?.[a] === carrying);
  // Ignore traffic between two nodes whose link is cut in either direction, because it may predate the partition.
  const majority = [...last.keys()].filter((node) =>
    reachesMajority(last, node, (a, b) => wasUsed(a, b) && !isCut(a, b)),
  );
  return last.map((_, node) => {
    const mayRelay = (other: number): boolean => other === node || !isAbsent[other];
    const maySend = reachesMajority(
      last,
      node,
      (from, to) => mayRelay(from) && last[from]?.[to] !== cut,
    );
    const mayReceive = reachesMajority(
      last,
      node,
      (to, from) => mayRelay(to) && last[from]?.[to] !== cut,
    );
    const isLeftOut =
      !isAbsent[node] &&
      !reachesMajority(last, node, wasUsed) &&
      majority.filter((member) => isCut(node, member)).length >= 2;
    return isLeftOut || !maySend || !mayReceive;
  });
}

/** Whether a path of open links leads from `node` to each node of some majority. */
export function reachesMajority(
  marks: Marks,
  node: number,
  isOpen: (from: number, to: number) => boolean,
): boolean {
  const reached = new Set([node]);
  for (const from of reached) {
    for (const to of marks.keys()) if (!reached.has(to) && isOpen(from, to)) reached.add(to);
  }
  return reached.size > marks.length / 2;
}

function cutsText(nodes: readonly string[], marks: readonly string[]): string {
  const names = nodes.flatMap((from, sender) =>
    nodes.filter((_, receiver) => marks[sender]?.[receiver] === cut).map((to) => `${from} → ${to}`),
  );
  return `messages are lost on ${names.length > namedLinksMax ? `${names.length} links` : names.join(', ')}`;
}
