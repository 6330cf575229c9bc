/** Summarizes a run of Maelstrom for the table, from its results, its history and its log. */

import { type Edn, EdnError, readEdn } from '../../check/checker/edn.ts';
import { checkHistory, MalformedHistory, readJepsenHistory } from '../../check/checker/index.ts';
import { linKv } from '../../check/workloads/lin-kv.ts';
import { countByName } from '../../model/collections.ts';
import { detectWorkload } from '../../run/recorded/detect-workload.ts';
import { formAt, isKeyword, numberIn } from '../../run/recorded/edn-values.ts';
import type { RunFiles } from '../../run/recorded/files.ts';
import { type MaelstromResults, readResults } from '../../run/recorded/maelstrom-results.ts';
import { RunFileError } from '../../run/recorded/run-file-error.ts';
import { extractNodeError, findingsIn, type LogFindings } from './log-warnings.ts';
import { noResults, type Results } from './outcome.ts';

/** Longer histories are not parsed for latencies and faults, because that would take too long. */
const maxHistoryCharacters = 64 * 1024 * 1024;

/** Reads the results of a Maelstrom run, and the warnings in its log. */
export function readMaelstromOutcome(files: RunFiles): {
  readonly results: Results;
  readonly findings: LogFindings;
} {
  const findings = readLog(files);
  try {
    const results = readResults(files);
    if (results === null) return { results: abortedResults('results.edn is missing'), findings };
    return {
      results: withErrorsChecked({ ...results, ...readHistory(files) }, files),
      findings: withExceptions(findings, results),
    };
  } catch (error) {
    if (error instanceof MalformedHistory) {
      return { results: abortedResults(`cannot read history.edn: ${error.message}`), findings };
    }
    if (!(error instanceof RunFileError)) throw error;
    return { results: abortedResults(error.message), findings };
  }
}

/** Rechecks a lin-kv history. Maelstrom ignores errors 20 and 22, so it does not notice when all nodes lose a key. */
function withErrorsChecked(results: Results, files: RunFiles): Results {
  const text = results.verdict === 'valid' ? (files.text('history.edn') ?? '') : '';
  if (text === '' || detectWorkload(text) !== linKv) return results;
  if (checkHistory(readJepsenHistory(text)).verdict !== 'invalid') return results;
  const reason =
    'Maelstrom says valid, but it ignores errors 20 and 22, which are not linearizable';
  return { ...results, verdict: 'invalid', reasons: [reason] };
}

function abortedResults(reason: string): Results {
  return { ...noResults, reasons: [reason] };
}

function readLog(files: RunFiles): LogFindings {
  try {
    return findingsIn(files.text('jepsen.log') ?? '');
  } catch (error) {
    if (!(error instanceof RunFileError)) throw error;
    return { nodeWarnings: [], otherWarnings: [{ text: error.message, times: 1 }] };
  }
}

/**
 * Adds a node warning if the log yielded none but `results.edn` records an exception caused by a node. Even a valid run
 * can record exceptions, and its log may be missing.
 */
function withExceptions(findings: LogFindings, { exceptions }: MaelstromResults): LogFindings {
  if (findings.nodeWarnings.length > 0) return findings;
  for (const { message } of exceptions) {
    const nodeError = extractNodeError(message);
    if (nodeError !== null) return { ...findings, nodeWarnings: [{ text: nodeError, times: 1 }] };
  }
  return findings;
}

type HistoryStats = Pick<Results, 'latencyMs' | 'partitions'>;

function readHistory(files: RunFiles): HistoryStats {
  let forms: readonly Edn[] = [];
  try {
    const text = files.text('history.edn') ?? '';
    if (text.length <= maxHistoryCharacters) forms = readEdn(text);
  } catch (error) {
    if (!(error instanceof EdnError) && !(error instanceof RunFileError)) throw error;
  }
  const [only, ...others] = forms;
  const operations = only?.kind === 'sequence' && others.length === 0 ? only.items : forms;
  return { latencyMs: latencies(operations), partitions: countByName(partitionShapes(operations)) };
}

/** Median and 99th percentile of the clients' operations that ended ok. */
function latencies(operations: readonly Edn[]): Results['latencyMs'] {
  const invokeTimes = new Map<number, number>();
  const durationsMs: number[] = [];
  for (const operation of operations) {
    const process = numberIn(formAt(operation, 'process'));
    const time = numberIn(formAt(operation, 'time'));
    if (process === undefined || time === undefined) continue;
    const type = formAt(operation, 'type');
    if (isKeyword(type, 'invoke')) invokeTimes.set(process, time);
    const begin = invokeTimes.get(process);
    if (isKeyword(type, 'ok') && begin !== undefined) durationsMs.push((time - begin) / 1e6);
  }
  durationsMs.sort((a, b) => a - b);
  const median = durationsMs[Math.ceil(0.5 * durationsMs.length) - 1];
  const p99 = durationsMs[Math.ceil(0.99 * durationsMs.length) - 1];
  return median === undefined || p99 === undefined ? null : { median, p99 };
}

/**
 * Returns the shape of each partition in a history, such as `majorities-ring`. The nemesis logs two operations per
 * partition, and only the first has the shape keyword as its value.
 */
function partitionShapes(operations: readonly Edn[]): string[] {
  return operations.flatMap((operation) => {
    if (!isKeyword(formAt(operation, 'f'), 'start-partition')) return [];
    const value = formAt(operation, 'value');
    return value?.kind === 'keyword' ? [value.name] : [];
  });
}
