/** The state of nodes and links between one fault event and the next. */

import type { Grudge } from '../network/maelstrom-network.ts';
import type { HistoryEvent, NemesisEvent } from './history.ts';

/** A node is `starting` from its restart until it has answered `init`. */
export type NodeStatus = 'up' | 'paused' | 'down' | 'starting';

/** A period in which no node or link changes state. The last period is unbounded. */
export interface FaultPeriod {
  readonly fromMs: number;
  readonly toMs: number;
  readonly conditions: ReadonlyMap<string, NodeStatus>;
  readonly grudge: Grudge;
}

/** Splits a history into consecutive periods at its fault events. The first starts at time 0 with all nodes up. */
export function faultPeriodsIn(
  events: readonly HistoryEvent[],
  nodes: readonly string[],
): FaultPeriod[] {
  const periods: FaultPeriod[] = [];
  let conditions: ReadonlyMap<string, NodeStatus> = new Map(nodes.map((node) => [node, 'up']));
  let grudge: Grudge = new Map();
  let fromMs = 0;
  for (const event of events) {
    if (event.process !== 'nemesis') continue;
    const toMs = event.time / 1e6;
    if (toMs > fromMs) periods.push({ fromMs, toMs, conditions, grudge });
    fromMs = toMs;
    grudge = grudgeAfter(grudge, event);
    conditions = new Map([...conditions, ...conditionsAfter(event)]);
  }
  periods.push({ fromMs, toMs: Number.POSITIVE_INFINITY, conditions, grudge });
  return periods;
}

function grudgeAfter(grudge: Grudge, event: NemesisEvent): Grudge {
  if (event.f === 'stop-partition') return new Map();
  if (event.f !== 'start-partition') return grudge;
  const pairs = Object.entries(event.value.grudge);
  return new Map(pairs.map(([node, ignored]) => [node, new Set(ignored)]));
}

/** The nodes whose condition an event changes, with the new condition. */
function conditionsAfter(event: NemesisEvent): (readonly [string, NodeStatus])[] {
  const all = (
    nodes: readonly string[],
    condition: NodeStatus,
  ): (readonly [string, NodeStatus])[] => nodes.map((node) => [node, condition]);
  switch (event.f) {
    case 'kill':
      return all(event.value.nodes, 'down');
    case 'start':
      return all(event.value.nodes, 'starting');
    case 'restarted':
      return all([event.value.node], 'up');
    case 'pause':
      return all(event.value.nodes, 'paused');
    case 'resume':
      return all(event.value.nodes, 'up');
    case 'start-partition':
    case 'stop-partition':
    case 'silenced':
      return [];
  }
}
