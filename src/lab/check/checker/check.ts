/** Decides whether a history is linearizable. */

import { checkOptionalOptions, describeValue, type OptionKinds } from '../../../common/options.ts';
import type { Contents, History, KeyHistory, Operation, Outcome } from './history.ts';
import { orderingOf } from './ordering.ts';
import { possibleStates } from './possible.ts';
import {
  initialState,
  type Register,
  type RegisterRules,
  registerOf,
  type State,
} from './register.ts';
import { type SearchResult, search } from './search.ts';
import { type HistorySegment, scheduleOf } from './segments.ts';

/**
 * The outcome of a check: `valid` (linearizable), `invalid` (not linearizable), or `unknown` (the search hit its limit;
 * a higher limit may give an answer).
 */
export type Verdict = 'valid' | 'invalid' | 'unknown';

/** Options for `checkHistory`: the register semantics to assume, and the search limit. */
export interface CheckOptions extends RegisterRules {
  /**
   * The approximate maximum number of configurations (search states) to try per key. Each takes a few microseconds, and
   * a few hundred bytes while it is stored.
   */
  readonly maxConfigurations?: number;
}

/**
 * The default search limit, which corresponds to a few seconds and suffices for almost all histories. The exception is
 * an invalid history with dozens of indeterminate operations, whose combinations must all be ruled out.
 */
const defaultMaxConfigurations = 4_000_000;

const optionKinds: OptionKinds<CheckOptions> = {
  strict: 'boolean',
  initialValue: 'any',
  ignoreNullReads: 'boolean',
  maxConfigurations: 'number',
};

/** The verdict on a history: `invalid` if any key is, otherwise `unknown` if any key is. */
export interface CheckResult {
  /** The worst verdict of all keys. */
  readonly verdict: Verdict;
  /** Whether the errors of failed operations were checked. */
  readonly strict: boolean;
  /** The per-key results, in the history's key order. */
  readonly keys: readonly KeyResult[];
  /** The number of operations with each outcome. */
  readonly operations: Readonly<Record<Outcome, number>>;
  /** The number of search states explored, summed over all keys. */
  readonly configurations: number;
}

interface KeyResultBase {
  readonly history: KeyHistory;
  readonly configurations: number;
}

/** The verdict on one key. Each key is checked alone, because linearizability is local. */
export type KeyResult =
  | (KeyResultBase & { readonly verdict: 'valid' })
  | (KeyResultBase & { readonly verdict: 'invalid'; readonly counterexample: Counterexample })
  | (KeyResultBase & {
      readonly verdict: 'unknown';
      /** The operation that the search was trying to linearize when it hit its limit. */
      readonly stoppedAt: Operation;
    });

/**
 * Why a key is not linearizable. The shortest non-linearizable prefix of its history ends with the completion of
 * `operation`. Operations still in flight at that point may or may not have taken effect, except that those which fail
 * later never take effect.
 */
export interface Counterexample {
  /** The first operation whose result fits no linearization. */
  readonly operation: Operation;
  /**
   * A valid linearization of all operations that completed before `operation`, and of the in-flight updates that it
   * assumes took effect.
   */
  readonly ordering: readonly Placement[];
  /**
   * Every value that the register could have held when `operation` completed, across all linearizations. In a history
   * of thousands of operations, it may also contain values that were too expensive to rule out. Computed on first use.
   */
  readonly possible: readonly Contents[];
  /** The operations that overlap `operation` in time. One with an unknown outcome never ends. */
  readonly concurrent: readonly Operation[];
  /**
   * Rejected operations that would have written the value that `operation` saw. A rejected operation must have no
   * effect.
   */
  readonly refused: readonly Operation[];
}

/** An operation in a linearization. */
export interface Placement {
  /** The linearized operation. */
  readonly operation: Operation;
  /** The register's value after this operation. */
  readonly leaves: Contents;
}

/**
 * Decides whether a history is linearizable, key by key. Deterministic.
 *
 * @throws TypeError if `history` is not a History, or an option is invalid
 */
export function checkHistory(history: History, options: CheckOptions = {}): CheckResult {
  if (typeof history?.keys?.map !== 'function') {
    throw new TypeError(
      `checkHistory needs { keys }, as returned by readHistory, but got ${describeValue(history)}`,
    );
  }
  checkOptionalOptions('checkHistory', options, optionKinds);
  const { strict = true, maxConfigurations = defaultMaxConfigurations } = options;
  const keys = history.keys.map((it) => checkKey(it, options, maxConfigurations));
  const operations = { ok: 0, fail: 0, info: 0, open: 0 };
  for (const key of history.keys) {
    for (const { outcome } of key.operations) operations[outcome] += 1;
  }
  const configurations = keys.reduce((sum, it) => sum + it.configurations, 0);
  return { verdict: overallVerdict(keys), strict, keys, operations, configurations };
}

function overallVerdict(keys: readonly KeyResult[]): Verdict {
  if (keys.some((it) => it.verdict === 'invalid')) return 'invalid';
  return keys.some((it) => it.verdict === 'unknown') ? 'unknown' : 'valid';
}

function checkKey(history: KeyHistory, rules: RegisterRules, maxConfigurations: number): KeyResult {
  const register = registerOf(history.operations, rules);
  const segments = scheduleOf(register.steps);
  const finding = search(segments, maxConfigurations);
  const base = { history, configurations: finding.configurations };
  switch (finding.kind) {
    case 'ordered':
      return { ...base, verdict: 'valid' };
    case 'exhausted':
      return { ...base, verdict: 'unknown', stoppedAt: finding.segment.completes.step.operation };
    case 'contradiction': {
      const counterexample = counterexampleOf(history, register, segments, finding);
      return { ...base, verdict: 'invalid', counterexample };
    }
  }
}

function counterexampleOf(
  { operations }: KeyHistory,
  { steps, contents }: Register,
  segments: readonly HistorySegment[],
  { segment, before }: Extract<SearchResult, { kind: 'contradiction' }>,
): Counterexample {
  const { step } = segment.completes;
  const { operation } = step;
  const contentsOf = (state: State): Contents => contents[state] ?? { kind: 'absent' };
  let state = initialState;
  const ordering: Placement[] = [];
  const order = orderingOf(segments.slice(0, segments.indexOf(segment)), before);
  for (const placed of order) {
    if (placed.result !== undefined) state = placed.result;
    ordering.push({ operation: placed.operation, leaves: contentsOf(state) });
  }
  let possible: readonly Contents[] | undefined;
  const earlier = operations.filter((it) => it.invoked.rank < segment.rank);
  return {
    operation,
    ordering,
    // Lazy, because it takes further searches, and most counterexamples are never shown.
    get possible() {
      possible ??= possibleStates(steps, step, order).map(contentsOf);
      return possible;
    },
    concurrent: earlier.filter((it) => it !== operation && endOf(it) > operation.invoked.rank),
    refused: earlier.filter((it) => wasRefused(it) && producesValueFor(it, operation)),
  };
}

/** Returns the history position of an operation's completion, or Infinity if its outcome is unknown. */
function endOf({ outcome, completed }: Operation): number {
  const ended = outcome === 'ok' || outcome === 'fail' ? completed?.rank : undefined;
  return ended ?? Number.POSITIVE_INFINITY;
}

/** Whether an operation failed for a reason other than the value of the register. */
function wasRefused({ outcome, observation }: Operation): boolean {
  return outcome === 'fail' && observation === undefined;
}

/** Whether operation `it` would write the value that operation `other` observed. */
function producesValueFor(it: Operation, other: Operation): boolean {
  if (it.f === 'read' || other.f === 'write' || other.outcome !== 'ok') return false;
  const seen = other.f === 'cas' ? other.from : other.value;
  return (it.f === 'cas' ? it.to : it.value) === seen;
}
