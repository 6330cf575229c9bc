/** Derives from a history the periods in which nodes were down, paused, or separated from every majority. */

import type { ClusterHistory } from '../../../observe/pages/cluster/history.ts';
import { rolesOf } from '../../../observe/pages/cluster/inferred-timeline.ts';
import type { ConditionSpan, Fault, NodeLane } from '../../../observe/pages/timeline.ts';
import { faultBands } from '../../model/history/fault-bands.ts';
import {
  type FaultPeriod,
  faultPeriodsIn,
  type NodeStatus,
} from '../../model/history/fault-periods.ts';
import type { HistoryEvent } from '../../model/history/history.ts';
import type { Grudge } from '../../model/network/maelstrom-network.ts';
import { isolatedNodes } from '../../model/network/reachability.ts';

const conditionLabels: { readonly [C in Exclude<NodeStatus, 'up'>]: string } = {
  paused: 'paused',
  down: 'killed, and not restarted yet',
  starting: 'restarted, has not answered init yet',
};

export function faultsIn(events: readonly HistoryEvent[], durationMs: number): Fault[] {
  return faultBands(events, durationMs).map(({ who: text, ...band }) => ({ ...band, text }));
}

/** Builds each node's timeline from its Raft roles and the intervals in which it was down, paused or cut off. */
export function lanesOf(
  { nodes, states }: ClusterHistory,
  conditionsByNode: ReadonlyMap<string, readonly ConditionSpan[]>,
  durationMs: number,
): NodeLane[] {
  return nodes.map((node, position) => {
    const conditions = conditionsByNode.get(node) ?? [];
    const roles = rolesOf(states[position] ?? [], conditions)
      .map((span) => ({ ...span, toMs: Math.min(span.toMs, durationMs) }))
      .filter(({ fromMs, toMs }) => fromMs < toMs);
    return { node, roles, conditions };
  });
}

/** The intervals in which each node was down, starting, paused or cut off, sorted by start time. */
export function conditionsIn(
  events: readonly HistoryEvent[],
  nodes: readonly string[],
  durationMs: number,
): ReadonlyMap<string, readonly ConditionSpan[]> {
  const faultPeriods = faultPeriodsIn(events, nodes);
  const isolated: IsolatedNodesByGrudge = new Map(
    [...new Set(faultPeriods.map(({ grudge }) => grudge))].map((grudge) => [
      grudge,
      isolatedNodes(grudge, nodes),
    ]),
  );
  return new Map(
    nodes.map((node) => [node, conditionsOf(node, faultPeriods, isolated, nodes, durationMs)]),
  );
}

/** The nodes that each partition isolates. */
type IsolatedNodesByGrudge = ReadonlyMap<Grudge, readonly string[]>;

function conditionsOf(
  node: string,
  faultPeriods: readonly FaultPeriod[],
  isolated: IsolatedNodesByGrudge,
  nodes: readonly string[],
  durationMs: number,
): ConditionSpan[] {
  const spans: ConditionSpan[] = [];
  const open = new Map<ConditionSpan['condition'], ConditionSpan>();
  const updateSpan = (
    condition: ConditionSpan['condition'],
    text: string | null,
    at: FaultPeriod,
  ): void => {
    const toMs = Math.min(durationMs, at.toMs);
    const before = open.get(condition);
    if (text === null) open.delete(condition);
    else if (before?.text === text) Object.assign(before, { toMs });
    else {
      const span = { condition, fromMs: at.fromMs, toMs, text };
      spans.push(span);
      open.set(condition, span);
    }
  };
  for (const at of faultPeriods) {
    if (at.fromMs >= durationMs) break;
    const condition = at.conditions.get(node) ?? 'up';
    for (const kind of ['down', 'starting', 'paused'] as const) {
      updateSpan(kind, kind === condition ? conditionLabels[kind] : null, at);
    }
    const isCutOff = isolated.get(at.grudge)?.includes(node) === true;
    updateSpan('cut-off', isCutOff ? describeIsolation(node, nodes, at) : null, at);
  }
  return spans;
}

function describeIsolation(
  node: string,
  nodes: readonly string[],
  { grudge }: FaultPeriod,
): string {
  const others = nodes.filter((other) => other !== node);
  const senders = others.filter((other) => !grudge.get(node)?.has(other));
  if (senders.length === others.length) return 'cut off: its messages do not reach a majority';
  return `cut off: receives ${senders.length === 0 ? 'from no node' : `only from ${senders.join(' ')}`}`;
}
