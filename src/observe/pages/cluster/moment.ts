/** The cluster at one moment of its history. */

import type { NodeState, TermRun } from '../../samples/sample.ts';
import type { ConditionSpan, NodeLane } from '../timeline.ts';
import type { ClusterHistory } from './history.ts';

export interface NodeAtMoment {
  readonly node: string;
  /** The last known state; null if there is none. */
  readonly state: NodeState | null;
  /** Null while the process runs. */
  readonly absence: Exclude<ConditionSpan['condition'], 'cut-off'> | null;
  readonly isCutOff: boolean;
  /** The node acts as leader, although another was elected in a later term. */
  readonly isDeposed: boolean;
  /** The entries that were last replaced in its log. */
  readonly replaced: TermRun | null;
  /** Its links to all nodes: see `LinkStates`. */
  readonly links: string;
}

export function clusterAt(
  { nodes, states, links }: ClusterHistory,
  lanes: readonly NodeLane[],
  atMs: number,
): NodeAtMoment[] {
  const pasts = states.map((own) => own.filter((state) => state.atMs <= atMs));
  const ledTerms = pasts.map((past) => past.findLast(({ leader }) => leader !== null)?.term ?? 0);
  const marks = links.findLast((it) => it.atMs <= atMs)?.marks ?? [];
  return nodes.map((node, position) => {
    const past = pasts[position] ?? [];
    const state = past.at(-1) ?? null;
    const conditions = (lanes.find((lane) => lane.node === node)?.conditions ?? [])
      .filter(({ fromMs, toMs }) => fromMs <= atMs && atMs < toMs)
      .map(({ condition }) => condition);
    const absence = conditions.find((condition) => condition !== 'cut-off') ?? null;
    const leads = state?.role === 'leader' && (absence === null || absence === 'paused');
    return {
      node,
      state,
      absence,
      isCutOff: conditions.includes('cut-off'),
      isDeposed: leads && state.term < Math.max(...ledTerms),
      replaced: past.findLast(({ replaced }) => replaced !== undefined)?.replaced ?? null,
      links: marks[position] ?? '',
    };
  });
}
