/** Checks register histories for `raftwright check`, and suggests flags under which an invalid one would pass. */

import { exitStatus, UsageError } from '../../cli/exit-status.ts';
import type { FlagValues } from '../../cli/flags.ts';
import { print } from '../../cli/print.ts';
import { shellQuote } from '../../common/shell-quote.ts';
import { canonicalEdn, EdnError, readEdn } from '../check/checker/edn.ts';
import {
  type CheckResult,
  Clients,
  checkHistory,
  describeResult,
  type History,
  type RegisterRules,
  readHistoryWith,
  showValue,
  type Value,
} from '../check/checker/index.ts';
import { isInvalidOnlyByErrors, onlyErrorsNote } from '../check/workloads/maelstrom-difference.ts';
import { noSuccessReason } from '../run/harness/check-run.ts';
import { describeClients } from './describe-clients.ts';

export const registerFlagDefinitions = {
  'initial-value': { type: 'string' },
  'ignore-nil-reads': { type: 'boolean', default: false },
} as const;

/**
 * Checks a lin-kv history for linearizability, prints the verdict, and returns the exit status.
 *
 * @throws MalformedHistory
 */
export function checkRegisters(
  text: string,
  flags: FlagValues<typeof registerFlagDefinitions>,
): number {
  const initial = parseInitialValue(flags['initial-value']);
  const clients = new Clients();
  const history = readHistoryWith(text, clients);
  const rules: RegisterRules = {
    ignoreNullReads: flags['ignore-nil-reads'],
    ...initial,
  };
  const result = checkHistory(history, rules);
  const { ok, fail, info, open } = result.operations;
  const inconclusiveReason = noSuccessReason(ok + fail + info + open, ok);
  const isUnknown = inconclusiveReason !== null && result.verdict === 'valid';
  const lines = isUnknown
    ? [inconclusiveReason, 'lin-kv: unknown.']
    : [describeResult(result), ...suggestFlags(history, result, rules)];
  for (const line of [...lines, ...describeClients(clients)]) print(line);
  return exitStatus[isUnknown ? 'unknown' : result.verdict];
}

/** Parses --initial-value as EDN, which also covers JSON scalars. An unquoted word is treated as a string. */
function parseInitialValue(text: string | undefined): Pick<RegisterRules, 'initialValue'> {
  if (text === undefined) return {};
  const [form, ...more] = parseEdnFlag(text);
  const isWord = form?.kind === 'atom' && /^[a-z]/i.test(form.text);
  if (text === 'null' || form?.kind === 'nil') return { initialValue: null };
  if (form === undefined || more.length > 0 || (isWord && !/^(true|false)$/.test(text))) {
    return { initialValue: JSON.stringify(text) };
  }
  return { initialValue: canonicalEdn(form) };
}

function parseEdnFlag(text: string): ReturnType<typeof readEdn> {
  try {
    return readEdn(text);
  } catch (error) {
    if (!(error instanceof EdnError)) throw error;
    throw new UsageError(`--initial-value must be a value such as 0 or "a": ${text}`);
  }
}

/** Limits the extra linearizability searches that look for flags to suggest. The main check has a higher limit. */
const maxHintConfigurations = 200_000;

/** Suggests flags that would make an invalid history linearizable. Usually there are none. */
function suggestFlags(
  history: History,
  result: CheckResult,
  rules: RegisterRules,
): readonly string[] {
  if (result.verdict !== 'invalid') return [];
  const checkWith = (overrides: RegisterRules): CheckResult =>
    checkHistory(history, {
      ...rules,
      ...overrides,
      maxConfigurations: maxHintConfigurations,
    });
  const withInitial = (before: CheckResult, overrides: RegisterRules): RegisterRules | null => {
    const initialValue = rules.initialValue === undefined ? guessInitialValue(before) : undefined;
    return initialValue === undefined ? null : { ...overrides, initialValue };
  };
  const initial = withInitial(result, {});
  if (initial !== null && checkWith(initial).verdict === 'valid') return [formatHint(initial)];
  const ignoring: RegisterRules = { ignoreNullReads: true };
  const ignored = checkWith(ignoring);
  if (ignored.verdict === 'valid') return [formatHint(ignoring)];
  const both = withInitial(ignored, ignoring);
  if (both !== null && checkWith(both).verdict === 'valid') return [formatHint(both)];
  return isInvalidOnlyByErrors(result, rules) ? [`\n${onlyErrorsNote}`] : [];
}

/**
 * Guesses the keys' initial value from a counterexample. Returns the value that the non-linearizable operation observed
 * at a point when its key may not have been written yet.
 */
function guessInitialValue({ keys }: CheckResult): Value | undefined {
  for (const key of keys) {
    if (key.verdict !== 'invalid') continue;
    const { operation, possible } = key.counterexample;
    const seen = operation.f === 'read' ? operation.value : operation.f === 'cas' && operation.from;
    const mayBeUnwritten = possible.some(({ kind }) => kind === 'absent');
    if (mayBeUnwritten && typeof seen === 'string') return seen;
  }
  return undefined;
}

function formatHint({ initialValue, ignoreNullReads }: RegisterRules): string {
  const value = initialValue === undefined ? null : showValue(initialValue);
  const conditions = [
    ...(value === null
      ? []
      : [`every key initially held ${value} (--initial-value ${shellQuote(value)})`]),
    ...(ignoreNullReads === true ? ['reads of nil are ignored (--ignore-nil-reads)'] : []),
  ];
  return `\nIt is linearizable if ${conditions.join(' and ')}; see docs/testing/harness.md.`;
}
