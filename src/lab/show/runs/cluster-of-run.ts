/** Derives the cluster's history of a finished run. */

import { type ClusterHistory, clusterHistory } from '../../../observe/pages/cluster/history.ts';
import { carrying, cut, idle, type LinkStates } from '../../../observe/pages/cluster/links.ts';
import { type Situation, situationsIn } from '../../ground/history/situations.ts';
import type { RunRecord } from './run-record.ts';

/** The cluster's history, or undefined if the nodes have left no samples. */
export function clusterOfRun({
  samples,
  durationMs,
  events,
  nodes,
}: RunRecord): ClusterHistory | undefined {
  const { byNode, zeroMs = null } = samples ?? {};
  if (byNode === undefined || byNode.size === 0 || zeroMs === null) return undefined;
  const history = clusterHistory(byNode, Math.round(zeroMs), { fromMs: 0, toMs: durationMs });
  // An aborted run may have no record of its faults.
  if (events.every(({ process }) => process !== 'nemesis')) return history;
  return { ...history, links: withRecordedCuts(history, situationsIn(events, nodes)) };
}

/** Replaces the cuts that were inferred from samples with those that the nemesis recorded. */
function withRecordedCuts(
  { nodes, links }: ClusterHistory,
  situations: readonly Situation[],
): LinkStates[] {
  const times = [
    ...links.map(({ atMs }) => atMs),
    ...situations.map(({ fromMs }) => Math.max(0, fromMs)),
  ];
  return [...new Set(times)]
    .sort((a, b) => a - b)
    .map((atMs) => {
      const seen = links.findLast((it) => it.atMs <= atMs)?.marks;
      const grudge = situations.findLast(({ fromMs }) => fromMs <= atMs)?.grudge;
      const marks = nodes.map((from, sender) => {
        const outgoing = nodes.map((to, receiver) => {
          if (grudge?.get(to)?.has(from)) return cut;
          return seen?.[sender]?.[receiver] === carrying ? carrying : idle;
        });
        return outgoing.join('');
      });
      return { atMs, marks };
    });
}
