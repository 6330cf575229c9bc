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
  /** The entries that were last replaced in the node's log. */
  readonly replaced: TermRun | null;
  /** The node's links to all nodes: see `LinkStates`. */
  readonly links: string;
}

export function clusterAt(
  { nodes, states, links }: ClusterHistory,
  lanes: readonly NodeLane[],
  atMs: number,
): NodeAtMoment[] {
  const pasts = states.map((own) => own.filter((state) => state.atMs <= atMs));
  const latest = pasts.flatMap((past) => past.at(-1) ?? []);
  const ledTerms = pasts.map((past) => past.findLast(({ leader }) => leader !== null)?.term ?? 0);
  const marks = links.findLast((it) => it.atMs <= atMs)?.marks ?? [];
  return nodes.map((node, position) => {
    const past = pasts[position] ?? [];
    const sampled = past.at(-1) ?? null;
    const state = sampled?.role === 'leader' ? caughtUp(sampled, latest) : sampled;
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

/**
 * A follower's sample may be newer than its leader's, and would then seem to be ahead. But all
 * entries of a term come from its leader, and so does the news that they are committed.
 */
function caughtUp(leader: NodeState, all: readonly NodeState[]): NodeState {
  const [term, firstIndex = 0] = leader.log.at(-1) ?? [];
  if (term !== leader.term) return leader;
  const alike = all.filter((state) => state.term === term && state.log.at(-1)?.[0] === term);
  const lastIndex = Math.max(...alike.map((state) => state.lastIndex));
  const commitIndex = Math.max(...alike.map((state) => state.commitIndex));
  return {
    ...leader,
    lastIndex,
    commitIndex,
    log: leader.log.with(-1, [term, firstIndex, lastIndex]),
  };
}
