/**
 * Creates the record of a run from a history that includes its faults: of the bench or Maelstrom.
 */

import type { Fault } from '../../../observe/pages/timeline.ts';
import { faultBands } from '../../ground/history/fault-bands.ts';
import { type HistoryEvent, silencedIn } from '../../ground/history/history.ts';
import { TraceReading } from '../pages/report/from-trace.ts';
import { conditionsIn } from './from-history.ts';
import type { RunRecord } from './run-record.ts';

/** The fields of the record that are not in a history. */
export type HistoryRun = Omit<
  RunRecord,
  'durationMs' | 'faults' | 'roles' | 'conditions' | 'sends'
> & {
  /** The configured duration of the load; operations may have ended later. */
  readonly leastDurationMs: number;
};

export function recordOfHistory({ leastDurationMs, ...run }: HistoryRun): RunRecord {
  const { events, nodes, operations, trace } = run;
  const durationMs = operations.reduce(
    (ms, it) => Math.max(ms, it.startMs + it.durationMs),
    Math.max(leastDurationMs, lastMs(events)),
  );
  const reading = new TraceReading(nodes);
  if (trace !== null) for (const event of trace.events) reading.note(event);
  const found = reading.finish(durationMs);
  const warnings = [...run.warnings, ...silencedIn(events).map(({ why }) => why)];
  const record = { ...run, ...found, warnings, durationMs };
  // If a run was aborted before its history was written, the faults come from the trace.
  if (events.every(({ process }) => process !== 'nemesis')) return record;
  const faults = faultBands(events, durationMs).map(
    ({ kind, fromMs, toMs, who: text }): Fault => ({ kind, fromMs, toMs, text }),
  );
  return { ...record, faults, conditions: conditionsIn(events, nodes, durationMs) };
}

function lastMs(events: readonly HistoryEvent[]): number {
  return (events.at(-1)?.time ?? 0) / 1e6;
}

/** The reason why the report has no roles for a node program. */
export const noTraceOfNodes =
  'These nodes have written no trace, so their roles and terms are not known. The lanes show what was done to them.';
