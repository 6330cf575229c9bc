/** The cluster at one moment of its history. */

import type { TermRun } from '../../samples/sample.ts';
import { roleLabels } from '../format.ts';
import { type ShownLog, termAt } from '../shown-log.ts';
import type { ConditionSpan, NodeLane } from '../timeline.ts';
import type { ClusterHistory, ShownState } from './history.ts';

export interface NodeAtMoment {
  readonly node: string;
  /** The last known state; null if there is none. */
  readonly state: ShownState | null;
  /** Why the node is unavailable, such as `down` or `paused`; null while its process is running. */
  readonly absence: Exclude<ConditionSpan['condition'], 'cut-off'> | null;
  readonly isCutOff: boolean;
  /** The node acts as leader, although another was elected in a later term. */
  readonly isDeposed: boolean;
  /** The most recent range of conflicting entries that a leader overwrote in this node's log. */
  readonly replaced: TermRun | null;
  /** The states of the node's outgoing links, one character per receiver: see `LinkStates`. */
  readonly links: string;
}

export function clusterAt(
  { nodes, states, links }: ClusterHistory,
  lanes: readonly NodeLane[],
  atMs: number,
): NodeAtMoment[] {
  const pastStates = states.map((nodeStates) => nodeStates.filter((state) => state.atMs <= atMs));
  const latest = pastStates.flatMap((past) => past.at(-1) ?? []);
  const ledTerms = pastStates.map(
    (past) => past.findLast(({ leader }) => leader !== null)?.term ?? 0,
  );
  const marks = links.findLast((it) => it.atMs <= atMs)?.marks ?? [];
  return nodes.map((node, position) => {
    const past = pastStates[position] ?? [];
    const sampled = past.at(-1) ?? null;
    const state = sampled?.role === 'leader' ? raiseToFollowers(sampled, latest) : sampled;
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
 * Raises the leader's displayed last index and commit index to those of its followers. A follower that was sampled
 * later can seem to be ahead, but it received its entries and commit index in this term from the leader.
 */
function raiseToFollowers(leader: ShownState, all: readonly ShownState[]): ShownState {
  const [term, firstIndex = 0] = leader.log.at(-1) ?? [];
  if (term !== leader.term) return leader;
  const sameTerm = all.filter((state) => state.term === term && state.log.at(-1)?.[0] === term);
  const lastIndex = Math.max(...sameTerm.map((state) => state.lastIndex));
  const commitIndex = Math.max(...sameTerm.map((state) => state.commitIndex));
  return {
    ...leader,
    lastIndex,
    commitIndex,
    log: leader.log.with(-1, [term, firstIndex, lastIndex]),
  };
}

/** The page heading. It names the current leader, and any deposed leader that has not stepped down yet. */
export function headline(nodes: readonly NodeAtMoment[]): string {
  const leaders = nodes
    .filter((it) => it.state?.role === 'leader' && !it.isDeposed && it.absence === null)
    .map(({ node, state }) => `${node} leads term ${state?.term}`);
  const deposed = nodes
    .filter(({ isDeposed }) => isDeposed)
    .map(({ node, state }) => `${node} still believes that it leads term ${state?.term}`);
  return [leaders.join(', and ') || 'No leader', ...deposed].join('; ');
}

export interface EntryId {
  readonly index: number;
  readonly term: number;
}

/** The nodes' logs. The entry `marked` is outlined in every log that contains it. */
export function logsOf(nodes: readonly NodeAtMoment[], marked: EntryId | null = null): ShownLog[] {
  const labels = { ...roleLabels, stopped: 'stopped', unknown: '' };
  return nodes.map(({ node, state, absence, replaced }) => {
    const terms = state === null || state.isLogUnknown ? null : state.log;
    return {
      node,
      role: absence ?? labels[state?.role ?? 'unknown'],
      terms,
      lastIndex: state?.lastIndex ?? 0,
      commitIndex: state?.commitIndex ?? 0,
      replaced,
      markedIndex: marked && termAt(terms, marked.index) === marked.term ? marked.index : null,
    };
  });
}
