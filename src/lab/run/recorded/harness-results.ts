/** Reads the `results.json` written by the test harness. */

import type { MessageCounts } from '../../model/history/statistics.ts';
import type { ReportedOptions } from '../harness/harness-settings.ts';
import type { RunFiles } from './files.ts';
import { RunFileError } from './run-file-error.ts';

export interface HarnessResults {
  readonly verdict: 'valid' | 'invalid' | 'unknown' | 'crashed';
  readonly reasons: readonly string[];
  /** The consistency checker's verdict, ignoring protocol and availability failures. Null if none was recorded. */
  readonly history: 'valid' | 'invalid' | 'unknown' | null;
  /** The client timeout; null for runs of earlier versions, which did not record it. */
  readonly clientTimeoutMs: number | null;
  /** The run's message counts, or null if the run was aborted. */
  readonly statistics: { readonly messages: MessageCounts } | null;
  /** The request types of a user's own workload. Null for a built-in one. */
  readonly requestTypes: readonly string[] | null;
  /** The run's options, or null if they are missing or malformed. */
  readonly options: HarnessResultsOptions | null;
}

interface HarnessResultsOptions extends ReportedOptions {
  readonly workload: string;
  readonly consistencyModels: readonly string[];
}

const verdicts: readonly unknown[] = ['valid', 'invalid', 'unknown', 'crashed'];

/** Reads a run's `results.json`. Returns null if the file does not exist. */
export function readHarnessResults(files: RunFiles): HarnessResults | null {
  const text = files.text('results.json');
  if (text === null) return null;
  const path = files.path('results.json');
  let json: unknown;
  try {
    json = JSON.parse(text);
  } catch (error) {
    throw new RunFileError(`${path} is not valid JSON: ${(error as Error).message}`);
  }
  if (!isObject(json)) throw new RunFileError(`${path} is not an object`);
  const { verdict, reasons = [], history, statistics, options, clientTimeoutMs } = json;
  if (!verdicts.includes(verdict)) {
    throw new RunFileError(`${path}: invalid verdict: ${JSON.stringify(verdict)?.slice(0, 40)}`);
  }
  if (!Array.isArray(reasons) || !reasons.every((it) => typeof it === 'string')) {
    throw new RunFileError(`${path}: reasons must be an array of strings`);
  }
  const messages = isObject(statistics) ? statistics['messages'] : null;
  // Report the actual duration instead of the configured time limit, because the run may have been stopped early.
  const { loadSeconds } = json;
  const actual =
    isNumber(loadSeconds) && verdict !== 'crashed' ? { timeLimitSeconds: loadSeconds } : {};
  return {
    verdict: verdict as HarnessResults['verdict'],
    reasons,
    history: historyVerdict(history, reasons),
    clientTimeoutMs: typeof clientTimeoutMs === 'number' ? clientTimeoutMs : null,
    statistics: isMessages(messages) ? { messages } : null,
    requestTypes: isStringArray(json['requestTypes']) ? (json['requestTypes'] as string[]) : null,
    options: isOptions(options) ? { consistencyModels: [], ...options, ...actual } : null,
  };
}

/**
 * Returns the recorded consistency verdict. Older versions had no `history` field, so fall back to searching `reasons`.
 */
function historyVerdict(history: unknown, reasons: readonly string[]): HarnessResults['history'] {
  if (history === 'valid' || history === 'invalid' || history === 'unknown') return history;
  return reasons.some((reason) => reason.startsWith('Not linearizable')) ? 'invalid' : null;
}

function isObject(value: unknown): value is { readonly [name: string]: unknown } {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function isMessages(value: unknown): value is MessageCounts {
  return isObject(value) && ['servers', 'clients', 'lost'].every((it) => isNumber(value[it]));
}

function isOptions(value: unknown): value is ReportedOptions & {
  readonly workload: string;
  readonly consistencyModels?: string[];
} {
  if (!isObject(value)) return false;
  const { workload, bin, args, nodes, latency, faults, consistencyModels = [] } = value;
  return (
    typeof workload === 'string' &&
    typeof bin === 'string' &&
    [args, nodes, faults, consistencyModels].every(isStringArray) &&
    isObject(latency) &&
    isNumber(latency['meanMs']) &&
    typeof latency['distribution'] === 'string' &&
    ['concurrency', 'rate', 'nemesisIntervalSeconds', 'timeLimitSeconds', 'seed'].every((it) =>
      isNumber(value[it]),
    )
  );
}

function isNumber(value: unknown): value is number {
  return typeof value === 'number';
}

function isStringArray(value: unknown): boolean {
  return Array.isArray(value) && value.every((it) => typeof it === 'string');
}
