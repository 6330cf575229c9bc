/** Reads the results of a run of Maelstrom: `results.edn`, `history.edn` and `jepsen.log`. */

import { canonicalEdn, type Edn, EdnError, readEdn } from '../../check/checker/edn.ts';
import { checkHistory, MalformedHistory, readJepsenHistory } from '../../check/checker/index.ts';
import { linKv } from '../../check/workloads/lin-kv.ts';
import { countByName } from '../../model/collections.ts';
import { detectWorkload } from '../../run/recorded/detect-workload.ts';
import { formAt, isKeyword, numberIn, textIn } from '../../run/recorded/edn-values.ts';
import type { RunFiles } from '../../run/recorded/files.ts';
import { RunFileError } from '../../run/recorded/run-file-error.ts';
import { abbreviate } from './abbreviate.ts';
import { extractNodeError, findingsIn, type LogFindings } from './log-warnings.ts';
import { noResults, type Results, type Verdict } from './outcome.ts';

/** Longer histories are not parsed for latencies and faults, because that would take too long. */
const maxHistoryCharacters = 64 * 1024 * 1024;
const maxReasonLength = 300;

/** Reads the results of a Maelstrom run, and the warnings in its log. */
export function readMaelstromOutcome(files: RunFiles): {
  readonly results: Results;
  readonly findings: LogFindings;
} {
  const findings = readLog(files);
  try {
    const text = files.text('results.edn');
    if (text === null) return { results: abortedResults('results.edn is missing'), findings };
    const [form] = readEdn(text);
    if (form === undefined) return { results: abortedResults('results.edn is empty'), findings };
    return {
      results: withStrictCheck({ ...parseResults(form), ...readHistory(files) }, files),
      findings: withExceptions(findings, form),
    };
  } catch (error) {
    if (error instanceof MalformedHistory) {
      return { results: abortedResults(`cannot read history.edn: ${error.message}`), findings };
    }
    if (!(error instanceof EdnError) && !(error instanceof RunFileError)) throw error;
    return { results: abortedResults(`cannot read results.edn: ${error.message}`), findings };
  }
}

/**
 * Rechecks a lin-kv history in strict mode if nodes were killed. Maelstrom ignores "key does not exist" errors, so it
 * does not notice when all nodes lose a key.
 */
function withStrictCheck(results: Results, files: RunFiles): Results {
  const text = results.verdict === 'valid' ? (files.text('history.edn') ?? '') : '';
  if (!text.includes(':f :kill') || detectWorkload(text) !== linKv) return results;
  if (checkHistory(readJepsenHistory(text), { strict: true }).verdict !== 'invalid') return results;
  const reason = 'Maelstrom says valid, but it ignores errors 20 and 22, which show lost writes';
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
function withExceptions(findings: LogFindings, results: Edn): LogFindings {
  const exceptions = formAt(results, 'exceptions', 'exceptions');
  if (exceptions === undefined || findings.nodeWarnings.length > 0) return findings;
  for (const text of stringsIn(exceptions)) {
    const nodeError = extractNodeError(text);
    if (nodeError !== null) return { ...findings, nodeWarnings: [{ text: nodeError, times: 1 }] };
  }
  return findings;
}

/** Collects all strings in a form, recursively. */
function stringsIn(form: Edn): string[] {
  switch (form.kind) {
    case 'string':
      return [form.value];
    case 'tagged':
      return stringsIn(form.form);
    case 'map':
      return form.entries.flatMap(([, value]) => stringsIn(value));
    case 'set':
    case 'sequence':
      return form.items.flatMap(stringsIn);
    default:
      return [];
  }
}

function parseResults(results: Edn): Omit<Results, keyof HistoryStats> {
  const stats = formAt(results, 'stats');
  const count = numberIn(formAt(stats, 'count'));
  const ok = numberIn(formAt(stats, 'ok-count'));
  const fraction = numberIn(formAt(results, 'availability', 'ok-fraction'));
  const net = formAt(results, 'net');
  const servers = formAt(net, 'servers') ?? formAt(net, 'stats', 'servers');
  const reasons = reasonsIn(results);
  return {
    verdict: verdictOf(formAt(results, 'valid?')) ?? 'unknown',
    reasons,
    lacksOnlyAvailability:
      reasons.length === 1 && verdictOf(formAt(results, 'availability', 'valid?')) === 'invalid',
    stableLatencyMs: medianAndMax(formAt(results, 'workload', 'stable-latencies')),
    operations:
      count === undefined || ok === undefined
        ? null
        : {
            count,
            ok,
            fail: numberIn(formAt(stats, 'fail-count')) ?? 0,
            info: numberIn(formAt(stats, 'info-count')) ?? 0,
          },
    okFraction:
      fraction ?? (count === undefined || ok === undefined || count === 0 ? null : ok / count),
    messagesPerOperation: numberIn(formAt(servers, 'msgs-per-op')) ?? null,
  };
}

/** Reads the median and the maximum from a map of quantiles. */
function medianAndMax(quantiles: Edn | undefined): Results['stableLatencyMs'] {
  if (quantiles?.kind !== 'map') return null;
  const [median, max] = [0.5, 1].map((quantile) =>
    numberIn(quantiles.entries.find(([key]) => numberIn(key) === quantile)?.[1]),
  );
  return median === undefined || max === undefined ? null : { median, max };
}

function verdictOf(form: Edn | undefined): Verdict | null {
  if (form?.kind === 'atom') return form.text === 'true' ? 'valid' : 'invalid';
  return isKeyword(form, 'unknown') ? 'unknown' : null;
}

/** Returns one line for each Maelstrom checker (workload, perf, etc.) whose result is not valid. */
function reasonsIn(results: Edn): string[] {
  if (results.kind !== 'map') return [];
  return results.entries.flatMap(([key, part]) => {
    const name = textIn(key) ?? canonicalEdn(key);
    const verdict = verdictOf(formAt(part, 'valid?'));
    if (verdict === null || verdict === 'valid') return [];
    const detail = errorIn(part) ?? (name === 'perf' ? '' : canonicalEdn(part));
    return [
      abbreviate(
        detail === '' ? `${name} is ${verdict}` : `${name} is ${verdict}: ${detail}`,
        maxReasonLength,
      ),
    ];
  });
}

/** Finds an error in a checker's result, recursively. Returns its first line, or an exception's type and message. */
function errorIn(part: Edn): string | null {
  const error = formAt(part, 'error');
  const via = formAt(error, 'via');
  const cause = via?.kind === 'sequence' ? via.items.at(-1) : undefined;
  if (cause !== undefined) {
    const message = textIn(formAt(cause, 'message'));
    const type = canonicalEdn(formAt(cause, 'type') ?? cause);
    return message === undefined ? type : `${type}: ${message}`;
  }
  const text = textIn(error);
  if (text !== undefined) return text.split('\n')[0] ?? text;
  if (part.kind !== 'map') return null;
  for (const [, inner] of part.entries) {
    const found = inner.kind === 'map' ? errorIn(inner) : null;
    if (found !== null) return found;
  }
  return null;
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
