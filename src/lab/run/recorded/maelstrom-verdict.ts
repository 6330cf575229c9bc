/** Compares Maelstrom's verdict on a run with that of this project's checker. */

import { onlyErrorsNote } from '../../check/workloads/maelstrom-difference.ts';
import type {
  WorkloadDefinition,
  WorkloadResult,
} from '../../check/workloads/workload-definition.ts';
import { plural } from '../../model/counts.ts';
import type { RunRecord } from '../../show/runs/run-record.ts';
import { abbreviate } from './abbreviate.ts';
import type { RunFiles } from './files.ts';
import { maxLineLength } from './maelstrom-reasons.ts';
import type { MaelstromResults } from './maelstrom-results.ts';

/** Combines Maelstrom's verdict with raftwright's. The worse of the two is reported. */
export function combineVerdicts(
  results: MaelstromResults | null,
  checkResult: WorkloadResult | null,
  workload: WorkloadDefinition,
  files: RunFiles,
): Pick<RunRecord, 'verdict' | 'reasons' | 'warnings'> {
  const reasons: string[] = [];
  const warnings: string[] = [];
  const ours = checkResult?.verdict ?? 'unknown';
  const runVerdict = results?.verdict ?? 'unknown';
  const historyVerdict = results?.historyVerdict ?? runVerdict;
  if (results === null) {
    const path = files.path('results.edn');
    reasons.push(
      `${path} is missing: the run was interrupted or crashed before Maelstrom reached a verdict.`,
    );
  }
  if (checkResult === null) {
    reasons.push(`${files.path('history.edn')} is missing or empty: there is nothing to check.`);
  }
  const isDecided = ours !== 'unknown' && historyVerdict !== 'unknown';
  if (isDecided && ours !== historyVerdict) {
    warnings.push(
      mismatchWarning(
        historyVerdict,
        ours,
        workload,
        checkResult?.reasons.includes(onlyErrorsNote) === true,
      ),
    );
  }
  if (results !== null) reasons.push(...maelstromReasons(results));
  if (checkResult !== null && ours !== 'valid') reasons.push(...checkResult.reasons);
  const all = [ours, historyVerdict, runVerdict];
  const verdict = all.includes('invalid')
    ? 'invalid'
    : all.includes('unknown')
      ? 'unknown'
      : 'valid';
  return { verdict, reasons, warnings };
}

/** Client exceptions do not affect the verdict, but they often explain why no operation succeeded. */
function maelstromReasons({ verdict, reasons, exceptions }: MaelstromResults): string[] {
  const thrown = (verdict === 'valid' ? [] : exceptions).map(({ count, message }) =>
    abbreviate(`${plural(count, 'client exception')}, such as: ${message}`, maxLineLength),
  );
  return [...reasons, ...thrown].map((reason) => `Maelstrom: ${reason}`);
}

function mismatchWarning(
  theirs: 'valid' | 'invalid',
  ours: 'valid' | 'invalid',
  { validWord }: WorkloadDefinition,
  isOnlyByErrors: boolean,
): string {
  const wordOf = (verdict: string): string =>
    validWord === undefined ? verdict : `${verdict === 'valid' ? '' : 'not '}${validWord}`;
  const why =
    validWord === undefined
      ? 'Some rules differ on purpose: see docs/testing/harness.md.'
      : isOnlyByErrors
        ? 'Only raftwright checks errors 20 and 22.'
        : 'One of them is wrong.';
  return `The two checkers differ: Maelstrom says that the history is ${wordOf(theirs)}, and raftwright says that it is ${wordOf(ours)}. ${why}`;
}

export function summaryRowsOf(
  results: MaelstromResults | null,
  checkResult: WorkloadResult | null,
): (readonly [name: string, value: string])[] {
  const {
    verdict = 'none',
    historyVerdict = null,
    okFraction = null,
    operations = null,
  } = results ?? {};
  const facts: [string, string][] = [['Maelstrom’s verdict', verdict]];
  if (historyVerdict !== null) facts.push(['Maelstrom’s verdict on the history', historyVerdict]);
  facts.push(['raftwright’s verdict on the history', checkResult?.verdict ?? 'none']);
  if (okFraction !== null)
    facts.push(['Maelstrom’s availability', `${okFraction} (fraction of ok operations)`]);
  if (operations !== null) {
    const { ok, fail, info } = operations;
    facts.push(['Maelstrom counts', `${ok} ok, ${fail} fail, ${info} info`]);
  }
  return facts;
}
