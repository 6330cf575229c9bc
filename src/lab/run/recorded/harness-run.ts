/** Reads a test harness run from its directory. */

import { clientTimeoutMs } from '../../../maelstrom/quirks/client-timeout.ts';
import { harnessTraceName, nodeTracesName, TraceError } from '../../../observe/trace/index.ts';
import { MalformedHistory } from '../../check/checker/index.ts';
import { findWorkload, workloads } from '../../check/workloads/index.ts';
import { linKv } from '../../check/workloads/lin-kv.ts';
import type {
  WorkloadDefinition,
  WorkloadResult,
} from '../../check/workloads/workload-definition.ts';
import { plural } from '../../model/counts.ts';
import {
  type AnswersAlone,
  availabilityBound,
  type ClassifiedOperation,
  classifyOperations,
} from '../../model/history/availability-bound.ts';
import type { HistoryEvent } from '../../model/history/history.ts';
import {
  type CompletedOperation,
  completedOperations,
  computeStatistics,
} from '../../model/history/statistics.ts';
import { recordOfHistory, unknownRolesNote } from '../../show/runs/history-record.ts';
import { openRunTrace } from '../../show/runs/open-trace.ts';
import { readSamples } from '../../show/runs/read-samples.ts';
import type { RunRecord, RunTrace } from '../../show/runs/run-record.ts';
import { TraceHistory } from '../../show/runs/trace-history.ts';
import { checkWorkloadHistory } from '../harness/check-run.ts';
import { harnessSettings } from '../harness/harness-settings.ts';
import { compareNatural, type RunFiles } from './files.ts';
import { type HarnessResults, readHarnessResults } from './harness-results.ts';
import { type RecordedHistory, readHistoryEvents } from './history-events.ts';
import { RunFileError } from './run-file-error.ts';

export function isHarnessRun(files: RunFiles): boolean {
  return ['history.jsonl', 'results.json', harnessTraceName].some((name) => files.has(name));
}

/**
 * Loads a recorded harness run, and checks its history again.
 *
 * @throws RunFileError if one of the run's files is malformed
 */
export function readHarnessRun(files: RunFiles): RunRecord {
  try {
    return readRun(files);
  } catch (error) {
    if (!(error instanceof TraceError)) throw error;
    throw new RunFileError(error.message);
  }
}

function readRun(files: RunFiles): RunRecord {
  const results = readHarnessResults(files);
  const trace = openRunTrace(files.directory);
  const nodes = results?.options?.nodes ?? nodesIn(files, trace);
  const concurrency = results?.options?.concurrency ?? 100 * nodes.length;
  const workload = workloadOf(results, trace, files);
  const { events, lines, unrecognizedCount } = readEvents(files, trace, {
    nodes,
    concurrency,
    workload,
  });
  const { consistencyModels = [] } = results?.options ?? {};
  const context = { nodes, concurrency, consistencyModels };
  const isEmpty = events.every(({ process }) => process === 'nemesis');
  const checkResult = isEmpty
    ? null
    : withPathInError(files, () => checkWorkloadHistory(workload, events, context, lines));
  const answersAlone = workload.answersAlone?.(consistencyModels) ?? false;
  const operations = classify(events, nodes, results, answersAlone);
  const messages = results?.statistics?.messages ?? null;
  const statistics = computeStatistics(events, messages ?? noMessages, workload.functions);
  const classified = operations.filter((it): it is ClassifiedOperation => 'attainability' in it);
  const outcome = combineVerdicts(results, checkResult, files);
  return recordOfHistory({
    ...outcome,
    validLabel: workload.validWord ?? 'valid',
    claim: workload.claim(context),
    answersAlone,
    checkerStatistics: checkResult?.figures ?? {},
    title: `${workload.name}: ${plural(nodes.length, 'node')}`,
    settings: results?.options
      ? harnessSettings(results.options)
      : Object.entries(trace?.header.about ?? {}),
    nodes,
    minDurationMs:
      results?.verdict === 'crashed' ? 0 : 1000 * (results?.options?.timeLimitSeconds ?? 0),
    events,
    operations,
    statistics: { ...statistics, messages: messages === null ? null : statistics.messages },
    bound: classified.length > 0 ? availabilityBound(classified) : null,
    checked: checkResult?.linearizability ?? null,
    trace,
    samples: readSamples(files.directory, nodes, trace?.header.startedAtMs ?? null),
    whyNoRoles: unknownRolesNote,
    omitted: [
      ...(unrecognizedCount > 0
        ? [`Ignored ${plural(unrecognizedCount, 'unrecognized nemesis event')} in history.jsonl.`]
        : []),
      ...(trace === null ? [`There is no diagram, because ${harnessTraceName} is missing.`] : []),
    ],
  });
}

const noMessages = { servers: 0, clients: 0, lost: 0, overflowed: 0 };

function nodesIn(files: RunFiles, trace: RunTrace | null): readonly string[] {
  if (trace !== null) return trace.header.nodes;
  const names = [...files.names(nodeTracesName, '.jsonl'), ...files.names('node-logs', '.log')];
  return [...new Set(names)].sort(compareNatural);
}

function workloadOf(
  results: HarnessResults | null,
  trace: RunTrace | null,
  files: RunFiles,
): WorkloadDefinition {
  const name = results?.options?.workload ?? trace?.header.about['workload'] ?? linKv.name;
  if (results?.requestTypes) {
    // Only the user's module can check this history again, so the recorded verdict stands.
    const { requestTypes: functions, history } = results;
    const check = (): WorkloadResult => ({
      verdict: history ?? 'unknown',
      reasons: [],
      figures: {},
    });
    return { ...linKv, name, functions, check };
  }
  const workload = findWorkload(name);
  if (workload !== undefined) return workload;
  const known = workloads.map((it) => it.name).join(', ');
  throw new RunFileError(
    `${files.directory}: unknown workload "${name}"; expected one of ${known}`,
  );
}

interface RunSettings {
  readonly nodes: readonly string[];
  readonly concurrency: number;
  readonly workload: WorkloadDefinition;
}

/** Reads the history. If the run was aborted before writing it, uses the client events in the trace. */
function readEvents(
  files: RunFiles,
  trace: RunTrace | null,
  { nodes, concurrency, workload }: RunSettings,
): Pick<RecordedHistory, 'events' | 'lines' | 'unrecognizedCount'> {
  const text = files.text('history.jsonl');
  if (text !== null) {
    return withPathInError(files, () => readHistoryEvents(text, workload.functions));
  }
  const history = new TraceHistory(nodes, concurrency, workload.functions);
  if (trace !== null) for (const event of trace.events) history.record(event);
  return { events: history.events, lines: [], unrecognizedCount: 0 };
}

function withPathInError<T>(files: RunFiles, act: () => T): T {
  try {
    return act();
  } catch (error) {
    if (!(error instanceof MalformedHistory)) throw error;
    throw new RunFileError(`${files.path('history.jsonl')}: ${error.message}`);
  }
}

function classify(
  events: readonly HistoryEvent[],
  nodes: readonly string[],
  results: HarnessResults | null,
  answersAlone: AnswersAlone,
): readonly (CompletedOperation | ClassifiedOperation)[] {
  const options = results?.options ?? null;
  if (options === null || nodes.length === 0) return completedOperations(events);
  const { latency, concurrency } = options;
  // Earlier versions used the lin-kv client timeout for every workload.
  const timeoutMs = results?.clientTimeoutMs ?? clientTimeoutMs(linKv.name, latency.meanMs);
  return classifyOperations(events, {
    nodes,
    concurrency,
    clientTimeoutMs: timeoutMs,
    latencyMs: latency.meanMs,
    answersAlone,
  });
}

/** Combines the recorded verdict with the result of rechecking the history. */
function combineVerdicts(
  results: HarnessResults | null,
  checkResult: WorkloadResult | null,
  files: RunFiles,
): Pick<RunRecord, 'verdict' | 'reasons' | 'warnings'> {
  const reasons: string[] = [...(results?.reasons ?? [])];
  const warnings: string[] = [];
  const recorded = results === null || results.verdict === 'crashed' ? 'unknown' : results.verdict;
  if (results === null) {
    reasons.push(
      `${files.path('results.json')} is missing: the run was aborted. The results are partial.`,
    );
  } else if (results.verdict === 'crashed') {
    reasons.unshift('The run was aborted. The results are partial.');
  }
  const rechecked = checkResult?.verdict ?? 'unknown';
  const wasInvalid = results?.history === 'invalid';
  const recordedForHistory = wasInvalid ? 'invalid' : recorded;
  if (rechecked === 'invalid' && recordedForHistory !== 'invalid') {
    if (recorded !== 'unknown') warnings.push(mismatchWarning(recorded, rechecked));
    reasons.push(...(checkResult?.reasons ?? []));
  }
  if (rechecked === 'valid' && wasInvalid) {
    warnings.push(mismatchWarning('invalid', rechecked));
  }
  return { verdict: rechecked === 'invalid' ? 'invalid' : recorded, reasons, warnings };
}

function mismatchWarning(recorded: string, rechecked: string): string {
  return `The recorded verdict on this history is ${recorded}, but the checker now reports ${rechecked}. The files have changed since, or one of the two checkers is wrong.`;
}
