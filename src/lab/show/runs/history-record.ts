/** Builds a `RunRecord` from a history of client operations and faults, written by the test harness or Maelstrom. */

import { type HistoryEvent, silencedIn } from '../../model/history/history.ts';
import { TraceSummarizer } from '../pages/report/from-trace.ts';
import { conditionsIn, faultsIn, lanesOf } from './from-history.ts';
import type { RunRecord } from './run-record.ts';
import { maxDrawnNodes, TracedCluster } from './traced-cluster.ts';

/** The `RunRecord` fields that the caller must supply, because they cannot be derived from the history. */
export type HistoryRun = Omit<
  RunRecord,
  'durationMs' | 'faults' | 'roles' | 'conditions' | 'sends'
> & {
  /** The configured duration of the load; operations may have ended later. */
  readonly minDurationMs: number;
};

export function recordOfHistory({ minDurationMs, ...run }: HistoryRun): RunRecord {
  const { events, nodes, operations, trace } = run;
  const durationMs = operations.reduce(
    (ms, it) => Math.max(ms, it.startMs + it.durationMs),
    Math.max(minDurationMs, lastMs(events)),
  );
  const summarizer = new TraceSummarizer(nodes);
  const isDrawn = trace?.header.source === 'bench' && nodes.length <= maxDrawnNodes;
  const traced = isDrawn ? new TracedCluster(nodes) : undefined;
  for (const event of trace?.events ?? []) {
    summarizer.record(event);
    traced?.record(event);
  }
  const summary = summarizer.finish(durationMs);
  // If a run was aborted before its history was written, the faults come from the trace.
  const hasFaults = events.some(({ process }) => process === 'nemesis');
  const faults = [
    ...(hasFaults
      ? faultsIn(events, durationMs)
      : summary.faults.filter(({ kind }) => kind !== 'latency')),
    ...(traced?.latencyPeriods(durationMs) ?? []),
  ].sort((a, b) => a.fromMs - b.fromMs);
  const conditions = hasFaults ? conditionsIn(events, nodes, durationMs) : summary.conditions;
  const roles = traced?.hasStates
    ? new Map(
        lanesOf(traced.history, conditions, durationMs).map(({ node, roles }) => [node, roles]),
      )
    : summary.roles;
  const warnings = [
    ...run.warnings,
    ...silencedIn(events).map(({ why }) => why),
    ...(traced?.invariants?.warnings ?? []),
  ];
  return { ...run, sends: summary.sends, faults, conditions, roles, traced, warnings, durationMs };
}

function lastMs(events: readonly HistoryEvent[]): number {
  return (events.at(-1)?.time ?? 0) / 1e6;
}

/** The note that the report shows when the node program under test did not reveal its Raft roles. */
export const unknownRolesNote =
  'The roles and terms of these nodes are unknown. The lanes show the injected faults.';
