/** Reads the test harness's `results.json` for the summary table. Missing fields are omitted. */

import { countByName } from '../../model/collections.ts';
import type { RunFiles } from '../../run/recorded/files.ts';
import { RunFileError } from '../../run/recorded/run-file-error.ts';
import { noResults, type Results, type Verdict } from './outcome.ts';

interface Fields {
  readonly [name: string]: unknown;
}

const verdicts: { readonly [harnessVerdict: string]: Verdict } = {
  valid: 'valid',
  invalid: 'invalid',
  unknown: 'unknown',
  crashed: 'aborted',
};

export function readHarnessOutcome(files: RunFiles): Results {
  let results: Fields;
  let partitions: Results['partitions'];
  try {
    partitions = countByName(partitionShapes(files.text('history.jsonl') ?? ''));
    const text = files.text('results.json');
    if (text === null) return { ...noResults, reasons: ['results.json is missing'] };
    results = fieldsOf(JSON.parse(text));
  } catch (error) {
    if (!(error instanceof SyntaxError) && !(error instanceof RunFileError)) throw error;
    return { ...noResults, reasons: [`cannot read the results: ${error.message}`] };
  }
  const { verdict } = results;
  const reasons = Array.isArray(results['reasons']) ? results['reasons'].map(String) : [];
  const statistics = fieldsOf(results['statistics']);
  const { invoked, ok, fail, info, latencyMs } = fieldsOf(statistics['all']);
  const { median, p99 } = fieldsOf(latencyMs);
  return {
    verdict: verdicts[String(verdict)] ?? 'unknown',
    reasons,
    lacksOnlyAvailability: reasons.length === 1 && /; asked for: /.test(reasons[0] ?? ''),
    stableLatencyMs: null,
    operations:
      typeof invoked === 'number' && typeof ok === 'number'
        ? { count: invoked, ok, fail: Number(fail ?? 0), info: Number(info ?? 0) }
        : null,
    okFraction: numberOrNull(statistics['availability']),
    latencyMs: typeof median === 'number' && typeof p99 === 'number' ? { median, p99 } : null,
    messagesPerOperation: numberOrNull(
      fieldsOf(statistics['messages'])['serverMessagesPerOperation'],
    ),
    partitions,
  };
}

function partitionShapes(history: string): string[] {
  return history.split('\n').flatMap((line) => {
    if (!line.includes('"start-partition"')) return [];
    const { f, value } = fieldsOf(JSON.parse(line));
    const { shape } = fieldsOf(value);
    return f === 'start-partition' && typeof shape === 'string' ? [shape] : [];
  });
}

function fieldsOf(value: unknown): Fields {
  return typeof value === 'object' && value !== null ? (value as Fields) : {};
}

function numberOrNull(value: unknown): number | null {
  return typeof value === 'number' ? value : null;
}
