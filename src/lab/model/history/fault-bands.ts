/** Extracts the intervals in which faults were active from a history. The report shades and lists them. */

import { describeGrudge, type FaultKind, faultSources, transitionOf } from '../faults/nemesis.ts';
import type { HistoryEvent, NemesisEvent } from './history.ts';

export interface FaultBand {
  readonly kind: FaultKind;
  readonly fromMs: number;
  readonly toMs: number;
  /** The affected nodes, in a few words. */
  readonly who: string;
}

/** Returns the intervals by start time. A fault that was never stopped lasts until the end of the run. */
export function faultBands(events: readonly HistoryEvent[], durationMs: number): FaultBand[] {
  const bands: FaultBand[] = [];
  /**
   * The active faults, keyed by kind. Kills and pauses requested by a user or the grader end separately for each node,
   * so their keys also include the node name.
   */
  const open = new Map<string, Omit<FaultBand, 'toMs'>>();
  const close = (key: string, toMs: number): void => {
    const band = open.get(key);
    if (band !== undefined) bands.push({ ...band, toMs: Math.min(toMs, durationMs) });
    open.delete(key);
  };
  for (const event of events) {
    const transition = event.process === 'nemesis' ? transitionOf(event.f) : null;
    if (event.process !== 'nemesis' || transition === null) continue;
    const { kind } = transition;
    const fromMs = event.time / 1e6;
    close(kind, fromMs);
    const value = event.f === 'stop-partition' ? null : event.value;
    const nodes = value && 'nodes' in value ? value.nodes : [];
    for (const node of nodes) close(`${kind} ${node}`, fromMs);
    if (!transition.isBeginning) continue;
    const isChosen = value && 'target' in value && faultSources.some((it) => it === value.target);
    open.set(isChosen ? `${kind} ${nodes[0]}` : kind, {
      kind,
      fromMs,
      who: describeTargets(event),
    });
  }
  for (const key of open.keys()) close(key, durationMs);
  return bands.sort((a, b) => a.fromMs - b.fromMs);
}

function describeTargets(event: NemesisEvent): string {
  if (event.f === 'start-partition') {
    const { shape, grudge } = event.value;
    const pairs = Object.entries(grudge).map(
      ([node, blocked]) => [node, new Set(blocked)] as const,
    );
    const nodes = pairs.map(([node]) => node).sort((a, b) => (isBefore(a, b) ? -1 : 1));
    return `${describeGrudge(new Map(pairs), nodes)} (${shape})`;
  }
  if (event.f === 'kill' || event.f === 'pause') {
    return `${event.value.nodes.join(' ')} (${event.value.target})`;
  }
  return '';
}

/** Sorts n2 before n10. */
function isBefore(a: string, b: string): boolean {
  return a.localeCompare(b, 'en', { numeric: true }) < 0;
}
