/** Reads Maelstrom's `results.edn`, for `raftwright report` and `maelstrom/run`. */

import { type Edn, EdnError, readEdn } from '../../check/checker/edn.ts';
import { lineCounter } from '../../check/checker/line-counter.ts';
import type { RunRecord } from '../../show/runs/run-record.ts';
import { formAt, numberIn } from './edn-values.ts';
import type { RunFiles } from './files.ts';
import { exceptionsIn, failuresIn, reasonsFor, verdictIn } from './maelstrom-reasons.ts';
import { RunFileError } from './run-file-error.ts';

export interface MaelstromResults {
  readonly verdict: RunRecord['verdict'];
  /** The verdict of the workload's checker alone. Older versions have a verdict only for the whole run. */
  readonly historyVerdict: RunRecord['verdict'] | null;
  /** Why the run is not valid. A reason may have several lines. */
  readonly reasons: readonly string[];
  /** The run is invalid, but only because too few operations ended ok for `--availability`. */
  readonly lacksOnlyAvailability: boolean;
  /** The exceptions that Maelstrom's clients threw, one for each class. Even a valid run can have some. */
  readonly exceptions: readonly { readonly count: number; readonly message: string }[];
  readonly operations: {
    readonly count: number;
    readonly ok: number;
    readonly fail: number;
    readonly info: number;
  } | null;
  /** The fraction of operations that ended ok, from 0 to 1. */
  readonly okFraction: number | null;
  /** For set workloads: the time from an add's acknowledgement to the last read that lacked the added element. */
  readonly stableLatencyMs: { readonly median: number; readonly max: number } | null;
  /** Server-to-server messages per client operation. */
  readonly messagesPerOperation: number | null;
  readonly messages: RunRecord['statistics']['messages'];
}

/**
 * Reads a run's `results.edn`. Returns null if the file does not exist.
 *
 * @throws RunFileError if the file is unreadable, empty, truncated or malformed
 */
export function readResults(files: RunFiles): MaelstromResults | null {
  const text = files.text('results.edn');
  if (text === null) return null;
  const path = files.path('results.edn');
  const results = parse(text, path);
  const verdict = verdictIn(results);
  if (verdict === null) throw new RunFileError(`${path} is not a map with a :valid? verdict`);
  const failures = failuresIn(results);
  const operations = operationsIn(formAt(results, 'stats'));
  const servers = formAt(results, 'net', 'servers') ?? formAt(results, 'net', 'stats', 'servers');
  return {
    verdict,
    historyVerdict: verdictIn(formAt(results, 'workload')),
    reasons: reasonsFor(failures),
    lacksOnlyAvailability:
      verdict === 'invalid' && failures.every(({ path }) => path[0] === 'availability'),
    exceptions: exceptionsIn(results),
    operations,
    okFraction:
      numberIn(formAt(results, 'availability', 'ok-fraction')) ??
      (operations === null || operations.count === 0 ? null : operations.ok / operations.count),
    stableLatencyMs: medianAndMax(formAt(results, 'workload', 'stable-latencies')),
    messagesPerOperation: numberIn(formAt(servers, 'msgs-per-op')) ?? null,
    messages: messagesIn(servers),
  };
}

function parse(text: string, path: string): Edn {
  try {
    const [form] = readEdn(text);
    if (form === undefined) throw new RunFileError(`${path} is empty`);
    return form;
  } catch (error) {
    if (!(error instanceof EdnError)) throw error;
    const line = lineCounter(text)(error.at);
    throw new RunFileError(`${path} is truncated or malformed: line ${line}: ${error.message}`);
  }
}

function operationsIn(stats: Edn | undefined): MaelstromResults['operations'] {
  const [count, ok, fail = 0, info = 0] = ['count', 'ok-count', 'fail-count', 'info-count'].map(
    (name) => numberIn(formAt(stats, name)),
  );
  return count === undefined || ok === undefined ? null : { count, ok, fail, info };
}

/** Reads the median and the maximum from a map of quantiles. */
function medianAndMax(quantiles: Edn | undefined): MaelstromResults['stableLatencyMs'] {
  if (quantiles?.kind !== 'map') return null;
  const [median, max] = [0.5, 1].map((quantile) =>
    numberIn(quantiles.entries.find(([key]) => numberIn(key) === quantile)?.[1]),
  );
  return median === undefined || max === undefined ? null : { median, max };
}

function messagesIn(servers: Edn | undefined): MaelstromResults['messages'] {
  const count = numberIn(formAt(servers, 'msg-count'));
  if (count === undefined) return null;
  const sent = numberIn(formAt(servers, 'send-count'));
  const received = numberIn(formAt(servers, 'recv-count'));
  return {
    servers: count,
    lost: sent === undefined || received === undefined ? null : Math.max(0, sent - received),
    serverMessagesPerOperation: numberIn(formAt(servers, 'msgs-per-op')) ?? 0,
  };
}
