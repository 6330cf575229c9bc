/** Writes the HTML report pages at the end of a harness run. */

import { missingCodeError } from '../../check/workloads/strict-protocol.ts';
import { plural } from '../../model/counts.ts';
import type { HistoryEvent } from '../../model/history/history.ts';
import { recordOfHistory, unknownRolesNote } from '../../show/runs/history-record.ts';
import { openRunTrace } from '../../show/runs/open-trace.ts';
import { readSamples } from '../../show/runs/read-samples.ts';
import type { RunRecord, RunTrace } from '../../show/runs/run-record.ts';
import { writeRunPages } from '../../show/runs/write-run-pages.ts';
import type { CheckedRun } from './check-run.ts';
import type { HarnessOptions } from './harness-options.ts';
import { harnessSettings } from './harness-settings.ts';

export function writeHarnessPages(
  directory: string,
  options: HarnessOptions,
  events: readonly HistoryEvent[],
  checkedRun: CheckedRun,
): RunRecord {
  const write = (trace: RunTrace | null): RunRecord => {
    const { workload, nodes, timeLimitSeconds } = options;
    const { judgement, ...found } = checkedRun;
    const record = recordOfHistory({
      ...found,
      validLabel: workload.validWord ?? 'valid',
      answersAlone: workload.answersAlone?.(options.consistencyModels) ?? false,
      checkerStatistics: judgement.figures,
      checked: judgement.linearizability ?? null,
      title: `${workload.name}: ${plural(nodes.length, 'node')}`,
      warnings: describeMissingCodes(events),
      settings: harnessSettings(options),
      nodes,
      minDurationMs: timeLimitSeconds * 1000,
      events,
      trace,
      samples: readSamples(directory, nodes, trace?.header.startedAtMs ?? null),
      whyNoRoles: unknownRolesNote,
      omitted: [],
    });
    writeRunPages(directory, record);
    return record;
  };
  try {
    return write(openRunTrace(directory));
  } catch (error) {
    // If the trace cannot be read, write the report without it. The verdict does not depend on the trace.
    options.print(`cannot create the diagram: ${(error as Error).message}`);
    return write(null);
  }
}

function describeMissingCodes(events: readonly HistoryEvent[]): string[] {
  const count = events.filter((it) => 'error' in it && it.error === missingCodeError).length;
  if (count === 0) return [];
  return [
    `the field "code" was missing or not an integer in ${count} of the error replies. They count as timeouts, so the check cannot find a wrong "key does not exist" (20) or cas mismatch (22).`,
  ];
}
