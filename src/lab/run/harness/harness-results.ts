/** Checks a run that has ended, and writes its history, verdict, pages and merged trace. */

import {
  mergeTraces,
  readLocatedTrace,
  tracesAt,
  withoutLocations,
  writeTrace,
} from '../../../observe/trace/index.ts';
import type { HistoryEvent } from '../../model/history/history.ts';
import { type CheckedRun, checkRun, type FinishedRun } from './check-run.ts';
import { type HarnessOptions, type HarnessResult, timeoutOf } from './harness-options.ts';
import { writeHarnessPages } from './harness-pages.ts';
import type { RunDirectory } from './run-directory.ts';

export interface EndedRun {
  readonly options: HarnessOptions;
  readonly directory: RunDirectory;
  /** How long the load ran: less than the time limit if the run was stopped early, and 0 if it was aborted. */
  readonly loadSeconds: number;
}

/** Checks the history, and writes the verdict and the pages. */
export function concludeRun(ended: EndedRun, run: FinishedRun): Omit<HarnessResult, 'failover'> {
  const { options, directory, loadSeconds } = ended;
  directory.writeLines('history.jsonl', linesOf(run.events));
  const checked = checkRun(options, { ...run, directory: directory.path });
  const { verdict, reasons, claim, statistics, bound, judgement } = checked;
  writeResults(ended, verdict, reasons, checked);
  const { warnings, traced, samples } = writeHarnessPages(
    directory.path,
    { ...options, timeLimitSeconds: loadSeconds },
    run.events,
    checked,
  );
  // raftwright's own node reports its state in samples, and other workloads need no Raft.
  const isOtherRaft = options.workload.name === 'lin-kv' && !samples?.byNode.size;
  return {
    verdict,
    reasons,
    warnings,
    claim,
    figures: judgement.figures,
    statistics,
    bound,
    invariants: traced?.invariants ?? null,
    unknownFormat: (isOtherRaft && traced?.unknownFormatNote) || null,
    elections: traced?.electionsNote ?? null,
    forwardsAsClient: traced?.forwardsAsClient ?? false,
    directory: directory.path,
  };
}

/** Writes the results of a run that a node's failure has aborted. */
export function concludeAbortedRun(ended: EndedRun, reason: string): void {
  writeResults(ended, 'crashed', [reason], null);
}

/** Merges all traces of a run into the file that `--trace` names, if there is one. */
export function writeMergedTrace({ options: { trace, print }, directory }: EndedRun): void {
  if (trace === null) return;
  try {
    const traces = tracesAt(directory.path).map(readLocatedTrace);
    writeTrace(withoutLocations(mergeTraces(traces)), trace);
  } catch (error) {
    // A missing trace does not change the verdict.
    print(`cannot write the trace: ${(error as Error).message}`);
  }
}

function writeResults(
  { options, directory, loadSeconds }: EndedRun,
  verdict: CheckedRun['verdict'] | 'crashed',
  reasons: readonly string[],
  checked: CheckedRun | null,
): void {
  const { print: _print, interrupt: _interrupt, workload, ...others } = options;
  const results = {
    verdict,
    reasons,
    statistics: checked?.statistics ?? null,
    bound: checked?.bound ?? null,
    history: checked?.judgement.verdict ?? null,
    figures: checked?.judgement.figures ?? {},
    run: directory.runName,
    strict: true,
    loadSeconds,
    clientTimeoutMs: timeoutOf(options),
    ...(workload.isCustom && { requestTypes: workload.functions }),
    options: { workload: workload.name, ...others },
  };
  directory.write('results.json', `${JSON.stringify(results, null, 2)}\n`);
}

function* linesOf(events: readonly HistoryEvent[]): Generator<string, void, undefined> {
  for (const event of events) yield JSON.stringify(event);
}
