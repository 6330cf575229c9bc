/** Computes the cluster view of a run in progress, from the same records as its report. */

import { eventsOf, withFaults } from '../../../../observe/pages/cluster/events.ts';
import { noGraphs } from '../../../../observe/pages/cluster/graphs.ts';
import { type ClusterHistory, stateOf } from '../../../../observe/pages/cluster/history.ts';
import { clusterAt, type NodeAtMoment } from '../../../../observe/pages/cluster/moment.ts';
import { withRelaying } from '../../../../observe/pages/cluster/relaying.ts';
import type { Span } from '../../../../observe/pages/timeline.ts';
import type { SamplesByNode } from '../../../../observe/samples/sample.ts';
import { type FaultPeriod, faultPeriodsIn } from '../../../model/history/fault-periods.ts';
import type { HistoryEvent } from '../../../model/history/history.ts';
import type { PlayState } from '../../../show/pages/play/protocol.ts';
import { conditionsIn, faultsIn, lanesOf } from '../../../show/runs/from-history.ts';
import { withRecordedCuts } from '../../../show/runs/link-traffic.ts';
import type { Invocation } from '../../../show/runs/manual-requests.ts';
import type { TracedCluster } from '../../../show/runs/traced-cluster.ts';
import type { LiveViolation } from './live-check.ts';

export interface LiveRun {
  readonly events: readonly HistoryEvent[];
  readonly traced: TracedCluster;
  readonly samples: SamplesByNode | null;
  readonly violations: readonly LiveViolation[];
  /** The start of the run, in milliseconds since the Unix epoch. */
  readonly zeroMs: number;
  readonly nowMs: number;
}

/**
 * How far back the page's time slider, event list and node timelines reach. Older violations remain in the event list.
 */
const windowMs = 120_000;
const requestRows = 5;

export function liveView(
  run: LiveRun,
  chosenMs: number,
): Omit<PlayState, 'latencyMs' | 'messages' | 'persistence' | 'result'> {
  const { events, traced, violations, nowMs } = run;
  const inferred = traced.history;
  const { nodes } = inferred;
  const faultPeriods = faultPeriodsIn(events, nodes);
  const history = run.samples === null ? inferred : sampledHistory(run, run.samples, faultPeriods);
  const atMs = Math.max(0, Math.min(chosenMs, nowMs));
  const range = { fromMs: Math.max(0, Math.min(atMs, nowMs - windowMs)), toMs: nowMs };
  // Time spans exclude their end, so extend active faults 1 ms past the present to keep them visible.
  const endMs = nowMs + 1;
  const lanes = lanesOf(history, conditionsIn(events, nodes, endMs), endMs);
  const nodesAt = (ms: number): NodeAtMoment[] => {
    const traffic = inferred.links.filter((it) => it.atMs <= ms).slice(-1);
    const links = withRecordedCuts(
      nodes,
      traffic,
      faultPeriods.filter((it) => it.fromMs <= ms).slice(-1),
    );
    return clusterAt({ ...history, links }, lanes, ms);
  };
  const isRecent = ({ toMs }: Span): boolean => toMs >= range.fromMs;
  const faults = faultsIn(events, endMs).filter(isRecent);
  const current = nodesAt(nowMs);
  return {
    range,
    current,
    shown: { atMs, nodes: atMs === nowMs ? current : nodesAt(atMs) },
    story: withFaults(history.story, faults, endMs)
      .concat(violations.map(({ event }) => event))
      .filter((it) => it.atMs >= range.fromMs || it.evidence !== undefined)
      .sort((a, b) => a.atMs - b.atMs),
    note: history.note,
    warnings: traced.invariants?.warnings ?? [],
    lanes: lanes.map(({ node, roles, conditions }) => ({
      node,
      roles: roles.filter(isRecent),
      conditions: conditions.filter(isRecent),
    })),
    faults,
    requests: traced.requests.rows(requestRows, history.states, violations, (request) =>
      explainFailure(request, nodes, faultPeriods),
    ),
  };
}

/** Says if the faults left a request's node without a majority when it was sent. */
function explainFailure(
  { node, timeMs }: Invocation,
  nodes: readonly string[],
  faultPeriods: readonly FaultPeriod[],
): string | null {
  const { conditions, grudge } = faultPeriods.findLast(({ fromMs }) => fromMs <= timeMs) ?? {};
  const running = nodes.filter((it) => (conditions?.get(it) ?? 'up') === 'up');
  const needed = Math.floor(nodes.length / 2) + 1;
  if (!running.includes(node)) return `${node} was not running.`;
  if (running.length < needed)
    return `Running nodes: ${running.length} of ${nodes.length}, but ${needed} are needed.`;
  // Iterating a set also visits the members that are added meanwhile.
  const connected = new Set([node]);
  for (const from of connected)
    for (const to of running)
      if (!grudge?.get(to)?.has(from) || !grudge.get(from)?.has(to)) connected.add(to);
  if (connected.size >= needed) return null;
  return `Nodes on the side of ${node}: ${connected.size} of ${nodes.length} (${[...connected].sort().join(', ')}), but ${needed} are needed.`;
}

function sampledHistory(
  { traced, zeroMs }: LiveRun,
  samples: SamplesByNode,
  faultPeriods: readonly FaultPeriod[],
): ClusterHistory {
  const nodes = [...samples.keys()];
  return withRelaying({
    nodes,
    states: [...samples.values()].map((nodeSamples) =>
      nodeSamples.map((sample) => stateOf(sample, zeroMs)),
    ),
    links: withRecordedCuts(nodes, [], faultPeriods),
    story: [...eventsOf(samples, zeroMs), ...traced.userNarration],
    graphs: noGraphs,
  });
}
