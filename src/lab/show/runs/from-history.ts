/** Derives from a history the periods in which nodes were down, paused, or separated from every majority. */

import type { ClusterHistory } from '../../../observe/pages/cluster/history.ts';
import { rolesOf } from '../../../observe/pages/cluster/observed.ts';
import type { ConditionSpan, Fault, NodeLane } from '../../../observe/pages/timeline.ts';
import { faultBands } from '../../ground/history/fault-bands.ts';
import {
  type Condition,
  type FaultPeriod,
  faultPeriodsIn,
} from '../../ground/history/fault-periods.ts';
import type { HistoryEvent } from '../../ground/history/history.ts';
import type { Grudge } from '../../ground/network/maelstrom-network.ts';
import { isolatedBy } from '../../ground/network/reach.ts';

const words: { readonly [C in Exclude<Condition, 'up'>]: string } = {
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
  const situations = faultPeriodsIn(events, nodes);
  const isolated: Isolated = new Map(
    [...new Set(situations.map(({ grudge }) => grudge))].map((grudge) => [
      grudge,
      isolatedBy(grudge, nodes),
    ]),
  );
  return new Map(
    nodes.map((node) => [node, conditionsOf(node, situations, isolated, nodes, durationMs)]),
  );
}

/** The nodes that each partition isolates. */
type Isolated = ReadonlyMap<Grudge, readonly string[]>;

function conditionsOf(
  node: string,
  situations: readonly FaultPeriod[],
  isolated: Isolated,
  nodes: readonly string[],
  durationMs: number,
): ConditionSpan[] {
  const spans: ConditionSpan[] = [];
  const open = new Map<ConditionSpan['condition'], ConditionSpan>();
  const note = (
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
  for (const at of situations) {
    if (at.fromMs >= durationMs) break;
    const condition = at.conditions.get(node) ?? 'up';
    for (const kind of ['down', 'starting', 'paused'] as const) {
      note(kind, kind === condition ? words[kind] : null, at);
    }
    const isCutOff = isolated.get(at.grudge)?.includes(node) === true;
    note('cut-off', isCutOff ? describeIsolation(node, nodes, at) : null, at);
  }
  return spans;
}

function describeIsolation(
  node: string,
  nodes: readonly string[],
  { grudge }: FaultPeriod,
): string {
  const others = nodes.filter((other) => other !== node);
  const heard = others.filter((other) => !grudge.get(node)?.has(other));
  if (heard.length === others.length) return 'cut off: its messages do not reach a majority';
  return `cut off: receives ${heard.length === 0 ? 'from no node' : `only from ${heard.join(' ')}`}`;
}
