/** Writes the HTML report pages at the end of a harness run. */

import { plural } from '../../ground/counts.ts';
import type { HistoryEvent } from '../../ground/history/history.ts';
import { noTraceOfNodes, recordOfHistory } from '../../show/runs/history-record.ts';
import { openRunTrace } from '../../show/runs/open-trace.ts';
import { readSamples } from '../../show/runs/read-samples.ts';
import type { RunRecord, RunTrace } from '../../show/runs/run-record.ts';
import { writeRunPages } from '../../show/runs/write-run-pages.ts';
import type { CheckedRun } from './check-run.ts';
import { harnessFacts } from './harness-facts.ts';
import type { HarnessOptions } from './harness-options.ts';

export function writeHarnessPages(
  directory: string,
  options: HarnessOptions,
  events: readonly HistoryEvent[],
  judged: CheckedRun,
): RunRecord {
  const write = (trace: RunTrace | null): RunRecord => {
    const { workload, nodes, timeLimitSeconds } = options;
    const { judgement, ...found } = judged;
    const record = recordOfHistory({
      ...found,
      validWord: workload.validWord ?? 'valid',
      answersAlone: workload.answersAlone?.(options.consistencyModels) ?? false,
      figures: judgement.figures,
      checked: judgement.linearizability ?? null,
      title: `${workload.name}: ${plural(nodes.length, 'node')}`,
      warnings: [],
      facts: harnessFacts(options),
      nodes,
      leastDurationMs: timeLimitSeconds * 1000,
      events,
      trace,
      samples: readSamples(directory, nodes, trace?.header.startedAtMs ?? null),
      whyNoRoles: noTraceOfNodes,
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
