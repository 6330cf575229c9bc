/** Reads Maelstrom's own verdict from `results.edn`, for comparison with this project's checker. */

import { type Edn, EdnError, readEdn } from '../../check/checker/edn.ts';
import { lineCounter } from '../../check/checker/line-counter.ts';
import type {
  WorkloadDefinition,
  WorkloadResult,
} from '../../check/workloads/workload-definition.ts';
import type { RunRecord } from '../../show/runs/run-record.ts';
import { formAt, numberIn, textIn } from './edn-values.ts';
import type { RunFiles } from './files.ts';
import { RunFileError } from './run-file-error.ts';

/** Reads a run's `results.edn`. Returns null if the file does not exist. */
export function readResults(files: RunFiles): Edn | null {
  const text = files.text('results.edn');
  if (text === null) return null;
  const path = files.path('results.edn');
  try {
    const [form] = readEdn(text);
    if (form?.kind !== 'map') throw new RunFileError(`${path} is not a map`);
    return form;
  } catch (error) {
    if (!(error instanceof EdnError)) throw error;
    throw new RunFileError(`${path}: line ${lineCounter(text)(error.at)}: ${error.message}`);
  }
}

type Verdict = RunRecord['verdict'];

function verdictIn(form: Edn | undefined): Verdict | null {
  if (form === undefined) return null;
  if (form.kind === 'atom') return form.text === 'true' ? 'valid' : 'invalid';
  return textIn(form) === 'unknown' ? 'unknown' : null;
}

/** Maelstrom's verdict on the history alone. Older versions have a verdict only for the whole run. */
function theirs(results: Edn | null): Verdict | null {
  const form = results ?? undefined;
  return verdictIn(formAt(form, 'workload', 'valid?')) ?? verdictIn(formAt(form, 'valid?'));
}

/** Combines Maelstrom's verdict with raftwright's. The worse of the two is reported. */
export function combineVerdicts(
  results: Edn | null,
  checkResult: WorkloadResult | null,
  workload: WorkloadDefinition,
  files: RunFiles,
): Pick<RunRecord, 'verdict' | 'reasons' | 'warnings'> {
  const reasons: string[] = [];
  const warnings: string[] = [];
  const ours = checkResult?.verdict ?? 'unknown';
  const historyVerdict = theirs(results);
  const runVerdict = verdictIn(formAt(results ?? undefined, 'valid?'));
  if (results === null) {
    const path = files.path('results.edn');
    reasons.push(
      `${path} is missing: the run was interrupted or crashed before Maelstrom reached a verdict.`,
    );
  }
  if (checkResult === null) {
    reasons.push(`${files.path('history.edn')} is missing or empty: there is nothing to check.`);
  }
  const isDecided = ours !== 'unknown' && historyVerdict !== null && historyVerdict !== 'unknown';
  if (isDecided && ours !== historyVerdict) {
    warnings.push(
      mismatchWarning(
        historyVerdict,
        ours,
        workload,
        checkResult?.linearizability?.strict === true,
      ),
    );
  }
  for (const name of failedCheckers(results)) reasons.push(`Maelstrom: ${name} is not valid.`);
  if (checkResult !== null && ours !== 'valid') reasons.push(...checkResult.reasons);
  const all = [ours, historyVerdict, runVerdict];
  const verdict = all.includes('invalid')
    ? 'invalid'
    : all.includes('unknown')
      ? 'unknown'
      : 'valid';
  return {
    verdict: results === null && verdict === 'valid' ? 'unknown' : verdict,
    reasons,
    warnings,
  };
}

function mismatchWarning(
  theirs: 'valid' | 'invalid',
  ours: 'valid' | 'invalid',
  { validWord }: WorkloadDefinition,
  isStrict: boolean,
): string {
  const wordOf = (verdict: string): string =>
    validWord === undefined ? verdict : `${verdict === 'valid' ? '' : 'not '}${validWord}`;
  const why =
    validWord === undefined
      ? 'Some rules differ on purpose: see docs/testing/harness.md.'
      : isStrict && ours === 'invalid'
        ? 'Nodes were killed, so raftwright also checks errors 20 and 22, which Maelstrom ignores.'
        : 'One of them is wrong.';
  return `The two checkers differ: Maelstrom says that the history is ${wordOf(theirs)}, and raftwright says that it is ${wordOf(ours)}. ${why}`;
}

/** Returns the names of the checkers in `results.edn` that report `:valid? false`. */
function failedCheckers(results: Edn | null): string[] {
  if (results?.kind !== 'map') return [];
  return results.entries.flatMap(([key, part]) => {
    const name = textIn(key);
    return name !== undefined && verdictIn(formAt(part, 'valid?')) === 'invalid' ? [name] : [];
  });
}

export function messagesIn(results: Edn | null): RunRecord['statistics']['messages'] {
  const net = formAt(results ?? undefined, 'net');
  const servers = formAt(net, 'servers') ?? formAt(net, 'stats', 'servers');
  const count = numberIn(formAt(servers, 'msg-count'));
  if (count === undefined) return null;
  const [sent, received] = [
    numberIn(formAt(servers, 'send-count')),
    numberIn(formAt(servers, 'recv-count')),
  ];
  return {
    servers: count,
    lost: sent === undefined || received === undefined ? null : Math.max(0, sent - received),
    serverMessagesPerOperation: numberIn(formAt(servers, 'msgs-per-op')) ?? 0,
  };
}

export function summaryRowsOf(
  results: Edn | null,
  checkResult: WorkloadResult | null,
): (readonly [name: string, value: string])[] {
  const form = results ?? undefined;
  const facts: [string, string][] = [];
  const runVerdict = verdictIn(formAt(form, 'valid?'));
  const historyVerdict = verdictIn(formAt(form, 'workload', 'valid?'));
  facts.push(['Maelstrom’s verdict', runVerdict === null ? 'none' : `${runVerdict}`]);
  if (historyVerdict !== null) facts.push(['Maelstrom’s verdict on the history', historyVerdict]);
  facts.push(['raftwright’s verdict on the history', checkResult?.verdict ?? 'none']);
  const fraction = numberIn(formAt(form, 'availability', 'ok-fraction'));
  if (fraction !== undefined)
    facts.push(['Maelstrom’s availability', `${fraction} (fraction of ok operations)`]);
  const ok = numberIn(formAt(form, 'stats', 'ok-count'));
  const fail = numberIn(formAt(form, 'stats', 'fail-count'));
  const info = numberIn(formAt(form, 'stats', 'info-count'));
  if (ok !== undefined) {
    facts.push(['Maelstrom counts', `${ok} ok, ${fail ?? 0} fail, ${info ?? 0} info`]);
  }
  return facts;
}
