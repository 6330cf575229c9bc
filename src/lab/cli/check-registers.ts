/**
 * Checks registers for `raftwright check`. If they are not linearizable, tries other flags, too.
 */

import { exitStatus, UsageError } from '../../cli/exit-status.ts';
import type { FlagValues } from '../../cli/flags.ts';
import { print } from '../../cli/print.ts';
import { shellWord } from '../../common/shell-word.ts';
import { canonicalEdn, EdnError, readEdn } from '../check/checker/edn.ts';
import {
  type CheckResult,
  Clients,
  checkHistory,
  describeResult,
  type History,
  type RegisterRules,
  readHistory,
  showValue,
  type Value,
} from '../check/checker/index.ts';
import { nothingEndedOk } from '../run/bench/judge-run.ts';
import { aboutClients } from './about-clients.ts';

export const registerFlagDefinitions = {
  strict: { type: 'boolean', default: false },
  'initial-value': { type: 'string' },
  'ignore-nil-reads': { type: 'boolean', default: false },
} as const;

/**
 * Prints the verdict, and returns its exit status.
 *
 * @throws MalformedHistory
 */
export function checkRegisters(
  text: string,
  flags: FlagValues<typeof registerFlagDefinitions>,
): number {
  const initial = initialValueIn(flags['initial-value']);
  const clients = new Clients();
  const history = readHistory(text, clients);
  const rules: RegisterRules = {
    strict: flags.strict || clients.hasKills,
    ignoreNullReads: flags['ignore-nil-reads'],
    ...initial,
  };
  const result = checkHistory(history, rules);
  const { ok, fail, info, open } = result.operations;
  const nothing = nothingEndedOk(ok + fail + info + open, ok);
  const isUnknown = nothing !== null && result.verdict === 'valid';
  const lines = isUnknown
    ? [nothing, 'lin-kv: unknown.']
    : [describeResult(result), ...hintOf(history, result, rules)];
  for (const line of [...lines, ...aboutClients(clients)]) print(line);
  return exitStatus[isUnknown ? 'unknown' : result.verdict];
}

/** Scalars have the same text in JSON and EDN. A word without quotes is meant to be a string. */
function initialValueIn(text: string | undefined): Pick<RegisterRules, 'initialValue'> {
  if (text === undefined) return {};
  const [form, ...more] = formsIn(text);
  const isWord = form?.kind === 'atom' && /^[a-z]/i.test(form.text);
  if (text === 'null' || form?.kind === 'nil') return { initialValue: null };
  if (form === undefined || more.length > 0 || (isWord && !/^(true|false)$/.test(text))) {
    return { initialValue: JSON.stringify(text) };
  }
  return { initialValue: canonicalEdn(form) };
}

function formsIn(text: string): ReturnType<typeof readEdn> {
  try {
    return readEdn(text);
  } catch (error) {
    if (!(error instanceof EdnError)) throw error;
    throw new UsageError(`--initial-value is a value such as 0 or "a": ${text}`);
  }
}

/** A hint is worth less work than a verdict. */
const maxConfigurationsOfHint = 200_000;

const onlyStrict = `
Only failed operations show this, by errors 20 and 22. Maelstrom ignores them, and accepts the history.`;

/** Flags under which a history is linearizable that is not without them; mostly none. */
function hintOf(history: History, result: CheckResult, rules: RegisterRules): readonly string[] {
  if (result.verdict !== 'invalid') return [];
  const judge = (others: RegisterRules): CheckResult =>
    checkHistory(history, {
      ...rules,
      ...others,
      maxConfigurations: maxConfigurationsOfHint,
    });
  const withInitial = (before: CheckResult, others: RegisterRules): RegisterRules | null => {
    const initialValue = rules.initialValue === undefined ? seenAtFirst(before) : undefined;
    return initialValue === undefined ? null : { ...others, initialValue };
  };
  const initial = withInitial(result, {});
  if (initial !== null && judge(initial).verdict === 'valid') return [told(initial)];
  const ignoring: RegisterRules = { ignoreNullReads: true };
  const ignored = judge(ignoring);
  if (ignored.verdict === 'valid') return [told(ignoring)];
  const both = withInitial(ignored, ignoring);
  if (both !== null && judge(both).verdict === 'valid') return [told(both)];
  const isOnlyStrict = rules.strict === true && judge({ strict: false }).verdict === 'valid';
  return isOnlyStrict ? [onlyStrict] : [];
}

/** What an impossible operation found where no value can have been. */
function seenAtFirst({ keys }: CheckResult): Value | undefined {
  for (const key of keys) {
    if (key.verdict !== 'invalid') continue;
    const { operation, possible } = key.counterexample;
    const seen = operation.f === 'read' ? operation.value : operation.f === 'cas' && operation.from;
    const isFirst = possible.some(({ kind }) => kind === 'absent');
    if (isFirst && typeof seen === 'string') return seen;
  }
  return undefined;
}

function told({ initialValue, ignoreNullReads }: RegisterRules): string {
  const value = initialValue === undefined ? null : showValue(initialValue);
  const conditions = [
    ...(value === null
      ? []
      : [`every key held ${value} at first (--initial-value ${shellWord(value)})`]),
    ...(ignoreNullReads === true ? ['reads of nil tell nothing (--ignore-nil-reads)'] : []),
  ];
  return `\nIt is linearizable if ${conditions.join(' and ')}; see docs/testing/bench.md.`;
}
