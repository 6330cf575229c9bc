/** Converts the result of the checker to the input of the counterexample page. */

import { showAlternatives } from '../../check/checker/describe.ts';
import {
  type CheckResult,
  type Counterexample,
  type DeadEnd,
  deadEndsOf,
  describeResult,
  type KeyResult,
  type MinimalPart,
  minimize,
  type Operation,
  showContents,
  showOperation,
  showValue,
  whyNot,
} from '../../check/checker/index.ts';
import type { HistoryEvent } from '../../model/history/history.ts';
import { describeProcess } from '../../model/workload/manual-process.ts';
import type {
  CounterexampleInput,
  NonLinearizableKey,
  ShownDeadEnd,
  ShownOperation,
} from '../pages/counterexample/input.ts';
import type { Link } from '../pages/report/input.ts';
import { nodeOfProcess } from './report-input.ts';

/** The maximum number of keys shown; the others are only counted. */
const maxKeys = 10;

/** The maximum number of operations shown per key. A longer counterexample shows only its last ones. */
const maxShown = 40;

export interface CounterexampleSource {
  readonly title: string;
  readonly nodes: readonly string[];
  readonly events: readonly HistoryEvent[];
  readonly checked: CheckResult;
}

type InvalidKey = Extract<KeyResult, { verdict: 'invalid' }>;

/** Builds the input of the counterexample page. Returns null if the checker found no non-linearizable key. */
export function counterexampleInput(
  { title, nodes, events, checked }: CounterexampleSource,
  links: readonly Link[],
  diagram: string | null,
): CounterexampleInput | null {
  const bad = checked.keys.filter((it): it is InvalidKey => it.verdict === 'invalid');
  if (bad.length === 0) return null;
  const numbers = invocationNumbers(events);
  const [summary = ''] = describeResult(checked).split('\n');
  const keys = bad
    .slice(0, maxKeys)
    .map((it) => describeInvalidKey(it, checked.strict, { numbers, nodes }));
  return { title, links, diagram, summary, keys, moreKeys: bad.length - keys.length };
}

interface Names {
  /** Maps an invocation's position among all client events to its operation ID in the trace. */
  readonly numbers: ReadonlyMap<number, number>;
  readonly nodes: readonly string[];
}

function invocationNumbers(events: readonly HistoryEvent[]): ReadonlyMap<number, number> {
  const numbers = new Map<number, number>();
  let rank = 0;
  for (const event of events) {
    if (event.process === 'nemesis') continue;
    if (event.type === 'invoke') numbers.set(rank, numbers.size);
    rank++;
  }
  return numbers;
}

function describeInvalidKey(
  { history, counterexample }: InvalidKey,
  strict: boolean,
  names: Names,
): NonLinearizableKey {
  const part = minimize(history, counterexample, { strict });
  const { possible } = part.counterexample;
  const { shown, hidden } = shownOf(part);
  const deadEnds = hidden === 0 ? deadEndsOf(shown, strict) : null;
  const { key } = history;
  return {
    key: key === undefined ? null : showValue(key),
    why: explain(counterexample, part.counterexample),
    operations: shown.map((it) => showPart(it, part, names)),
    possible: possible.map(showContents),
    leftOut: describeLeftOut(part, counterexample, hidden),
    deadEnds: deadEnds?.map((it) => showDeadEnd(it, shown)) ?? null,
  };
}

/**
 * Selects the operations to show from a minimized counterexample. If there are more than `maxShown`, it keeps the
 * non-linearizable operation and the latest others.
 */
function shownOf({ history, counterexample }: MinimalPart): {
  readonly shown: readonly Operation[];
  readonly hidden: number;
} {
  const { operations } = history;
  if (operations.length <= maxShown) return { shown: operations, hidden: 0 };
  const { operation } = counterexample;
  const last = operations.slice(-maxShown);
  const shown = last.some(({ id }) => id === operation.id) ? last : [operation, ...last.slice(1)];
  return { shown, hidden: operations.length - shown.length };
}

function showPart(
  operation: Operation,
  { counterexample, loosened, history }: MinimalPart,
  { numbers, nodes }: Names,
): ShownOperation {
  const { id, process, outcome, invoked, completed } = operation;
  const place = counterexample.ordering.findIndex((it) => it.operation.id === id);
  const placement = counterexample.ordering[place];
  const isOpen = outcome === 'info' || outcome === 'open';
  const isWeakened = [...loosened].some((it) => it.id === id);
  const answered = history.operations.find((it) => it.id === id)?.completed ?? completed;
  return {
    id: numbers.get(invoked.rank) ?? 0,
    process: String(process),
    node: nodeOfProcess(process, nodes),
    label: showOperation(isWeakened ? { ...operation, outcome: 'ok' } : operation),
    outcome,
    invokedRank: invoked.rank,
    completedRank: isOpen ? null : (completed?.rank ?? null),
    invokedMs: toMs(invoked.timeNs),
    completedMs: isOpen && !isWeakened ? null : toMs(answered?.timeNs),
    linearizationPosition: placement === undefined ? null : place + 1,
    valueAfter: placement === undefined ? null : showContents(placement.leaves),
    isImpossible: id === counterexample.operation.id,
    isWeakened,
  };
}

function toMs(timeNs: number | undefined): number | null {
  return timeNs === undefined ? null : timeNs / 1e6;
}

function showDeadEnd({ order, holds, stuck }: DeadEnd, shown: readonly Operation[]): ShownDeadEnd {
  const indexOf = ({ id }: Operation): number => shown.findIndex((it) => it.id === id);
  return {
    order: order.map(indexOf),
    registerValue: showContents(holds),
    blocked: stuck.map(indexOf),
  };
}

/** Explains the violation in the full history. Adds the values in the minimized one, which the page draws, if they differ. */
function explain(whole: Counterexample, part: Counterexample): string {
  const why = whyNot(whole.operation, whole.possible);
  const shown = new Set(part.possible.map(showContents));
  const all = whole.possible.map(showContents);
  if (all.length === shown.size && all.every((it) => shown.has(it))) return why;
  return `${why} In the reduced history below, it can only have held ${showAlternatives(part.possible)}.`;
}

function describeLeftOut(
  { leftOut, overwrites, loosened, isMinimal, history }: MinimalPart,
  { refused }: Counterexample,
  hidden: number,
): string[] {
  const lines: string[] = [];
  const all = leftOut + history.operations.length;
  if (leftOut > 0) {
    lines.push(
      `${leftOut} of ${all} operations on this key are left out, because the contradiction does not depend on them.`,
    );
  }
  if (overwrites !== null) {
    lines.push(
      `Operations that completed before ${showOperation(overwrites)} by ${describeProcess(overwrites.process)} began cannot explain the result, because that write succeeded and overwrote their effects.`,
    );
  }
  if (loosened.size > 0) {
    const what = loosened.size === 1 ? 'One operation' : `${loosened.size} operations`;
    lines.push(
      `${what} that succeeded concurrently with others ${loosened.size === 1 ? 'is' : 'are'} treated here as having an unknown outcome. The contradiction holds even under this weaker assumption.`,
    );
  }
  if (hidden > 0) lines.push(`${hidden} more operations of this counterexample are not shown.`);
  if (!isMinimal && hidden === 0 && leftOut > 0) {
    lines.push('This counterexample may not be minimal, because minimization stopped early.');
  }
  if (refused.length > 0) {
    const some = refused
      .slice(0, 3)
      .map((it) => `${showOperation(it)} by ${describeProcess(it.process)}`);
    const more = refused.length > some.length ? `, and ${refused.length - some.length} more` : '';
    lines.push(`Failed operations that would have written that value: ${some.join(', ')}${more}.`);
  }
  return lines;
}
