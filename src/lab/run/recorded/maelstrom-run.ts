/** Reads a run of the real Maelstrom from its directory: `history.edn`, `results.edn`, logs. */

import { realpathSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { clientTimeoutMs } from '../../../maelstrom/quirks/client-timeout.ts';
import { MalformedHistory } from '../../check/checker/index.ts';
import { findWorkload } from '../../check/workloads/index.ts';
import type {
  WorkloadDefinition,
  WorkloadResult,
} from '../../check/workloads/workload-definition.ts';
import { plural } from '../../model/counts.ts';
import {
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
import { recordOfHistory } from '../../show/runs/history-record.ts';
import { readSamples } from '../../show/runs/read-samples.ts';
import type { RunRecord } from '../../show/runs/run-record.ts';
import { checkRecordedHistory } from '../harness/check-run.ts';
import { detectWorkload } from './detect-workload.ts';
import { compareNatural, type RunFiles } from './files.ts';
import type { RecordedHistory } from './history-events.ts';
import {
  type HistoryText,
  parseHistoryText,
  readLoggedHistory,
  rebuiltHistoryNote,
} from './maelstrom-log.ts';
import { readResults } from './maelstrom-results.ts';
import { loggedRoles } from './maelstrom-roles.ts';
import { type MaelstromTest, readMaelstromTest } from './maelstrom-test.ts';
import { openNodeTraces } from './maelstrom-traces.ts';
import { combineVerdicts, summaryRowsOf } from './maelstrom-verdict.ts';
import { RunFileError } from './run-file-error.ts';

export const noDiagramNote =
  'There is no message diagram, because the nodes wrote no traces. For one, end the command of Maelstrom with: -- --trace trace/';

export function isMaelstromRun(files: RunFiles): boolean {
  return ['history.edn', 'results.edn', 'jepsen.log'].some((name) => files.has(name));
}

/**
 * Loads a recorded Maelstrom run, and checks its history with raftwright's checker.
 *
 * @throws RunFileError if one of the run's files is malformed
 */
export function readMaelstromRun(files: RunFiles): RunRecord {
  const results = readResults(files);
  const test = readMaelstromTest(files);
  const history = findHistory(files);
  const workload = maelstromWorkload(test.workload, files, history.text);
  const models = test.consistencyModels.filter((it) => workload.consistencyModels.includes(it));
  const { events, lines } = readHistory(history, workload);
  const nodes = test.nodes ?? nodesIn(files, events);
  const checkResult = recheck(
    workload,
    { events, lines },
    { ...test, nodes, models },
    history.path,
  );
  const operations = classify(events, nodes, test, workload, models);
  const classified = operations.filter((it): it is ClassifiedOperation => 'attainability' in it);
  const noMessages = { servers: 0, clients: 0, lost: 0, overflowed: 0 };
  const statistics = computeStatistics(events, noMessages, workload.functions);
  const titleSuffix = nodes.length === 0 ? '' : `: ${plural(nodes.length, 'node')}`;
  const outcome = combineVerdicts(results, checkResult, workload, files);
  const trace = test.zeroMs === null ? null : openNodeTraces(files.directory, test.zeroMs);
  const record = recordOfHistory({
    ...outcome,
    reasons: history.isRebuilt ? [...outcome.reasons, rebuiltHistoryNote] : outcome.reasons,
    title: `${workload.name} under Maelstrom${titleSuffix}`,
    settings: [...test.facts, ...summaryRowsOf(results, checkResult)],
    nodes,
    minDurationMs: history.isPartial ? 0 : 1000 * (test.timeLimitSeconds ?? 0),
    events,
    operations,
    statistics: {
      ...statistics,
      messages: results?.messages ?? null,
      // Maelstrom does not say how long a node took to start.
      faults: { ...statistics.faults, restartMs: null },
    },
    bound: classified.length > 0 ? availabilityBound(classified) : null,
    checked: checkResult?.linearizability ?? null,
    checkerStatistics: checkResult?.figures ?? {},
    validLabel: workload.validWord ?? 'valid',
    claim: workload.claim({ consistencyModels: models }),
    answersAlone: workload.answersAlone?.(models) ?? false,
    trace,
    samples: readSamples(files.directory, nodes, test.zeroMs),
    whyNoRoles: `Roles are not known, because ${
      test.zeroMs === null
        ? 'jepsen.log does not record when the history began'
        : 'node-logs/ contains no role changes'
    }. The lanes show the injected faults.`,
    omitted: [
      ...(classified.length > 0 || operations.length === 0
        ? []
        : [
            'The availability bound is unknown: jepsen.log does not record the latency and the nodes.',
          ]),
      ...(trace === null ? [noDiagramNote] : []),
    ],
  });
  if (test.zeroMs === null) return record;
  const roles = loggedRoles(files, record, test.zeroMs);
  const roleEndsMs = [...roles.values()].map((spans) => spans.at(-1)?.toMs ?? 0);
  return { ...record, roles, durationMs: Math.max(record.durationMs, ...roleEndsMs) };
}

interface HistoryFile extends HistoryText {
  readonly path: string;
  readonly isRebuilt: boolean;
}

/** Reads `history.edn`, or falls back to `jepsen.log`. The text is empty if neither has events. */
function findHistory(files: RunFiles): HistoryFile {
  const text = files.text('history.edn') ?? '';
  const isMissing = text.trim() === '';
  const rebuilt = isMissing ? readLoggedHistory(files) : null;
  return rebuilt === null
    ? { text, isPartial: isMissing, path: files.path('history.edn'), isRebuilt: false }
    : { ...rebuilt, path: files.path('jepsen.log'), isRebuilt: true };
}

type ParsedHistory = Pick<RecordedHistory, 'events' | 'lines'>;

function readHistory(history: HistoryFile, { name, functions }: WorkloadDefinition): ParsedHistory {
  if (history.text.trim() === '') return { events: [], lines: [] };
  return withPathInError(history.path, name, () => parseHistoryText(history, functions));
}

/** Checks the history with raftwright's checker. Returns null if it has no client operations. */
function recheck(
  workload: WorkloadDefinition,
  { events, lines }: ParsedHistory,
  {
    nodes,
    concurrency,
    models,
  }: Pick<MaelstromTest, 'concurrency'> & {
    readonly nodes: readonly string[];
    readonly models: readonly string[];
  },
  path: string,
): WorkloadResult | null {
  if (events.every(({ process }) => process === 'nemesis')) return null;
  const context = {
    nodes,
    concurrency: concurrency ?? 100 * Math.max(1, nodes.length),
    consistencyModels: models,
  };
  return withPathInError(path, workload.name, () =>
    checkRecordedHistory(workload, events, context, lines),
  );
}

function withPathInError<T>(path: string, workload: string, act: () => T): T {
  try {
    return act();
  } catch (error) {
    if (!(error instanceof MalformedHistory)) throw error;
    throw new RunFileError(`${path} is not a valid ${workload} history: ${error.message}`);
  }
}

/** Derives the node names from the log file names, or else from the partitions. */
function nodesIn(files: RunFiles, events: readonly HistoryEvent[]): readonly string[] {
  const names = new Set([...files.names('node-logs', '.log'), ...files.names('log', '.log')]);
  if (names.size > 0) return [...names].sort(compareNatural);
  for (const event of events) {
    if (event.process !== 'nemesis') continue;
    if (event.f === 'start-partition') {
      for (const [node, ignored] of Object.entries(event.value.grudge)) {
        for (const name of [node, ...ignored]) names.add(name);
      }
    }
  }
  return [...names].sort(compareNatural);
}

function classify(
  events: readonly HistoryEvent[],
  nodes: readonly string[],
  { latencyMs, concurrency }: MaelstromTest,
  { name, answersAlone }: WorkloadDefinition,
  models: readonly string[],
): readonly (CompletedOperation | ClassifiedOperation)[] {
  const isBoundRoundRobin = concurrency !== null && concurrency % Math.max(1, nodes.length) === 0;
  if (nodes.length === 0 || latencyMs === null || !isBoundRoundRobin)
    return completedOperations(events);
  const timeoutMs = clientTimeoutMs(name, latencyMs);
  return classifyOperations(events, {
    nodes,
    concurrency,
    clientTimeoutMs: timeoutMs,
    latencyMs,
    answersAlone: answersAlone?.(models) ?? false,
  });
}

/** Detects the workload from the log, the directory name (`store/WORKLOAD/TIME`) or the operations, in that order. */
function maelstromWorkload(
  logged: string | null,
  files: RunFiles,
  history: string,
): WorkloadDefinition {
  const directory = basename(dirname(realpathSync(files.directory)));
  return findWorkload(logged ?? '') ?? findWorkload(directory) ?? detectWorkload(history);
}
