/** Checks the history of a counter: g-counter and pn-counter. */

import { ExactNumber, type Json } from '../../../machine/json.ts';
import { plural } from '../../model/counts.ts';
import {
  type CounterAdd,
  type CounterDisorder,
  type CounterFindings,
  type CounterRead,
  checkCounter,
  findCounterDisorder,
  MalformedHistory,
  type Moment,
  type Range,
} from '../checker/index.ts';
import { callsOf, successfulCalls } from './calls-of.ts';
import {
  describeClient,
  describeFindings,
  maxDescribed,
  nodesOf,
  truncate,
  unresponsiveNodes,
} from './describe-calls.ts';
import { textOf } from './value-text.ts';
import type { CheckContext, ClientEvent, WorkloadResult } from './workload-definition.ts';

export function checkCounterWorkload(
  events: readonly ClientEvent[],
  context: CheckContext,
): WorkloadResult {
  const calls = callsOf(events, context.lineOf);
  const adds: readonly CounterAdd[] = calls
    .filter(({ f }) => f === 'add')
    .map((call) => ({ ...call, delta: numberIn(call.input, call.invoked) }));
  const reads: readonly CounterRead[] = successfulCalls(calls, 'read').map((call) => ({
    ...call,
    value: numberIn(call.result, call.completed),
  }));
  const findings = checkCounter({ adds, reads });
  const isLinearizable = context.consistencyModels.includes('linearizable');
  const violation = isLinearizable ? findCounterDisorder({ adds, reads }) : null;
  const wrong = [
    ...describeAnomalies(findings, context),
    ...(violation === null ? [] : [describeViolation(violation, context)]),
  ];
  const inconclusive =
    adds.length === 0
      ? []
      : inconclusiveReasons(findings, unresponsiveNodes(calls, context), context, isLinearizable);
  const verdict = wrong.length > 0 ? 'invalid' : inconclusive.length > 0 ? 'unknown' : 'valid';
  return { verdict, reasons: [...wrong, ...inconclusive], figures: statisticsOf(findings) };
}

/** Parses a counter value. Null counts as 0, because a node may return null for a counter that does not exist yet. */
function numberIn(value: Json, { line }: Moment): number {
  if (value === null) return 0;
  if (typeof value === 'number') return value;
  if (value instanceof ExactNumber) return Number(value.text);
  throw new MalformedHistory(
    line,
    `a counter value must be a number, not ${truncate(textOf(value))}`,
  );
}

/** Returns the sentence printed after "VALID:", which states what was verified about the counter. */
export function counterClaim({
  consistencyModels,
}: Pick<CheckContext, 'consistencyModels'>): string {
  const sums =
    'every final read is the sum of all acknowledged adds and of some whose outcome is unknown';
  return consistencyModels.includes('linearizable') ? `${sums}; and no read was found stale` : sums;
}

function describeAnomalies(findings: CounterFindings, context: CheckContext): string[] {
  const { wrong, impossible, acceptable, isExact, uncertain } = findings;
  const sums = `${isExact ? '' : 'in the range '}${showRanges(acceptable)}`;
  const unknown =
    uncertain === 0 ? '' : `, since it is unknown whether ${plural(uncertain, 'add')} happened`;
  return [
    ...describeFindings(
      wrong,
      ({ read, acknowledged }) =>
        `Wrong sum: ${read.value} in the final read of ${describeClient(read, context)}. Acknowledged adds sum to ${acknowledged}; a final read must be ${sums}${unknown}.`,
      'final reads with a wrong sum',
    ),
    ...describeFindings(
      impossible,
      ({ read, possible }) =>
        `Impossible: ${read.value} in the read of ${describeClient(read, context)}. The adds invoked until then allow only ${showRange(possible)}.`,
      'impossible reads',
    ),
  ];
}

function describeViolation(violation: CounterDisorder, context: CheckContext): string {
  switch (violation.kind) {
    case 'stale': {
      const { read, acknowledged, possible } = violation;
      return `Not linearizable: ${read.value} in the read of ${describeClient(read, context)}. Adds that were acknowledged before it began sum to ${acknowledged}; including concurrent and indeterminate adds, it must be ${showRange(possible)}.`;
    }
    case 'no-sum': {
      const { read, possible } = violation;
      return `Not linearizable: ${read.value} in the read of ${describeClient(read, context)} is within ${showRange(possible)}, but no combination of the possible adds has this sum.`;
    }
    case 'back': {
      const { reads, possible } = violation;
      const [first, second] = reads;
      return `Not linearizable: ${describeClient(first, context)} read ${first.value} before ${describeClient(second, context)} began to read, and that read returned ${second.value}. Between the two it can only have changed by ${showRange(possible)}.`;
    }
  }
}

/**
 * Returns the reasons, if any, why the verdict must be `unknown` even without anomalies, such as missing final reads.
 */
function inconclusiveReasons(
  { finalReads, isDisputed }: CounterFindings,
  silent: readonly string[],
  context: CheckContext,
  isLinearizable: boolean,
): string[] {
  const reasons: string[] = [];
  if (finalReads.length === 0 && !isLinearizable) {
    reasons.push('No final read succeeded, so the final sum is unknown.');
  }
  if (finalReads.length > 0 && silent.length > 0) {
    reasons.push(
      `No final read was answered by ${silent.join(', ')}: the counter value there is unknown.`,
    );
  }
  if (isDisputed) {
    const values = [...new Set(finalReads.map(({ value }) => value))].slice(0, maxDescribed);
    const read = values.map((value) => {
      const matching = finalReads.filter((it) => it.value === value);
      return `${value} by ${nodesOf(matching, context)}`;
    });
    reasons.push(
      `Disagreement: final reads differ (${read.join('; ')}). Only adds whose outcome is unknown can explain that.`,
    );
  }
  return reasons;
}

function statisticsOf(findings: CounterFindings): WorkloadResult['figures'] {
  const { acknowledged, uncertain, acceptable, isExact, finalReads, wrong } = findings;
  return {
    'sum of acknowledged adds': acknowledged,
    'adds whose end is unknown': uncertain,
    'a final read may be': `${showRanges(acceptable)}${isExact ? '' : ' (bounds)'}`,
    'final reads answered': finalReads.length,
    'final reads with a wrong sum': wrong.length,
  };
}

function showRange({ from, to }: Range): string {
  return from === to ? String(from) : `${from} to ${to}`;
}

function showRanges(ranges: readonly Range[]): string {
  const shown = ranges.slice(0, maxDescribed).map(showRange).join(', or ');
  const more = ranges.length - maxDescribed;
  return more > 0 ? `${shown}, or in ${more} more ranges` : shown;
}
